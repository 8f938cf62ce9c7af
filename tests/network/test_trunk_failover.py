"""Two machines share a trunk whose carrier keeps one registration."""

import os
import signal
import time
from types import SimpleNamespace

import pytest

from network.lab.calls import call, connected, talk
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.waiting import wait_for

MOBILE = "+13125550177"

# Longer than a standby waits before it takes over.
PATIENCE_SECONDS = 22

# After a standby's un-REGISTER, until the primary has registered again.
HANDBACK_SECONDS = 10


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def site(internet):
    """The trunk and the emergency gateway are there before the second machine."""
    router = Router(internet, "router", 30, "192.168.10")
    office = Office(first := Managed(router.host("first", 5)))
    mobile = office.connect_carrier(internet)
    second = Managed(router.host("second", 6)).join(first, flags="--name second")
    near, far = (office.phone(router, pbx.host.ip) for pbx in (first, second))
    becomes(second, "standby")
    return SimpleNamespace(
        router=router, first=first, second=second, mobile=mobile, near=near, far=far
    )


def state(pbx):
    time.sleep(1)
    return next((row["state"] for row in pbx.json("carriers") if row["switch"] == pbx.name), None)


def becomes(pbx, wanted):
    start = time.monotonic()
    wait_for(f"the trunk is {wanted} on {pbx.name}", lambda: state(pbx) == wanted, 60)
    print(f"{wanted} on {pbx.name} after {time.monotonic() - start:.0f} s")


def stays_on_standby(pbx):
    end = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < end:
        assert state(pbx) == "standby"


def test_the_standby_calls_out_and_leaves_inbound_calls_to_the_primary(site):
    assert state(site.first) == "registered"
    call(site.far, site.mobile, MOBILE, seconds=5)
    with connected(site.mobile, site.near.did, site.near):
        assert not site.second.legs()


def test_the_second_machine_follows_the_emergency_settings(site):
    site.first.fipple("switch set --emergency-numbers 933")
    wait_for("it follows", lambda: "933" in site.second.api("eval ${fipple_emergency_numbers}"))
    call(site.far, site.mobile, "933", seconds=5)


def test_a_dead_node_moves_nothing(site):
    os.kill(site.first.json("up")["node_pid"], signal.SIGKILL)
    site.first.wait_until_attached()
    stays_on_standby(site.second)


def test_the_trunk_moves_when_the_primary_loses_power(site):
    site.first.power_off()
    call(site.far, site.mobile, "911", seconds=5)
    becomes(site.second, "registered")
    call(site.mobile, site.far, site.far.did, seconds=5)


def test_an_emergency_call_waits_for_a_gateway_that_is_starting(site):
    gateway = site.second.api("global_getvar fipple_emergency_gateway")
    site.second.api(f"sofia profile external killgw {gateway}")
    time.sleep(3)
    site.second.api(f"sofia profile external startgw {gateway}")
    call(site.far, site.mobile, "911", seconds=5)


def assert_primary_gets_calls(site):
    time.sleep(HANDBACK_SECONDS)
    site.near.start(site.first.host.ip)
    with connected(site.mobile, site.near.did, site.near):
        talk((site.mobile, site.near), seconds=5)
        assert not site.second.legs()


def test_it_moves_back_during_a_call(site):
    with connected(site.mobile, site.far.did, site.far):
        site.first.power_on()
        becomes(site.second, "standby")
        talk((site.mobile, site.far), seconds=5)
    assert_primary_gets_calls(site)


def test_it_moves_when_only_sip_dies_and_a_stale_file_does_not_keep_it(site):
    # The keeper would start the profile again.
    os.kill(keeper := site.first.json("up")["keeper_pid"], signal.SIGSTOP)
    site.first.api("sofia profile external stop")
    becomes(site.second, "registered")
    site.second.power_off()
    os.kill(keeper, signal.SIGCONT)
    becomes(site.first, "registered")
    site.second.power_on()
    becomes(site.second, "standby")
    assert_primary_gets_calls(site)


def test_a_branch_takes_neither_the_trunk_nor_the_emergency_route(site):
    network = site.router.vlan("vpn", 9, "192.168.20")
    branch = Managed(network.host("branch", 5))
    branch.join(site.first, "--role edge --zone branch", "--name branch")
    becomes(branch, "standby")
    assert "telco" in branch.fipple("carriers")
    assert branch.api("global_getvar fipple_emergency_gateway") == "emergency"
    wait_for("it is told", lambda: "branch is a branch" in site.first.fipple("status", check=False))
    for pbx in (site.first, site.second):
        network.sh(f"ip route add blackhole {pbx.host.ip}")
    stays_on_standby(branch)
    branch.power_off()


def test_emergency_calls_on_the_standby_need_no_node(site):
    site.far.start(site.second.host.ip)
    started = site.second.json("up")
    for name in ("keeper_pid", "node_pid"):
        os.kill(started[name], signal.SIGKILL)
    site.first.power_off()
    call(site.far, site.mobile, "911", seconds=5)
