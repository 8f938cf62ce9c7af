"""A provider with two trunks and rate decks. A second costs its tenants one cent."""

import json
import re
import time
from collections import deque
from http.client import HTTPException

from rig.peer import Peer
from rig.ports import address
from rig.rest import Failed, envelope
from rig.sip import Message
from rig.waiting import wait_for

TRUNK_HOST, PHONE_HOST = "127.0.61.1", "127.0.62.1"

METHODS = "INVITE, ACK, BYE, CANCEL, NOTIFY, REFER, UPDATE"

PREFIXES = ["49", "44", "1", "1800", "118", "49118"]


class Endpoint(Peer):
    """A peer that gets display updates, and keeps every message that it receives."""

    brand = "Scripted"

    def __init__(self, *arguments, **login):
        self.messages = []
        # The latest messages in both directions: their time, Call-ID and summary.
        self.trace = deque(maxlen=2000)
        # Headers for its INVITEs, including the one after a challenge.
        self.headers = []
        super().__init__(*arguments, **login)

    def post(self, text):
        added = [f"User-Agent: {self.brand}", f"Allow: {METHODS}"]
        added += self.headers if text.startswith("INVITE") else []
        start, rest = text.split("\r\n", 1)
        self.note("sends", Message(text))
        super().post("\r\n".join([start, *added, rest]))

    def note(self, verb, message):
        self.trace.append((time.time(), message.header("Call-ID"), f"{verb} {message.summary}"))

    def next_hop(self, message):
        """A trunk gets calls from both switches."""
        call = self.dialogs.get(message.header("Call-ID"))
        request = message if message.status else call and call.request
        sender = request and re.search(r" ([\d.]+:\d+)", request.header("Via"))
        return address(sender[1]) if sender else self.switch

    def asked(self, one, request):
        self.messages.append(request)
        self.note("gets", request)
        super().asked(one, request)

    def answered(self, one, answer):
        self.messages.append(answer)
        self.note("gets", answer)
        super().answered(one, answer)

    def lines_with(self, pattern):
        """The received header and body lines that match."""
        lines = (line for one in self.messages for line in [*one.lines, one.body])
        return [line for line in lines if re.search(pattern, line)]


class Provider:
    def __init__(self, cluster):
        self.cluster, self.switch, self.phones = cluster, cluster.switch, []
        fields = {"name": "Provider", "realm": "provider.example", "timezone": "Europe/Berlin"}
        self.id = self.rest("PUT", "accounts", fields)["id"]
        self.trunk = self.add_trunk("first", "mobile", 1)
        self.backup = self.add_trunk("second", "second mobile", 2)
        self.add_deck("retail", "0.60", "--for", self.id)

    def rest(self, method, path, data=None, kind="application/json"):
        body = envelope(data) if isinstance(data, dict) else data
        return json.loads(self.ask(method, path, body, kind))["data"]

    def ask(self, method, path, *body):
        """The body of an answer. If a test has just killed the node, it asks the next one."""
        node = self.cluster.at()
        process = node.process
        try:
            return node.fetch(method, f"/v2/{path}", *body)
        except (OSError, Failed, HTTPException):
            time.sleep(0.2)
            if process.poll() is None:
                raise
        return self.ask(method, path, *body)

    def add_trunk(self, name, plays, order):
        peer = Endpoint(plays, name, TRUNK_HOST, address(self.switch.external))
        where = ["--server", peer.address, "--address", TRUNK_HOST, "--no-ping"]
        self.cluster.run("carrier", "add", self.id, name, *where, "--order", str(order))
        self.add_deck(name, "0.30", "--carrier", name)
        wait_for("the switch has it", lambda: peer.address in self.switch.ask("sofia status"))
        return peer

    def add_deck(self, name, rate, *use):
        file = self.cluster.folder / f"{name}.csv"
        rows = "".join(f"{prefix},{rate},1/1\n" for prefix in PREFIXES)
        file.write_text("Prefix,Rate EUR,Increment\n" + rows)
        options = ["--deck", name, "--yes", "--account", self.id, *use]
        self.cluster.run("rates", "import", str(file), *options)

    def gateways(self):
        return re.findall(rf"::({self.id}-\S+)", self.switch.ask("sofia status"))

    def slots(self):
        """The slots for concurrent calls that are taken."""
        return re.findall(r"D/fipple_places_(\w+)", self.switch.ask("hash_dump db fipple_places"))

    def end_calls(self):
        for peer in [*self.phones, self.trunk, self.backup]:
            peer.forget()
        try:
            wait_for("all channels end", lambda: not self.cluster.calls(), 10)
            wait_for("all slots are free", lambda: not self.slots(), 5)
        finally:
            self.switch.ask("hupall")
            while self.phones:
                self.phones.pop().ask_to_register(0)
            for trunk in [self.trunk, self.backup]:
                trunk.messages, trunk.received, trunk.dialogs = [], [], {}
                trunk.quirks = Peer.quirks
            for gateway in self.gateways():
                self.switch.ask(f"hash delete/fipple_failures/{gateway}")
