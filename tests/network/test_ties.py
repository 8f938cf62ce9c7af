"""Calls between switches, with nothing configured but the ports of headquarters' router."""

import json
import os
import re
import signal
import time
from types import SimpleNamespace

import pytest

from network.lab import notices
from network.lab.calls import call, connected, talk
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from network.lab.ties import both_ways, wait_for_line
from rig.waiting import wait_for

# Past the first session refresh, a re-INVITE between the switches.
REFRESHED_SECONDS = 70


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def hq(internet):
    router = Router(internet, "hq-router", 10, "192.168.1")
    office = Office(Managed(router.host("hq", 10)))
    router.forward(office.pbx.host, "7400")
    phone = office.phone(router, office.pbx.host.ip)
    return SimpleNamespace(router=router, office=office, pbx=office.pbx, phone=phone)


def site(hq, router, name, number=10):
    token = "" if router is hq.router else f"--role edge --zone {name}"
    phone = hq.office.person(router)
    pbx = Managed(router.host(name, number)).join(hq.pbx, token, f"--name {name}")
    wait_for("the phone registers", lambda: phone.register(pbx.host.ip) == 200, 60)
    return SimpleNamespace(router=router, pbx=pbx, phone=phone)


@pytest.fixture(scope="module")
def east(internet, hq):
    """Its switch has the same private address as that of headquarters."""
    router = Router(internet, "east-router", 20, "192.168.1")
    router.forgets_after(30)
    return site(hq, router, "east")


@pytest.fixture(scope="module")
def west(internet, hq):
    router = Router(internet, "west-router", 30, "10.3.0")
    router.vpn(hq.router)
    return site(hq, router, "west")


def test_a_vpn_needs_no_forwarding(hq, west):
    wait_for_line(hq.pbx, west.pbx)
    call(hq.phone, west.phone)
    call(west.phone, hq.phone, seconds=5)


def test_notices_name_the_ports_to_forward(hq, east):
    notice = notices.raised(hq.pbx, "tie_down")
    assert "east" in notice["title"] and "5080" in notice["remedy"]
    hq.router.forward(hq.pbx.host, "5080")
    hq.router.forward(hq.pbx.host, "5082", "tcp")
    assert "16384-32768" in notices.raised(hq.pbx, "tie_silent")["remedy"]
    hq.router.forward(hq.pbx.host, "16384-32768")
    notices.cleared(hq.pbx, "tie_")


def test_a_branch_behind_nat_calls_and_is_called(hq, east):
    hq.router.forward(hq.pbx.host, "5080, 16384-32768")
    hq.router.forward(hq.pbx.host, "5082", "tcp")
    wait_for_line(hq.pbx, east.pbx)
    near, far = (hq.office.phone(it.router, it.pbx.host.ip) for it in (hq, east))
    with (
        connected(hq.phone, east.phone.extension, east.phone),
        connected(far, near.extension, near),
    ):
        talk((hq.phone, east.phone), (far, near), seconds=REFRESHED_SECONDS)
    for caller, callee in ((near, far), (far, near)):
        with connected(caller, callee.extension, callee):
            caller.do("hangup")
            wait_for("the caller's BYE arrives", callee.is_idle, 10)
    assert "X-fipple" not in near.log + far.log


def test_branches_call_each_other_through_headquarters(east, west):
    wait_for_line(east.pbx, west.pbx, "relayed")
    call(east.phone, west.phone)
    call(west.phone, east.phone, seconds=5)


def test_a_revoked_branch_loses_its_line(hq, west):
    hq.pbx.fipple("revoke west")
    wait_for("it is gone", lambda: "west" not in hq.pbx.api("lua fipple_ties.lua check"))
    west.pbx.power_off()


def test_a_second_machine_without_forwarded_ports_reaches_the_branch(hq, east):
    second = site(hq, hq.router, "second", 11)
    wait_for_line(second.pbx, east.pbx, "relayed")
    both_ways(second.phone, east.phone)
    second.pbx.power_off()


def test_the_branch_gets_a_new_public_address(hq, east):
    east.router.renumber(21)
    time.sleep(15)
    both_ways(hq.phone, east.phone)


def test_the_line_returns_after_an_outage(hq, east):
    east.router.cut()
    wait_for_line(hq.pbx, east.pbx, "(down|relayed)")
    east.router.heal()
    wait_for_line(hq.pbx, east.pbx)
    both_ways(hq.phone, east.phone)


def test_a_call_is_admitted_although_the_branchs_registration_is_late(hq, east):
    for profile in ("external", "fipple_ties"):
        hq.pbx.api(f"sofia profile {profile} flush_inbound_reg")
    known = re.findall(r"_([0-9a-f]{20})/\d+:(.+)", hq.pbx.api("hash_dump db fipple_ties"))
    assert known
    for user, address in known:
        hq.pbx.api(f"hash insert/fipple_ties/{user}/{int(time.time()) - 1}:{address}")
    call(east.phone, hq.phone, seconds=5)
    wait_for_line(hq.pbx, east.pbx)


def test_the_line_follows_a_new_address_without_any_node(hq, east):
    for pids in [it.pbx.json("up") for it in (hq, east)]:
        for name in ("keeper_pid", "node_pid"):
            os.kill(pids[name], signal.SIGKILL)
    machine = json.loads((hq.pbx.data / "switch/machine.json").read_text())
    fs_cli = f"fs_cli -P {machine['event_socket'].split(':')[1]} -p {machine['password']} -x"
    east.router.renumber(22)
    time.sleep(15)
    leg = hq.pbx.sh(f"{fs_cli} 'lua fipple_ties.lua dial fipple~echo east a=b'")
    probe = f"{fs_cli} 'lua fipple_probe.lua call alone - - {leg.encode().hex()}'"
    wait_for("the echo is heard", lambda: "delay_ms" in hq.pbx.sh(probe), 30)
