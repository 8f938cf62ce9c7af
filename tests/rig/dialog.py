"""One call, from the side of a scripted phone or carrier."""

import re
import secrets
import time
from urllib.parse import quote

from rig.codecs import CODECS
from rig.media import Sound
from rig.sdp import BOUNDARY, dtmf, formats, key, media, shared, with_location
from rig.waiting import wait_for


class Dialog:
    """A call of a `Peer`, which plays the peer's tone and knows what the peer hears."""

    def __init__(self, peer, call_id=None):
        self.peer, self.id, self.tag = peer, call_id or secrets.token_hex(8), secrets.token_hex(4)
        # The addresses of both ends, and where requests go.
        self.local = self.remote = self.target = ""
        # The proxies that later requests pass.
        self.route = []
        # Headers of the first request, and those requests themselves.
        self.headers, self.request = (), None
        self.number, self.count, self.invite = "", 100, None
        # Every answer to the call with its SDP, the final one, and answers to other requests.
        self.progress, self.status, self.answers = [], 0, {}
        # When this side has answered the call, and the text if it is a message.
        self.answered, self.text = None, ""
        # The BLF state if it is a subscription: `early`, `confirmed` or `terminated`.
        self.lamp = "terminated"
        self.began = time.monotonic()
        self.sound = Sound(peer.host, peer.name)
        self.quirks, self.payloads, self.owes_answer = peer.quirks, {}, False
        # The CSeq numbers of its INVITEs without SDP.
        self.late = set()

    # What a test asks

    @property
    def has_ended(self):
        """Whether one side has hung up, or nobody has answered."""
        return self.sound.ended is not None

    def is_up(self):
        """Whether somebody has answered, and nobody has hung up."""
        return self.status == 200 and not self.has_ended

    def answer_to(self, method):
        """The status that the switch has answered to a later request."""
        wait_for(f"the switch answers {method}", lambda: method in self.answers, 8)
        return self.answers[method]

    # What a phone does

    def hang_up(self):
        """Ends the call, or stops calling."""
        if self.has_ended:
            return
        if self.status == 200:
            self.send("BYE")
        elif self.invite:
            self.send("CANCEL", count=self.invite[0], branch=self.invite[1])
        self.sound.end()

    def answer(self, answer):
        """Answers the call at this moment."""
        self.peer.answer(self, answer)

    def hold(self, holds):
        """Puts the call on hold and sends no more sound, or takes it back."""
        self.sound.is_muted = holds
        if not holds:
            body = "" if self.quirks.resumes_without_sdp else self.sdp() + "a=sendrecv\r\n"
        elif self.quirks.holds_with == "0.0.0.0":
            body = self.sdp().replace(f"c=IN IP4 {self.peer.host}", "c=IN IP4 0.0.0.0")
        else:
            body = self.sdp() + f"a={self.quirks.holds_with}\r\n"
        self.send("INVITE", body=body)

    def transfer(self, number):
        """Sends the other party to a number (blind transfer)."""
        self.refer(f"sip:{number}@{self.peer.domain}")

    def connect(self, other):
        """Connects the other parties of this call and another one, which may still ring."""
        tag = re.search(r"tag=([^;]+)", other.remote)[1]
        replaces = quote(f"{other.id};to-tag={tag};from-tag={other.tag}", safe="")
        self.refer(f"{re.search(r'<([^>]*)>', other.remote)[1]}?Replaces={replaces}")

    def refer(self, uri):
        """Asks the other side to call somebody else."""
        by = f"Referred-By: <sip:{self.peer.user}@{self.peer.domain}>"
        self.send("REFER", [f"Refer-To: <{uri}>", by])

    # SIP

    def sdp(self):
        """This side's offer, or its answer to the offer that it has just read."""
        codecs = [self.sound.codec] if self.owes_answer else [*map(CODECS.get, self.quirks.codecs)]
        self.owes_answer = False
        return (
            f"v=0\r\no=- 1 {self.count + 1} IN IP4 {self.peer.host}\r\ns=-\r\n"
            f"c=IN IP4 {self.peer.host}\r\nt=0 0\r\n"
        ) + media(self.sound.port, codecs, self.payloads, self.quirks.dtmf_payload)

    def first_body(self):
        if self.quirks.offers_late:
            return ""
        return with_location(self.sdp()) if self.quirks.is_multipart else self.sdp()

    def listen_to(self, sdp, is_offer=False):
        """Sends the tone where the other side wants it, in a codec that both have."""
        listed, sound = formats(sdp), self.sound
        if codec := shared(self.quirks, listed, is_offer):
            self.payloads, self.owes_answer = listed, is_offer
            sound.codec = sound.codec if isinstance(sound.codec, codec) else codec()
            sound.payload = listed[key(codec)]
            sound.dtmf_payload = listed.get(dtmf(codec, listed), sound.dtmf_payload)
        port, host = re.search(r"m=audio (\d+)", sdp), re.search(r"c=IN IP4 ([\d.]+)", sdp)
        if port and host:
            # Port 0 rejects the stream.
            self.sound.there = (host[1], int(port[1])) if int(port[1]) else None

    def send(self, method, headers=(), body="", count=None, branch=None):
        """Sends a request."""
        if count is None:
            self.count += 1
            count = self.count
        branch = branch or secrets.token_hex(6)
        if method == "INVITE":
            self.invite = (count, branch)
            self.answers.pop(method, None)
            self.late |= set() if body else {count}
        kind = "text/plain" if self.text else "application/sdp"
        if body.startswith(f"--{BOUNDARY}"):
            kind = f"multipart/mixed;boundary={BOUNDARY}"
        lines = [
            f"{method} {self.target} SIP/2.0",
            f"Via: SIP/2.0/UDP {self.peer.address};branch=z9hG4bK{branch}",
            f"From: {self.local}",
            f"To: {self.remote}",
            f"Call-ID: {self.id}",
            f"CSeq: {count} {method}",
            f"Contact: <sip:{self.peer.user}@{self.peer.contact}>",
            *(f"Route: {proxy}" for proxy in self.route if method != "CANCEL"),
            "Max-Forwards: 70",
            *headers,
            *([f"Content-Type: {kind}"] if body else []),
            f"Content-Length: {len(body.encode())}",
        ]
        self.peer.post("\r\n".join(lines) + "\r\n\r\n" + body)
