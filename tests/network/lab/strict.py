"""A scripted peer that is as particular about dialogs as a real phone (RFC 3261)."""

import re
import socket
import threading
import time

from rig.peer import Peer
from rig.sip import Message

# The pauses before each retransmission of a request, in seconds.
RETRANSMISSIONS = [0.5, 1, 2, 4, 4, 4, 4, 4, 4]


def transaction(message):
    """Its branch and method (RFC 3261, 17.1.3)."""
    branch = re.search(r"branch=([^;,]+)", message.header("Via"))[1]
    return branch, message.header("CSeq").split()[1]


class StrictPeer(Peer):
    """Checks tags, branches and CSeq, retransmits its requests, and follows a new Contact.

    `machine` is its lab host.
    """

    def __init__(self, machine, name, user, switch, **login):
        self.machine = machine
        # For each request that it has sent: the last status or 0, and the CSeq.
        self.transactions, self.numbers = {}, {}
        # By Call-ID: the switch's last CSeq, and when its re-INVITEs came.
        self.sequences, self.reinvites = {}, {}
        with machine.inside():
            super().__init__(name, user, machine.ip, switch, **login)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)

    def call(self, *arguments, **options):
        with self.machine.inside():
            return super().call(*arguments, **options)

    def post(self, text):
        message = Message(text)
        if not message.status and not message.start.startswith("ACK"):
            self.transactions[transaction(message)] = 0
            self.numbers[transaction(message)] = message.header("CSeq")
            threading.Thread(target=self.retransmit, args=[text], daemon=True).start()
        super().post(text)

    def retransmit(self, text):
        for pause in RETRANSMISSIONS:
            time.sleep(pause)
            if self.transactions[transaction(Message(text))]:
                return
            super().post(text)

    def answered(self, one, answer):
        before = self.transactions.get(transaction(answer))
        if before is None or before in (401, 407):
            return
        # Like FreeSWITCH, a carrier compares the number too.
        if not self.realm and answer.header("CSeq") != self.numbers[transaction(answer)]:
            return
        self.transactions[transaction(answer)] = answer.status
        super().answered(one, answer)

    def refusal(self, one, request):
        count, method = request.header("CSeq").split()
        if method == "CANCEL":
            is_known = one and transaction(request)[0] == transaction(one.request)[0]
            return None if is_known else "481 No Such Transaction"
        if "tag=" not in request.header("To"):
            return None
        if not one or one.has_ended or one.tag not in request.header("To"):
            return "481 No Such Call"
        if re.search("tag=[^;]+", one.remote)[0] not in request.header("From"):
            return "481 No Such Call"
        return "500 Out Of Order" if int(count) < self.sequences.get(one.id, 0) else None

    def asked(self, one, request):
        if status := self.refusal(one, request):
            self.post(request.answer(status))
            return
        count, method = request.header("CSeq").split()
        self.sequences[request.header("Call-ID")] = int(count)
        if one and method == "INVITE" and "tag=" in request.header("To"):
            self.reinvites.setdefault(one.id, []).append(time.monotonic())
            one.target = request.contact
        super().asked(one, request)

    def answer(self, one, answer, request=None):
        """A phone that holds a call says so in each answer."""
        plain = one.sdp
        one.sdp = lambda: plain() + "a=sendonly\r\n" * one.sound.is_muted
        super().answer(one, answer, request)
        del one.sdp


def reinvited(call, since):
    """When the switch first sent a re-INVITE in this call after `since`, or None."""
    return next((at for at in call.peer.reinvites.get(call.id, []) if at > since), None)
