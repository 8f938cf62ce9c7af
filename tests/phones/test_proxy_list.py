"""A real Kamailio with real nodes, without a FreeSWITCH. `--proxy opensips` takes OpenSIPS.

The node attaches to emulated switches. They speak no SIP, so a scripted peer does that for each.
test_proxies.py has real switches.
"""

import time

import pytest

from phones.proxy import HOST, Proxy
from rig.emulator import EmulatedSwitch
from rig.hearing import talk
from rig.peer import Peer
from rig.ports import free_port
from rig.running import running_nodes
from rig.waiting import wait_for


def pytest_generate_tests(metafunc):
    kind = metafunc.config.option.proxy
    metafunc.parametrize("kind", [pytest.param(kind, marks=pytest.mark.needs(kind, "curl"))])


class ScriptedSwitch(EmulatedSwitch):
    """A peer is its SIP profile."""

    def __init__(self, machines, name):
        self.peer = Peer("announcement", name, "127.0.67.1", (HOST, free_port()))
        super().__init__(machines, name=name, sip_internal=self.peer.address)

    def die(self):
        self.peer.has_power = False
        self.kill()


def home_of(phone, switches):
    """Registers a phone, and returns the switch that has taken it."""
    for switch in switches:
        switch.peer.contacts.clear()
    phone.register()
    [home] = [switch for switch in switches if phone.user in switch.peer.contacts]
    return home


def call_both_ways(phone, switch):
    """The phone calls the switch, and the switch calls it by the path of its registration."""
    switch.peer.forget()
    registration = switch.peer.requests["REGISTER"]
    assert registration.all("X-AUTH-IP") == [phone.host], registration.lines
    out = phone.call("500", headers=["X-AUTH-IP: 192.0.2.1"]), switch.peer.gets_call()
    assert out[1].request.all("X-AUTH-IP") == [phone.host], out[1].request.lines
    route = [f"Route: {registration.header('Path')}"]
    back = switch.peer.call(phone.user, registration.contact, headers=route), phone.gets_call()
    for caller, called in [out, back]:
        talk(caller, called)
        called.hang_up()
        wait_for("the call ends", lambda caller=caller: caller.has_ended, 5)


def is_no_relay(phone):
    """A phone cannot have the proxy send a request to somebody else."""
    victim = Peer("stranger", "victim", "127.0.68.1", phone.switch)
    call = phone.call("1", f"sip:1@{victim.address}", headers=[f"Route: <sip:{victim.address};lr>"])
    wait_for("a switch answers", lambda: call.status)
    for call.route in [[], [f"<sip:{victim.address};lr>"]]:
        call.target = f"sip:1@{victim.address}"
        call.send("INFO")
    time.sleep(1)
    assert not victim.log, victim.log


@pytest.mark.simulator
def test_the_proxy_follows_the_nodes_and_continues_without_them(machines, kind):
    *switches, new = [ScriptedSwitch(machines, name) for name in ["fs1", "fs2", "fs3"]]
    cluster = machines.enter_context(running_nodes(machines.folder, switches))
    proxy = Proxy(kind, machines.folder, cluster.rest.values())
    machines.callback(proxy.stop)
    for switch in [*switches, new]:
        switch.peer.switch = proxy.address
    phones = [proxy.phone("101", f"office-{number}.example") for number in range(16)]

    def homes():
        return [home_of(phone, [*switches, new]) for phone in phones]

    before, (first, second) = homes(), switches
    assert set(before) == {first, second}, "accounts are spread over the switches"
    assert home_of(proxy.phone("102", phones[0].realm), switches) == before[0]
    call_both_ways(phones[0], home_of(phones[0], switches))
    is_no_relay(phones[0])

    cluster.run("switch", "drain", first.name)
    wait_for("a drained switch gets no phones", lambda: set(homes()) == {second}, 30)
    cluster.run("switch", "drain", first.name, "--undo")
    wait_for("they come back", lambda: homes() == before, 30)
    second.process.kill()
    wait_for("a switch without a node gets no phones", lambda: set(homes()) == {first}, 30)

    cluster.switches.append(new)
    cluster.kill(*list(cluster.nodes))
    cluster.settle()
    wait_for("a new switch gets phones", lambda: set(homes()) == {first, new}, 30)

    cluster.stop()
    proxy.restart()
    for switch in [first, new]:
        switch.die()
    time.sleep(12)
    call_both_ways(phones[0], home_of(phones[0], [second]))
