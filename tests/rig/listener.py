"""Clients of /v2/events."""

import contextlib
import json
import socket
import struct
import threading
from http.client import HTTPConnection

from rig.ports import address


class Lines:
    """Keeps the server-sent events for a token in `events`."""

    def __init__(self, api, token):
        connection = HTTPConnection(api)
        connection.request("GET", "/v2/events", headers={"X-Auth-Token": token})
        self.response, self.events = connection.getresponse(), []
        assert self.response.status == 200
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        with contextlib.suppress(Exception):
            for line in self.response:
                if line.startswith(b"data: "):
                    self.events.append(json.loads(line.removeprefix(b"data: ")))

    def named(self, name):
        return [event for event in self.events if event["event"] == name]

    @property
    def digits(self):
        return "".join(event["digit"] for event in self.named("dtmf"))


class Socket:
    """A WebSocket that keeps its `events`."""

    def __init__(self, api, token):
        self.socket, self.token = socket.create_connection(address(api)), token
        head = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
        head += f"Host: {api}\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
        self.socket.sendall(f"GET /v2/events HTTP/1.1\r\n{head}\r\n".encode())
        self.file, self.events = self.socket.makefile("rb"), []
        self.replied, self.reply = threading.Semaphore(0), None
        while self.file.readline().strip():
            pass
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        with contextlib.suppress(OSError, ValueError):
            while True:
                kind, length = self.file.read(2)
                if length == 126:
                    (length,) = struct.unpack("!H", self.file.read(2))
                message = json.loads(self.file.read(length) or "{}")
                if kind == 0x81 and message["action"] == "reply":
                    self.reply = message
                    self.replied.release()
                elif kind == 0x81:
                    self.events.append(message["data"])

    def succeeds(self, action, **data):
        text = json.dumps({"action": action, "auth_token": self.token, "data": data}).encode()
        # A mask of zeros leaves the text as it is.
        self.socket.sendall(struct.pack("!BBHI", 0x81, 0xFE, len(text), 0) + text)
        assert self.replied.acquire(timeout=20)
        return self.reply["status"] == "success"
