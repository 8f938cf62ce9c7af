"""Phones and a trunk for thousands of calls, in one thread, so that they take little CPU time.

A call is INVITE, 407, INVITE, 0.1 s of ringing, G.711 both ways, and BYE.
"""

import heapq
import itertools
import re
import select
import socket
import struct
import time
from collections import Counter
from dataclasses import dataclass, field

from rig.sip import Message, proof

USERS = [str(number) for number in range(1000, 1020)]
RINGS_SECONDS, PACKET_SECONDS, REGISTER_SECONDS = 0.1, 0.02, 100
SAMPLES = bytes(range(160))
SIP_PORT, IGNORED_PORT, HEARD_PORT = 6000, 6002, 6004
SO_TIMESTAMP, SO_RCVBUFFORCE = 29, 33

# SIP's T1, doubled each time.
RETRANSMISSIONS = [0.5, 1.5, 3.5, 7.5]


class Loop:
    """Timers and sockets."""

    def __init__(self):
        self.timers, self.readers, self.serial = [], {}, itertools.count()
        self.unread = []

    def at(self, when, *work):
        heapq.heappush(self.timers, (when, next(self.serial), work))

    def after(self, seconds, *work):
        self.at(time.time() + seconds, *work)

    def run(self, seconds):
        end = time.time() + seconds
        while (now := time.time()) < end:
            wait = max(0, min(self.timers[0][0] if self.timers else end, end) - now)
            for ready in select.select(self.readers, [], [], wait)[0]:
                self.readers[ready]()
            if self.timers and self.timers[0][0] <= now:
                work, *arguments = heapq.heappop(self.timers)[2]
                work(*arguments)

    def clear(self):
        for one in [*self.readers, *self.unread]:
            one.close()
        self.timers, self.readers, self.unread = [], {}, []


LOOP = Loop()


@dataclass
class Call:
    """`audio` is `sent`, `heard` if the caller's incoming packets are counted too, or `none`."""

    user: str
    uri: str
    talk_seconds: float = 0
    audio: str = "sent"
    id: str = field(default_factory=lambda: f"call{next(LOOP.serial)}")
    began: float = field(default_factory=time.time)
    to: str = ""
    # The CSeq of its last request, and of the last one that has a response.
    sent: int = 0
    confirmed: int = 0
    # Until the called side has the INVITE, and until the final response.
    rings_ms: float | None = None
    final_ms: float | None = None
    status: int = 0
    port: int = 0
    has_logged_in: bool = False
    is_complete: bool = False
    was_dropped: bool = False


class Phones:
    """Everybody who talks to one switch."""

    def __init__(self, host, realm, passwords):
        self.host, self.realm, self.passwords = host, realm, passwords
        self.address = f"{host}:{SIP_PORT}"
        self.sip, self.ignored, self.heard = map(self.bind, [SIP_PORT, IGNORED_PORT, HEARD_PORT])
        self.sip.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMP, 1)
        for one, read in {self.sip: self.read_sip, self.heard: self.read_audio}.items():
            one.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 24)
            LOOP.readers[one] = read
        LOOP.unread.append(self.ignored)
        self.calls, self.dialed, self.invited, self.streams = {}, {}, set(), {}
        # By the switch's port.
        self.packets = Counter()
        self.numbers = itertools.count()
        self.speak(0, time.time())

    def bind(self, port):
        one = socket.socket(type=socket.SOCK_DGRAM)
        one.bind((self.host, port))
        return one

    def register(self):
        for user in USERS:
            sent = self.calls[user].sent if user in self.calls else 0
            self.begin("REGISTER", Call(user, f"sip:{user}@{self.realm}", id=user, sent=sent))
        LOOP.after(REGISTER_SECONDS, self.register)

    def dial(self, kind, talk_seconds, audio="sent"):
        """Calls a `phone`, a number behind the `trunk`, or `911`."""
        count = next(self.numbers)
        numbers = {"phone": USERS[10 + count % 10], "trunk": f"312555{count % 10000:04}"}
        number = numbers.get(kind, kind)
        call = Call(USERS[count % 10], f"sip:{number}@{self.realm}", talk_seconds, audio)
        self.dialed[number] = call
        return self.begin("INVITE", call)

    def offer(self, kind, rate, count, talk_seconds=0.5, audio="sent", delay=0):
        """Schedules calls. They join the returned list as they begin."""
        calls = []
        for number in range(count):
            seconds = delay + number / rate
            LOOP.after(seconds, lambda: calls.append(self.dial(kind, talk_seconds, audio)))
        return calls

    def hang_up(self, call):
        self.streams.pop(call.id, None)
        self.request(call, "BYE")

    def begin(self, method, call):
        self.calls[call.id], call.to = call, f"<{call.uri}>"
        self.request(call, method)
        return call

    def sdp(self, audio):
        port = HEARD_PORT if audio == "heard" else IGNORED_PORT
        # With long packets, a silent call costs the switch little.
        return (
            f"v=0\r\no=- 1 1 IN IP4 {self.host}\r\ns=-\r\nc=IN IP4 {self.host}\r\nt=0 0\r\n"
            f"m=audio {port} RTP/AVP 0 8 101\r\na=rtpmap:101 telephone-event/8000\r\n"
        ) + "a=ptime:120\r\n" * (audio == "none")

    def request(self, call, method, *headers, to=None, branch=""):
        call.sent += method != "ACK"
        body, number = self.sdp(call.audio) * (method == "INVITE"), call.sent
        lines = [
            f"{method} {call.uri} SIP/2.0",
            f"Via: SIP/2.0/UDP {self.address};branch=z9hG4bK{call.id}.{number}{branch}",
            f"Call-ID: {call.id}\r\nCSeq: {number} {method}\r\nMax-Forwards: 70\r\nExpires: 3600",
            f"From: <sip:{call.user}@{self.realm}>;tag=a\r\nTo: {to or call.to}",
            f"Contact: <sip:{call.user}@{self.address}>",
            *headers,
            *["Content-Type: application/sdp"] * bool(body),
            f"Content-Length: {len(body)}\r\n\r\n{body}",
        ]

        def send():
            if method == "ACK" or call.confirmed < number:
                self.sip.sendto("\r\n".join(lines).encode(), (self.host, 5060))

        send()
        for seconds in RETRANSMISSIONS * (method != "ACK"):
            LOOP.after(seconds, send)

    def speak(self, count, due):
        packet = struct.pack("!BBHII", 128, 0, count % 65536, len(SAMPLES) * count, 1) + SAMPLES
        for own, port in self.streams.values():
            own.sendto(packet, (self.host, port))
        due = max(due + PACKET_SECONDS, time.time() - 5 * PACKET_SECONDS)
        LOOP.at(due, self.speak, count + 1, due)

    def read_audio(self):
        packet, (_, port) = self.heard.recvfrom(2000)
        self.packets[port] += packet.endswith(SAMPLES)

    def read_sip(self):
        data, [(_, _, stamp)], _, sender = self.sip.recvmsg(9000, 64)
        seconds, microseconds = struct.unpack("ll", stamp)
        message, when = Message(data.decode()), seconds + microseconds / 1e6
        if message.status:
            self.on_response(message, when)
        else:
            self.on_request(message, when, sender)

    def on_request(self, request, when, sender):
        key, method = request.header("Call-ID"), request.start.split()[0]

        def respond(*parts):
            self.sip.sendto(request.answer(*parts).encode(), sender)

        def answer(audio):
            headers = f"Contact: <sip:callee@{self.address}>\r\nContent-Type: application/sdp\r\n"
            respond("200 OK", headers, self.sdp("none" if audio == "none" else "sent"))
            if audio != "none":
                self.streams[key] = self.ignored, port_in(request)

        if method == "INVITE" and key not in self.invited:
            self.invited.add(key)
            call = self.dialed[re.search(r"(\d{3,10})@", request.start)[1]]
            call.rings_ms = 1000 * (when - call.began)
            respond("180 Ringing")
            LOOP.after(RINGS_SECONDS, answer, call.audio)
        elif method not in ("ACK", "INVITE"):
            respond("200 OK", f"Contact: {request.header('Contact')}\r\n" * (method == "REGISTER"))
            if method == "BYE":
                self.streams.pop(key, None)
                if key in self.calls:
                    self.calls[key].was_dropped = True

    def on_response(self, response, when):
        call, status = self.calls[response.header("Call-ID")], response.status
        number, method = response.header("CSeq").split()
        call.confirmed = max(call.confirmed, int(number))
        if status < 200 or int(number) != call.sent:
            return
        if method == "BYE":
            call.is_complete = status == 200
            return
        if method == "INVITE":
            call.uri = response.contact if status == 200 else call.uri
            self.request(call, "ACK", to=response.header("To"), branch="a" * (status == 200))
        if status in (401, 407) and not call.has_logged_in:
            call.has_logged_in = True
            password = self.passwords[call.user]
            self.request(call, method, proof(response, call.uri, call.user, password))
        elif not call.status:
            call.status, call.final_ms = status, 1000 * (when - call.began)
            if (method, status) == ("INVITE", 200):
                call.to, call.port = response.header("To"), port_in(response)
                if call.audio != "none":
                    own = self.heard if call.audio == "heard" else self.ignored
                    self.streams[call.id] = own, call.port
                LOOP.after(call.talk_seconds, self.hang_up, call)


def port_in(message):
    return int(re.search(r"m=audio (\d+)", message.body)[1])
