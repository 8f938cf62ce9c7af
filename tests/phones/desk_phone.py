"""A desk phone that can do what baresip 1.0 cannot.

It transfers a call after asking (attended transfer), rings without an answer, and watches other
phones with a lamp. It sends no sound.
"""

import re
import secrets
import socket
import threading
from urllib.parse import quote

from sip import SDP, Message, proof
from waiting import wait_for


class DeskPhone:
    """A registered phone, which answers by itself unless `answers` is off."""

    def __init__(self, login, switch):
        self.name, self.realm, self.password = (
            login[key] for key in ["username", "realm", "password"]
        )
        host, port = switch.sip.rsplit(":", 1)
        self.switch = (host, int(port))
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 0))
        self.address = "{}:{}".format(*self.socket.getsockname())
        self.calls = []
        self.answers = {}
        self.answers_itself = True
        self.called = ""
        self.ringing = {}
        self.lamps = {}
        threading.Thread(target=self.serve, daemon=True).start()
        self.register()

    def register(self):
        """The switch grants two minutes."""
        answer = self.ask(Call(f"sip:{self.realm}", self.uri(self.name)), "REGISTER")
        assert answer.start.split()[1] == "200", answer.start

    def uri(self, user):
        """The address of a user of the same account."""
        return f"sip:{user}@{self.realm}"

    def serve(self):
        """Accepts calls, and keeps answers for `ask`."""
        while True:
            data, sender = self.socket.recvfrom(65536)
            text = data.decode(errors="replace")
            message = Message(text)
            if message.start.startswith("SIP/2.0 "):
                if int(message.start.split()[1]) >= 200:
                    self.answers[message.header("Call-ID"), message.header("CSeq")] = message
                continue
            method = message.start.split()[0]
            if method == "ACK":
                continue
            call_id = message.header("Call-ID")
            if method == "INVITE":
                # The number that somebody has called.
                self.called = message.start.split()[1].removeprefix("sip:").partition("@")[0]
            headers, body = f"Contact: <sip:{self.name}@{self.address}>\r\n", ""
            if method == "INVITE" and not self.answers_itself:
                self.ringing[call_id] = message
                self.socket.sendto(message.answer("180 Ringing", headers).encode(), sender)
                continue
            if method == "CANCEL" and call_id in self.ringing:
                ended = self.ringing.pop(call_id).answer("487 Request Terminated")
                self.socket.sendto(ended.encode(), sender)
            elif method == "NOTIFY":
                states = re.findall(r"<state[^>]*>([^<]*)<", text)
                self.lamps[call_id] = states[-1] if states else "terminated"
            elif method == "INVITE":
                headers, body = f"{headers}Content-Type: application/sdp\r\n", SDP
                if not any(call.id == call_id for call in self.calls):
                    call = Call(message.contact, message.header("From"), call_id)
                    call.local = f"{message.header('To')};tag={call.tag}"
                    self.calls.append(call)
            elif method == "BYE":
                self.calls = [call for call in self.calls if call.id != call_id]
            tag = next((call.tag for call in self.calls if call.id == call_id), "gone")
            self.socket.sendto(message.answer("200 OK", headers, body, tag).encode(), sender)

    def watch(self, user):
        """Watches a phone with a lamp, and returns the lamp."""
        lamp = Call(self.uri(user), f"<{self.uri(user)}>")
        headers = ["Event: dialog", "Accept: application/dialog-info+xml", "Expires: 600"]
        answer = self.ask(lamp, "SUBSCRIBE", headers)
        assert answer.start.split()[1] in ["200", "202"], answer.start
        return lamp

    def shows(self, lamp, state):
        """Whether a lamp shows `early` (it rings), `confirmed` (somebody talks) or `terminated`."""
        return self.lamps.get(lamp.id, "terminated") == state

    def ask(self, call, method, headers=(), body="", is_proven=False):
        """Sends a request, with the password if the switch wants it, and returns the answer."""
        branch = secrets.token_hex(6)
        key = (call.id, f"{self.send(call, method, headers, body, branch)} {method}")
        wait_for(f"the switch answers {method}", lambda: key in self.answers)
        answer = self.answers[key]
        status = answer.start.split()[1]
        if method == "INVITE":
            # Only the confirmation of a refusal belongs to the request that it confirms.
            branch = branch if status != "200" else secrets.token_hex(6)
            self.send(call, "ACK", branch=branch, to=answer.header("To"))
        if status not in ["401", "407"] or is_proven:
            return answer
        header = proof(answer, call.target, self.name, self.password)
        return self.ask(call, method, [*headers, header], body, is_proven=True)

    def send(self, call, method, headers=(), body="", branch="", to=""):
        """Sends a request, and returns its number."""
        call.count += method != "ACK"
        lines = [
            f"{method} {call.target} SIP/2.0",
            f"Via: SIP/2.0/UDP {self.address};branch=z9hG4bK{branch}",
            f"From: {call.local or f'<{self.uri(self.name)}>;tag={call.tag}'}",
            f"To: {to or call.remote}",
            f"Call-ID: {call.id}",
            f"CSeq: {call.count} {method}",
            f"Contact: <sip:{self.name}@{self.address}>",
            "Max-Forwards: 70",
            *headers,
            *(["Content-Type: application/sdp"] if body else []),
            f"Content-Length: {len(body)}",
        ]
        text = "\r\n".join(lines) + "\r\n\r\n" + body
        self.socket.sendto(text.encode(), self.switch)
        return call.count

    def call(self, number):
        """Calls a number, and returns when somebody has answered."""
        call = Call(self.uri(number), f"<{self.uri(number)}>")
        answer = self.ask(call, "INVITE", body=SDP)
        assert answer.start.split()[1] == "200", answer.start
        call.target, call.remote = answer.contact, answer.header("To")
        self.calls.append(call)
        return call

    def connect(self, first, second):
        """Connects the other parties of two calls with each other, and leaves."""
        tag = re.search(r"tag=([^;]+)", second.remote)[1]
        replaces = quote(f"{second.id};to-tag={tag};from-tag={second.tag}", safe="")
        target = re.search(r"<([^>]*)>", second.remote)[1]
        headers = [f"Refer-To: <{target}?Replaces={replaces}>", f"Referred-By: {first.target}"]
        answer = self.ask(first, "REFER", headers)
        assert answer.start.split()[1] == "202", answer.start

    def hang_up(self):
        """Ends all calls."""
        for call in self.calls:
            self.send(call, "BYE", branch=secrets.token_hex(6))
        self.calls = []

    def is_talking(self):
        """Whether a call is up."""
        return bool(self.calls)

    def forget(self):
        """Does nothing, because this phone records nothing."""

    def stop(self):
        """Ends all calls. The rest ends with the program."""
        self.hang_up()


class Call:
    """A SIP dialog."""

    def __init__(self, target, remote, call_id=None):
        self.id = call_id or secrets.token_hex(8)
        self.tag = secrets.token_hex(4)
        self.target, self.remote, self.local = target, remote, None
        self.count = 0
