"""Phones behind a real proxy, in front of two real switches."""

import time
from contextlib import ExitStack

import pytest

from phones.account import Account
from phones.desk_phone import DeskPhone
from phones.proxy import HOST, Proxy
from rig.hearing import hang_up, hears, talk
from rig.media import SOUNDS
from rig.peer import Peer
from rig.running import running_cluster
from rig.softphone import LocalPhone
from rig.waiting import wait_for

pytestmark = pytest.mark.freeswitch

PROXIES = [
    pytest.param(name, marks=[pytest.mark.group(name), pytest.mark.needs(name, "baresip")])
    for name in ["kamailio", "opensips"]
]


class Office:
    """An account whose phones know only the proxy."""

    def __init__(self, cluster, kind):
        self.cluster, self.account = cluster, Account(cluster, 1)
        self.proxy = Proxy(kind, cluster.folder, cluster.rest.values())
        self.phones = [self.phone(name) for name in ["101", "102"]]

    def phone(self, name, **place):
        """A phone that is not registered yet."""
        return self.proxy.phone(name, self.account.realm, self.account.passwords[name], **place)

    def register(self):
        """Registers the phones again, and returns the switch that has taken them."""
        for phone in self.phones:
            phone.ask_to_register()
        statuses = [phone.registration.answers for phone in self.phones]
        wait_for(
            "the phones register", lambda: all(it.get("REGISTER") == 200 for it in statuses), 30
        )
        time.sleep(1)
        database, devices = f"account.{self.account.id}", self.account.devices
        stored = [
            self.cluster.run("docs", "get", database, devices[one.user]) for one in self.phones
        ]
        [name] = {device["data"].get("pvt_switch") for device in stored}
        return next(switch for switch in self.cluster.switches if switch.name == name)

    def call(self):
        """One phone calls the other, and both hear each other."""
        caller, called = self.phones
        both = caller.call(called.user), called.gets_call(15)
        talk(*both)
        return both


@pytest.fixture(scope="module", params=PROXIES)
def office(request):
    with running_cluster(request, 2) as cluster, ExitStack() as stack:
        for switch in cluster.switches:
            switch.trust_proxy(cluster, HOST)
            stack.callback(switch.trust_proxy, cluster, None)
        office = Office(cluster, request.param)
        stack.callback(office.proxy.stop)
        office.register()
        yield office


def test_calls(office):
    """Phones behind a NAT register and call, and either one can hang up or give up."""
    hang_up(*office.call())
    hang_up(*office.call()[::-1])
    caller, called = office.phones
    called.script = called.script[:1]
    both = caller.call(called.user), called.gets_call()
    wait_for("it rings", lambda: len(both[0].progress) > 2)
    hang_up(*both)
    called.forget()


def test_pings(office):
    """The proxy pings a phone, which keeps its NAT open."""
    wait_for("a ping comes", lambda: all("OPTIONS" in one.requests for one in office.phones), 40)
    time.sleep(1)
    hang_up(*office.call())


def test_over_tcp(office):
    """baresip registers over TCP, is called, and hangs up."""
    login = {"username": "107", "realm": office.account.realm}
    login["password"] = office.account.passwords["107"]
    phone = LocalPhone(
        office.cluster.folder / "tcp", login, office.proxy, SOUNDS["107"][0], transport="tcp"
    )
    try:
        call = office.phones[0].call("107")
        hears(call, "107")
        phone.do("hangup")
        wait_for("the call ends", lambda: call.has_ended, 5)
        phone.do("dial", "102")
        call = office.phones[1].gets_call()
        hears(call, "107")
        call.hang_up()
        wait_for("baresip's call ends", lambda: not phone.is_talking(), 5)
    finally:
        phone.stop()


def test_lamps(office):
    """A lamp shows a call."""
    login = {"username": "104", "realm": office.account.realm}
    login["password"] = office.account.passwords["104"]
    watcher = DeskPhone(login, office.proxy.sip)
    watched = watcher.watch("102")
    both = office.call()
    wait_for("the lamp is on", lambda: watched.lamp == "confirmed", 8)
    hang_up(*both)
    wait_for("the lamp is off", lambda: watched.lamp == "terminated", 8)


def test_access_lists(office):
    """An access list applies to the phone's address, which the phone cannot forge."""
    allowed, path = "127.0.65.7", f"devices/{office.account.devices['103']}"
    lists = {"order": "allow,deny", "cidrs": [f"{allowed}/32"]}
    office.account.ask("PATCH", path, {"access_lists": lists})
    office.account.wait_until_applied()
    office.phone("103", host=allowed).register()
    stranger = office.phone("103")
    stranger.ask_to_register()
    assert stranger.registration.answer_to("REGISTER") == 403
    stranger.registration.answers.clear()
    stranger.registration.headers = [f"X-AUTH-IP: {allowed}"]
    stranger.registration.send("REGISTER", stranger.registration.headers)
    assert stranger.registration.answer_to("REGISTER") == 403, "a forged address"
    call = stranger.call("101")
    assert wait_for("the switch answers", lambda: call.status) == 403


def test_texts(office):
    """A text message arrives, and nobody writes under another name."""
    writer, reader = office.phones
    assert writer.write("102", "forged", sender="104") == 403
    assert writer.write("102", "hello") == 202
    wait_for("the message arrives", lambda: reader.texts, 30)
    assert reader.texts == [("101", "hello")], reader.texts


def test_telephone_system(office):
    """A telephone system gets the number that was called, also from the other switch."""
    account, home = office.account, office.register()
    account.ask("PATCH", f"devices/{account.devices['109']}", {"sip": {"invite_format": "e164"}})
    account.add_flow(["8109"], "device", {"id": account.devices["109"]}, {})
    system = office.phone("109").register()
    host, port = next(one for one in office.cluster.switches if one != home).sip.split(":")
    login = {"realm": account.realm, "password": account.passwords["106"]}
    far = Peer("106", "106", "127.0.65.1", (host, int(port)), **login).register()
    time.sleep(1)
    for caller in [office.phones[0], far]:
        both = caller.call("8109"), system.gets_call()
        assert both[1].number == "8109", both[1].request.start
        talk(*both)
        hang_up(*both)


def test_draining(office):
    """Phones leave a drained switch, whose calls go on, and come back."""
    home, both = office.register(), office.call()
    left = office.cluster.run("switch", "drain", home.name)
    assert left["channels"] >= 2 and left["registrations"] >= 2, left
    wait_for("the phones move", lambda: office.register() != home, 30)
    talk(*both)
    hang_up(*both)
    hang_up(*office.call())
    office.cluster.run("switch", "drain", home.name, "--undo")
    wait_for("the phones come back", lambda: office.register() == home, 30)


def test_dead_switch(office, measured):
    """When their switch dies, phones register and call at the other one."""
    home = office.register()
    with home.dead():
        died = time.monotonic()
        assert office.register() != home
        moved = time.monotonic() - died - 1
        hang_up(*office.call())
    wait_for("the phones come back", lambda: office.register() == home, 60)
    measured(f"they were registered there after {moved:.0f} s")


def test_no_node(office):
    """While all nodes are down, the proxy can start, and phones register."""
    office.cluster.kill(*list(office.cluster.nodes))
    try:
        office.proxy.restart()
        office.phones[0].register()
    finally:
        office.cluster.settle()
