"""The trunk of test_trunk_tls.py with a wildcard certificate. The name check stays on."""

# ruff: noqa: F401, F811

import pytest

from network.lab.calls import call
from network.lab.pbx import Managed
from network.test_trunk_tls import (
    ZONE,
    add,
    desk,
    edge,
    mobile,
    office,
    pytestmark,
    registered,
    site,
    steps,
    telco,
    test_either_side_can_hang_up,
    test_the_trunk_test_passes_each_step,
)
from rig.waiting import wait_for


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def subject():
    return "*.telco.test"


def test_calls_go_both_ways(desk, mobile):
    call(desk, mobile, "911", seconds=5)
    call(mobile, desk, desk.did, seconds=5)


def test_a_wildcard_covers_one_label(internet, office):
    internet.publish(f"{ZONE}\na.b.telco.test 60 IN A 203.0.113.51")
    add(office.pbx, "deep", "a.b.telco.test:5072", "--order 90")
    assert steps(office.pbx, "deep")["registration"][0] == "failed"


def test_a_pinned_trunk_with_a_port_works_too(office, desk, mobile):
    pbx = office.pbx
    for name in "deep", "telco":
        pbx.fipple(f"carrier remove Office {name}")
    # The lab's internet has no public addresses.
    pbx.fipple("account allow Office 203.0.113.51:5072")
    gateway = {"server": "voice.telco.test", "outbound_proxy": "other.telco.test:5072"}
    gateway |= {"transport": "tls", "srtp": True, "username": "trunk", "password": "secret"}
    office.rest("PUT", "resources", {"name": "own", "gateways": [gateway]})
    wait_for("it registers", lambda: registered(pbx, "own"), 60)
    call(desk, mobile, "13125550177", seconds=5)
