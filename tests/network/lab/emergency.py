"""An office whose phones and trunks are scripted peers on the PBX's own network."""

import contextlib
import json
import os
import signal
import socket
import time
import uuid
from pathlib import Path

from rig.hearing import hears, talk
from rig.peer import Peer
from rig.waiting import wait_for

from .hosts import run
from .internet import Router
from .office import Office

# The longest that a gateway without any response may hold up an emergency call.
FAILOVER_SECONDS = 6

# Until the switch has done what it does by itself, such as a DNS lookup.
SETTLE_SECONDS = 3


def rings(caller):
    hears(caller, "ringing")


class Carrier(Peer):
    """Wants a digest for each registration and call, unless it `trusts` the switch's address."""

    def __init__(self, name, host, realm, trusts=False):
        self.trusts, self.invites, self.senders = trusts, [], {}
        self.challenge = f'realm="{realm}", nonce="{uuid.uuid4()}", algorithm=MD5, qop="auth"'
        with host.inside():
            super().__init__(name, "telco", host.ip, None, 5060, realm)
        self.machine = host

    def next_hop(self, message):
        """A call stays with its switch, even if another one has just sent a ping."""
        return self.senders.get(message.header("Call-ID"), self.sender)

    def answer(self, one, *rest):
        sound, receive = one.sound, one.sound.receive

        def latch(now):
            """The switch is behind NAT."""
            with contextlib.suppress(OSError):
                sound.there = sound.socket.recvfrom(1, socket.MSG_PEEK)[1]
            receive(now)

        sound.receive = latch
        super().answer(one, *rest)

    def asked(self, one, request):
        method = request.start.split()[0]
        self.senders[request.header("Call-ID")] = self.sender
        if method == "INVITE":
            self.invites.append(request)
        if self.trusts and method == "REGISTER":
            self.post(request.answer("403 Forbidden"))
        elif method in ("INVITE", "REGISTER") and not (
            self.trusts or one or request.header("Proxy-Authorization")
        ):
            self.post(request.answer("407 Who", f"Proxy-Authenticate: Digest {self.challenge}\r\n"))
        else:
            with self.machine.inside():
                super().asked(one, request)


class Site:
    def __init__(self, kind, internet):
        self.router = Router(internet, "router", 30, "192.168.10")
        self.office = Office(kind(self.router.host("pbx", 5)))
        self.pbx, self.host, self.peers = self.office.pbx, self.router.host("peers", 20), []

    @classmethod
    @contextlib.contextmanager
    def open(cls, kind, internet):
        site = cls(kind, internet)
        with site.host.inside():
            yield site
        for peer in site.peers:
            peer.has_power = False

    def trunk(self, name, gateway=(), **fields):
        """Adds a trunk without a registration. `name` is that of the sound it plays."""
        peer = Peer(name, "telco", self.host.ip, (self.pbx.host.ip, 5080))
        self.pbx.fipple(f"carrier add Office '{name}' --server {peer.address}")
        made = next(one for one in self.office.rest("GET", "resources") if one["name"] == name)
        peer.path, peer.gateway = f"resources/{made['id']}", f"{self.office.id}-{made['id']}-1"
        settings = self.office.rest("GET", peer.path)["gateways"][0] | dict(gateway)
        self.office.rest("PATCH", peer.path, {"gateways": [settings], **fields})
        wait_for(f"the switch has {name}", lambda: peer.gateway in self.pbx.api("sofia status"))
        self.peers.append(peer)
        return peer

    def tenants_trunk(self, server, **settings):
        """Adds an emergency trunk that registers, as an account's admin does. Returns its path."""
        gateway = {"server": server, "username": "3125550100", "password": "secret", **settings}
        trunk = {"name": server, "gateways": [gateway], "emergency": True}
        made = self.office.rest("PUT", "resources", trunk)["id"]
        wait_for("it has a lifeline", lambda: f"{made}-1-lifeline" in self.pbx.api("sofia status"))
        return f"resources/{made}"

    def phone(self, name, account="Office", flags="", pbx=None):
        added = self.pbx.json(f"person add {account} 'Desk {name}' {flags}")
        user, realm, password = (added["phone"][it] for it in ("username", "realm", "password"))
        switch = ((pbx or self.pbx).host.ip, 5060)
        peer = Peer(name, user, self.host.ip, switch, realm=realm, password=password)
        peer.extension = added["extension"]
        self.peers.append(peer)
        self.pbx.wait_until_applied(account)
        return peer.register()

    def change(self, account, **fields):
        """Edits an account as the operator."""
        self.pbx.fipple(f"docs put account.{account} {account} --merge '{json.dumps(fields)}'")
        self.pbx.wait_until_applied(account)

    def reaches(self, caller, trunk, within=3):
        """The trunk gets the call in time, and both sides hear each other. Returns its INVITE."""
        began = time.monotonic()
        try:
            callee = trunk.gets_call(within)
            print(f"{trunk.name} got the call after {time.monotonic() - began:.1f} s")
            talk(caller, callee, within=15)
            callee.hang_up()
            wait_for("the caller's call ends too", lambda: caller.has_ended, 3)
        finally:
            caller.hang_up()
        return callee.request

    def kill_nodes(self):
        """Kills the keeper too, which would start another node."""
        for pid in run("ip", "netns", "pids", self.pbx.host.namespace).stdout.split():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if Path(f"/proc/{pid}/exe").resolve().name == "fipple":
                    os.kill(int(pid), signal.SIGKILL)
        assert "is ready" not in self.pbx.api("status")
