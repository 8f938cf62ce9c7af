"""A SIP phone or carrier that does what a script tells it."""

import re
import socket
import threading
import time
from typing import NamedTuple

from rig.dialog import Dialog
from rig.quirks import Quirks
from rig.sdp import direction_for
from rig.sip import Message, proof
from rig.waiting import wait_for


class Answer(NamedTuple):
    """What a peer answers to a call, some seconds after its last answer."""

    after: float
    status: int
    headers: tuple = ()
    # What the caller hears before anybody has answered.
    sound: str | None = None


# The switch grants a registration for 120 seconds at most.
REFRESH_SECONDS = 100

RINGS = Answer(0.1, 180)

# A peer that says nothing at all.
SILENT = None


def answers(after=0.5):
    """Rings, and answers."""
    return [RINGS, Answer(after, 200)]


def refuses(status, after=0.3, *headers):
    """Rings, and refuses the call."""
    return [RINGS, Answer(after, status, headers)]


def forwards(number, host="office.example", after=0.2):
    """Sends the caller elsewhere."""
    return [Answer(after, 302, (f"Contact: <sip:{number}@{host}>",))]


class Peer:
    """A phone or carrier with an address of its own. `script` says how it answers calls."""

    quirks = Quirks()

    def __init__(self, name, user, host, switch, port=0, realm="", password=""):
        self.name, self.user, self.host, self.switch = name, user, host, switch
        self.realm, self.password = realm, password
        self.domain = realm or switch[0]
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((host, port))
        self.port = self.socket.getsockname()[1]
        self.address = f"{host}:{self.port}"
        # The address that it names. Behind a NAT, that is of no use to others.
        self.contact = self.address
        # The latest request of each method that has come.
        self.requests = {}
        self.script = answers()
        self.dialogs, self.received = {}, []
        self.registration = Dialog(self)
        self.registration.sound.end()
        self.refresh = None
        # Where a switch that has registered wants its calls.
        self.contacts = {}
        # The time of each message, whether it came or went, and what it was.
        self.log = []
        self.has_power = True
        # The sender and the text of each text message that has come.
        self.texts = []
        threading.Thread(target=self.serve, daemon=True).start()

    # What a test does

    def register(self, seconds=3600):
        """Logs in at the switch."""
        self.ask_to_register(seconds)
        status = self.registration.answers
        wait_for(f"{self.name} registers", lambda: status.get("REGISTER") == 200, 10)
        return self

    def ask_to_register(self, seconds=3600):
        """Sends the request, and returns at once."""
        one = self.registration
        one.target, one.remote = f"sip:{self.realm}", f"<sip:{self.user}@{self.realm}>"
        one.local = f"{one.remote};tag={one.tag}"
        one.headers = [f"Expires: {seconds}"]
        one.answers.clear()
        one.send("REGISTER", one.headers)
        if self.refresh:
            self.refresh.cancel()
        if seconds > REFRESH_SECONDS:
            self.refresh = threading.Timer(REFRESH_SECONDS, self.register_again, [seconds])
            self.refresh.daemon = True
            self.refresh.start()

    def register_again(self, seconds):
        if self.has_power and self.registration.answers.get("REGISTER") == 200:
            self.ask_to_register(seconds)

    def leave(self):
        """Ends all calls, and logs out."""
        self.forget()
        self.register(0)

    def call(self, number, uri=None, caller=None, plays=None, headers=(), quirks=None):
        """Calls a number, and returns at once."""
        one = Dialog(self)
        one.number, one.headers, one.quirks = number, headers, quirks or self.quirks
        one.target = uri or f"sip:{number}@{self.domain}"
        one.remote = f"<sip:{number}@{self.domain}>"
        one.local = f"<sip:{caller or self.user}@{self.realm or self.host}>;tag={one.tag}"
        one.sound.plays = plays or self.name
        self.dialogs[one.id] = one
        one.send("INVITE", headers, one.first_body())
        return one

    def write(self, number, text, sender=None):
        """Sends a text message, and returns the status of the answer."""
        one = self.without_audio(number, sender)
        one.text = text
        one.send("MESSAGE", body=text)
        return one.answer_to("MESSAGE")

    def watch(self, user):
        """Subscribes to a BLF, and returns the subscription."""
        one = self.without_audio(user)
        one.headers = ["Event: dialog", "Accept: application/dialog-info+xml", "Expires: 600"]
        one.send("SUBSCRIBE", one.headers)
        wait_for(f"{self.name} subscribes", lambda: one.answers.get("SUBSCRIBE") in (200, 202))
        return one

    def without_audio(self, number, sender=None):
        one = Dialog(self)
        one.sound.end()
        one.target = f"sip:{number}@{self.domain}"
        one.remote = f"<{one.target}>"
        one.local = f"<sip:{sender or self.user}@{self.realm}>;tag={one.tag}"
        self.dialogs[one.id] = one
        return one

    def gets_call(self, within=8):
        """Waits for the next call that no test has asked for, and returns it."""
        wait_for(f"{self.name} gets a call", lambda: self.received, within)
        return self.received.pop(0)

    def forget(self):
        """Ends all calls, and answers the next ones as usual."""
        for one in list(self.dialogs.values()):
            one.hang_up()
        self.script, self.received = answers(), []

    # SIP

    def post(self, text):
        """Sends a message to the switch."""
        if self.has_power:
            self.log.append((time.time(), "sends", Message(text).summary))
            self.socket.sendto(text.encode(), self.next_hop(Message(text)))

    def next_hop(self, _message):
        return self.switch

    def serve(self):
        """Reads messages until the program ends."""
        while True:
            data, self.sender = self.socket.recvfrom(65536)
            if not self.has_power:
                continue
            message = Message(data.decode(errors="replace"))
            self.log.append((time.time(), "gets", message.summary))
            call_id = message.header("Call-ID")
            is_login = call_id == self.registration.id
            one = self.registration if is_login else self.dialogs.get(call_id)
            if message.status and one:
                self.answered(one, message)
            elif not message.status and not message.start.startswith("ACK"):
                self.asked(one, message)

    def answered(self, one, answer):
        """Handles the answer to a request of this peer."""
        count, method = answer.header("CSeq").split()
        if method == "INVITE" and answer.status >= 200:
            # Only the confirmation of a refusal belongs to the request that it confirms.
            branch = None if answer.status < 300 else one.invite[1]
            remote, one.remote = one.remote, answer.header("To")
            if answer.status < 300 and answer.header("Contact"):
                one.target = answer.contact
                one.route = one.route or answer.all("Record-Route")[::-1]
            has_offer = answer.status < 300 and int(count) in one.late
            one.listen_to(answer.body, has_offer)
            one.send("ACK", body=one.sdp() if has_offer else "", count=int(count), branch=branch)
            one.remote = remote
        if answer.status in (401, 407) and method in ("INVITE", "MESSAGE", "REGISTER", "SUBSCRIBE"):
            body = one.first_body() if method == "INVITE" else one.text
            header = proof(answer, one.target, self.user, self.password)
            if method == "MESSAGE":
                # With the same From tag, a quick retry can get 500: see assumptions.md.
                one.local += "a"
            one.send(method, [*one.headers, header], body)
        elif method == "INVITE":
            self.progresses(one, answer)
        else:
            one.answers[method] = answer.status

    def progresses(self, one, answer):
        """Handles an answer to a call."""
        one.progress.append(answer.status)
        if answer.status < 200:
            one.listen_to(answer.body)
        if 100 < answer.status < 300:
            one.remote = answer.header("To")
            one.target = answer.contact if answer.header("Contact") else one.target
        if answer.status >= 200:
            one.status, one.answers["INVITE"] = one.status or answer.status, answer.status
        if answer.status >= 300 and one.status != 200:
            one.sound.end()

    def asked(self, one, request):
        """Handles a request of the switch."""
        method = request.start.split()[0]
        self.requests[method] = request
        tag = one.tag if one else "gone"
        is_new = "tag=" not in request.header("To")
        if method == "REGISTER":
            user = re.search(r"sip:([^@]*)", request.header("To"))[1]
            self.contacts[user] = request.contact
            contact = f"Contact: {request.header('Contact')};expires=600\r\n"
            self.post(request.answer("200 OK", contact))
        elif method == "INVITE" and is_new:
            if not one:
                self.receives(request)
        elif method == "INVITE" and one:
            self.answer(one, Answer(0, 200, sound=one.sound.plays), request)
        else:
            self.post(request.answer("200 OK", tag=tag))
        if method == "NOTIFY" and one:
            one.lamp = ["terminated", *re.findall(r"<state[^>]*>([^<]*)<", request.body)][-1]
        if method == "MESSAGE":
            self.texts.append((re.search(r"sip:([^@]*)", request.header("From"))[1], request.body))
        if method == "CANCEL" and one and not one.status:
            one.status = 487
            self.post(one.request.answer("487 Request Terminated", tag=one.tag))
        if method in ("BYE", "CANCEL") and one and not (method == "CANCEL" and one.status == 200):
            one.sound.end()

    def receives(self, request):
        """Gets a call, and does what the script says."""
        one = Dialog(self, request.header("Call-ID"))
        one.request, one.number = request, re.search(r"sip:([^@;]*)", request.start)[1]
        one.target, one.remote = request.contact, request.header("From")
        one.local = f"{request.header('To')};tag={one.tag}"
        one.route = request.all("Record-Route")
        self.dialogs[one.id] = one
        self.received.append(one)
        script = self.script
        if script is SILENT:
            return
        self.post(request.answer("100 Trying", tag=one.tag))

        def follow():
            for answer in script:
                time.sleep(answer.after)
                if one.has_ended:
                    return
                self.answer(one, answer)

        threading.Thread(target=follow, daemon=True).start()

    def answer(self, one, answer, request=None):
        """Answers the request that has begun a call, or a later one."""
        request = request or one.request
        headers = [f"Contact: <sip:{self.user}@{self.contact}>"] if answer.status < 300 else []
        headers += answer.headers
        body = ""
        if answer.status == 200 or answer.sound:
            one.sound.plays = answer.sound or self.name
            one.listen_to(request.body, is_offer=True)
            body = one.sdp() + direction_for(request.body)
            headers.append("Content-Type: application/sdp")
        if answer.status >= 200:
            one.status = one.status or answer.status
            one.answered = one.answered or time.monotonic()
        if answer.status >= 300:
            one.sound.end()
        text = "".join(f"{line}\r\n" for line in headers)
        self.post(request.answer(f"{answer.status} Scripted", text, body, one.tag))
