"""An office reboots its machine with `fipple drain --machine`: alone, and as one of two."""

import subprocess

import pytest

from network.lab import freeswitch, manual, own_switch
from network.lab.calls import call, connected, talk
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed, Stock
from network.lab.ties import wait_for_line
from rig.waiting import wait_for

DRAIN, UNDO = (
    line.split("&&")[0].split("#")[0].strip()
    for line in manual.commands("operator/cluster.md", "## Drain or restart")
)


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def office(internet):
    router = Router(internet, "router", 30, "192.168.10")
    office = Office(Managed(router.host("first", 5)))
    office.router, office.mobile = router, office.connect_carrier(internet)
    office.desk = office.phone(router, office.pbx.host.ip)
    return office


def trunk_on(pbx):
    return next((row["state"] for row in pbx.json("carriers") if row["switch"] == pbx.name), None)


def is_drained(pbx, switch=None):
    return {one["name"]: one["is_drained"] for one in pbx.json("switches")}[switch or pbx.name]


def emergency_call_holds_up_the_drain(office):
    """It is dialed on a machine that is drained already."""
    pbx, alerts = office.pbx, len(office.rest("GET", "emergency_calls"))
    assert f"idle, with its node and switch {pbx.name}" in pbx.sh(DRAIN)
    with connected(office.desk, "911", office.mobile):
        waiting = pbx.host.start("drain", DRAIN, root=False)
        said = pbx.sh(f"{DRAIN} --timeout 1 || echo status $?")
        assert " 911 " in said and said.endswith("status 6"), said
        talk((office.desk, office.mobile), seconds=5)
        wait_for("it alerts", lambda: len(office.rest("GET", "emergency_calls")) > alerts)
        with pytest.raises(subprocess.TimeoutExpired):
            waiting.wait(1)
    assert waiting.wait(20) == 0


def test_a_lone_machine_keeps_taking_calls(office):
    emergency_call_holds_up_the_drain(office)
    newcomer = office.phone(office.router, office.pbx.host.ip)
    call(office.mobile, newcomer, newcomer.did, seconds=5)
    office.pbx.sh(UNDO)
    assert not is_drained(office.pbx)


def test_the_only_node_of_a_switch_elsewhere_waits_for_its_calls(office):
    pbx, own = office.pbx, Stock(office.router.host("own", 8))
    own_switch.prepare(own, office.router)
    own_switch.install(own, [pbx])
    freeswitch.start(own.host)
    add = f"switch add fs1 {own.host.ip} --password {own_switch.PASSWORD}"
    wait_for("it is added", lambda: "Added" in pbx.fipple(add, check=False), 60)
    wait_for("a node attaches", lambda: "is ready" in pbx.fipple("api fs1 status", check=False))
    leg = pbx.fipple("api fs1 'originate null/waiting &park()'").split()[1]
    said = pbx.sh(f"{DRAIN} --timeout 1 || echo status $?")
    assert "no other node controls switch fs1" in said and leg in said, said
    assert said.endswith("status 6") and not is_drained(pbx, "fs1")
    pbx.fipple("api fs1 hupall")
    assert "is idle" in pbx.sh(f"{DRAIN} --switch fs1") and is_drained(pbx, "fs1")
    pbx.sh(f"{UNDO} --switch fs1")
    assert not is_drained(pbx, "fs1")
    wait_for("it is removed", lambda: "Removed" in pbx.fipple("switch remove fs1", check=False))
    own.power_off()


def test_one_of_two_hands_its_trunk_over_and_gets_it_back(office):
    first = office.pbx
    second = Managed(office.router.host("second", 6)).join(first, flags="--name second")
    wait_for_line(first, second)
    far = office.phone(office.router, second.host.ip)
    assert "runs on another machine" in first.sh(f"{DRAIN} --switch second", check=False)
    emergency_call_holds_up_the_drain(office)
    assert not is_drained(second)
    wait_for("the trunk moves", lambda: trunk_on(second) == "registered", 60)
    call(office.desk, office.mobile, "911", seconds=5)

    with connected(far, "+13125550177", office.mobile):
        first.sh(f"{DRAIN} --timeout 20")
        first.power_off()
        talk((far, office.mobile), seconds=5)
    first.power_on()
    assert is_drained(first)
    first.sh(UNDO)
    wait_for("the trunk returns", lambda: trunk_on(first) == "registered", 60)


def test_an_edge_says_who_can_drain_its_switch(office):
    edge = Managed(office.router.host("edge", 7))
    edge.join(office.pbx, "--role edge --zone shop", "--name shop")
    said = edge.sh(DRAIN)
    assert "fipple switch drain shop" in said and "is idle" in said, said
    assert "back in service" in edge.sh(UNDO)


def test_the_remedy_for_a_damaged_file_of_the_switch_helps(office):
    pbx = office.pbx
    file = pbx.data / "switch/machine.json"
    file.write_text("")
    said = pbx.fipple("up", check=False)
    assert str(file) in said and "Move the file away, and run `fipple down`" in said, said
    file.unlink()
    pbx.fipple("down")
    pbx.power_on()
    wait_for("the trunk registers", lambda: trunk_on(pbx) == "registered", 60)
    call(office.phone(office.router, pbx.host.ip), office.mobile, "911", seconds=5)
