"""An SMSC on loopback."""

import contextlib
import socket
import struct
import threading

from rig.waiting import wait_for

SUBMIT, DELIVER, UNBIND, BIND, DATA, RESPONSE = 4, 5, 6, 9, 0x103, 1 << 31
SENDER, RECIPIENT = b"\1\x0114155550123", "+13125550100"


def option(tag, value):
    return struct.pack(">HH", tag, len(value)) + value


class Smsc:
    """`status` answers each submit_sm. `accepted` has the bodies of those that got 0."""

    def __init__(self):
        self.server = socket.create_server(("127.0.0.1", 0))
        self.port, self.status = self.server.getsockname()[1], lambda: 0
        self.requests, self.accepted, self.responses, self.sequence = [], [], {}, 0
        threading.Thread(target=self.serve, daemon=True).start()

    def send(self, command, status, sequence, body=b""):
        self.link.sendall(struct.pack(">4I", 16 + len(body), command, status, sequence) + body)

    def serve(self):
        while True:
            self.link = self.server.accept()[0]
            stream = self.link.makefile("rb")
            with contextlib.suppress(OSError):
                while len(head := stream.read(16)) == 16:
                    length, command, status, sequence = struct.unpack(">4I", head)
                    self.take(command, status, sequence, stream.read(length - 16))

    def take(self, command, status, sequence, body):
        if command & RESPONSE:
            self.responses[sequence] = status
            return
        self.requests.append((command, body))
        refusal = self.status() if command == SUBMIT else 0
        if command == SUBMIT and not refusal:
            self.accepted.append(body)
        own = b"%d\0" % len(self.accepted) if command in (SUBMIT, BIND) and not refusal else b""
        self.send(command | RESPONSE, refusal, sequence, own)

    def request(self, command, body):
        """Returns the status of the response."""
        self.sequence += 1
        self.send(command, 0, self.sequence, body)
        wait_for("the node responds", lambda: self.sequence in self.responses, 10)
        return self.responses[self.sequence]

    def deliver(self, text, sender=SENDER, coding=0, kind=0, more=b"", how=DELIVER, to=RECIPIENT):
        body = b"\0" + sender + b"\0\1\1" + to[1:].encode() + b"\0" + bytes([kind])
        if how == DATA:
            body += bytes([0, coding]) + option(0x424, text)
        else:
            body += bytes([0, 0, 0, 0, 0, 0, coding, 0, len(text)]) + text
        return self.request(how, body + more)
