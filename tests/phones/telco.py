"""A carrier: a SIP server that lets a switch register, takes its calls, and calls it."""

import re
import secrets
import socket
import threading

from sip import SDP, Message, md5

REALM = "telco.example"


class Telco:
    """Answers every request, until the program ends."""

    def __init__(self, logins=None, address="127.0.0.1"):
        self.logins = logins or {}
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((address, 0))
        self.host, self.port = self.socket.getsockname()
        self.server = f"{self.host}:{self.port}"
        self.dialled = []
        # What it answers to calls, such as "503 Service Unavailable", instead of taking them.
        self.refusal = None
        # Where the switch wants the calls for a username.
        self.contacts = {}
        self.answers = {}
        self.has_answer = threading.Condition()
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        """Answers requests, and keeps responses for the code that places calls."""
        while True:
            data, sender = self.socket.recvfrom(65536)
            message = Message(data.decode(errors="replace"))
            if message.start.startswith("SIP/2.0"):
                status = int(message.start.split()[1])
                if status >= 200:
                    with self.has_answer:
                        self.answers[message.header("Call-ID"), message.header("CSeq")] = (
                            status,
                            message,
                        )
                        self.has_answer.notify_all()
                continue
            answer = self.answer(message)
            if answer:
                self.socket.sendto(answer.encode(), sender)

    def answer(self, request):
        """The answer to a request; none for ACK."""
        method, uri, _ = request.start.split()
        if method == "ACK":
            return None
        if method == "REGISTER":
            return self.register(request)
        if method == "INVITE":
            self.dialled.append(re.match(r"sip:([^@;]*)", uri)[1])
            if self.refusal:
                return request.answer(self.refusal)
            contact = f"Contact: <sip:{self.server}>\r\nContent-Type: application/sdp\r\n"
            return request.answer("200 OK", contact, SDP)
        return request.answer("200 OK")

    def register(self, request):
        """Checks username and password."""
        given = dict(re.findall(r'(\w+)="?([^",]*)"?', request.header("Authorization")))
        if not given:
            nonce = secrets.token_hex(8)
            challenge = f'WWW-Authenticate: Digest realm="{REALM}", nonce="{nonce}"\r\n'
            return request.answer("401 Unauthorized", challenge)

        username = given["username"]
        first = md5(f"{username}:{REALM}:{self.logins.get(username)}")
        second = md5(f"REGISTER:{given['uri']}")
        if given["response"] != md5(f"{first}:{given['nonce']}:{second}"):
            return request.answer("403 Forbidden")
        contact = request.header("Contact")
        if request.header("Expires") == "0" or ";expires=0" in contact:
            self.contacts.pop(username, None)
            return request.answer("200 OK")
        self.contacts[username] = re.search(r"<([^>]*)>", contact)[1]
        return request.answer("200 OK", f"Contact: {contact};expires=600\r\n")

    def call(self, uri, number):
        """Calls a number at a URI of the switch, hangs up, and returns the switch's answer."""
        host, port = re.search(r"@([\d.]+):(\d+)", uri).groups()
        call, tag = secrets.token_hex(8), secrets.token_hex(4)
        to = f"<sip:{number}@{host}>"

        def send(method, count, to=to, body=""):
            lines = [
                f"{method} {uri} SIP/2.0",
                f"Via: SIP/2.0/UDP {self.server};branch=z9hG4bK{call}{method}",
                f"From: <sip:+491701111111@{self.host}>;tag={tag}",
                f"To: {to}",
                f"Call-ID: {call}",
                f"CSeq: {count} {method}",
                f"Contact: <sip:{self.server}>",
                "Max-Forwards: 70",
                *(["Content-Type: application/sdp"] if body else []),
                f"Content-Length: {len(body)}",
            ]
            text = "\r\n".join(lines) + "\r\n\r\n" + body
            self.socket.sendto(text.encode(), (host, int(port)))

        send("INVITE", 1, body=SDP)
        key = (call, "1 INVITE")
        with self.has_answer:
            assert self.has_answer.wait_for(lambda: key in self.answers, 20), "no answer"
            status, answer = self.answers[key]
        send("ACK", 1, answer.header("To"))
        if status == 200:
            send("BYE", 2, answer.header("To"))
        return status
