"""What `fipple status` predicts for a machine is what happens when it loses power."""

import os
import signal

import pytest

from network.lab import notices
from network.lab.calls import call, talk
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from network.lab.what_if import predicts
from rig.waiting import wait_for


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def router(internet):
    return Router(internet, "router", 30, "192.168.10")


@pytest.fixture(scope="module")
def office(router):
    return Office(Managed(router.host("first", 5)))


@pytest.fixture(scope="module")
def mobile(office, internet):
    return office.connect_carrier(internet)


@pytest.fixture(scope="module")
def desks(office, router):
    return [office.phone(router, office.pbx.host.ip) for _ in range(2)]


@pytest.fixture(scope="module")
def second(office, router, mobile, desks):
    return Managed(router.host("second", 6)).join(office.pbx, flags="--name second")


def test_one_machine_has_no_failover(office, mobile, desks):
    office.pbx.sh("""printf 'Destination,Prefix,Rate USD\\nUS,1,1.00\\n' > rates.csv
        fipple rates import rates.csv --deck retail --for Office --steps 60/60 --yes
        fipple credit enable Office; fipple credit pay Office 20 --id first""")
    topics = ["node", "calls", "phones", "trunks", "emergency", "credit", "data"]
    predicts(office.pbx, office.pbx.name, **dict.fromkeys(topics, "fails"))
    call(*desks, seconds=5)
    wait_for("the call has a CDR", lambda: office.rest("GET", "cdrs"))


def test_phones_from_before_the_join_are_unknown_until_confirmed(office, second):
    for asked in (office.pbx, second):
        predicts(asked, office.pbx.name, phones="unknown", trunks="ok", emergency="ok", data="ok")
    second.fipple("account switches Office --phones-updated")
    predicts(second, office.pbx.name, node="ok", calls="limited", phones="ok", credit="limited")


def test_a_backup_behind_a_firewall_is_not_green(office, second):
    second.host.sh("""nft 'table inet wall {
        chain input { type filter hook input priority 0; iif eth0 udp dport 5060 drop; }
    }'""")
    predicts(second, office.pbx.name, phones="unknown", emergency="unknown")
    second.host.sh("nft delete table inet wall")
    predicts(second, office.pbx.name, phones="ok", emergency="ok")


def test_phones_are_unknown_again_when_their_backup_moves(office, second):
    for address in ("backup.test", "default"):
        second.fipple(f"switch set --phone-address {address}")
        predicts(office.pbx, office.pbx.name, phones="unknown")
        office.pbx.fipple("account switches Office --phones-updated")
        predicts(office.pbx, office.pbx.name, phones="ok")


def test_without_its_keeper_a_switch_has_no_standby(office, second):
    os.kill(second.json("up")["keeper_pid"], signal.SIGKILL)
    predicts(office.pbx, second.name, node="fails")
    assert second.name in notices.raised(office.pbx, "switch_standby")["title"]
    assert office.pbx.json("status")["ready"]
    second.fipple("up")
    predicts(office.pbx, second.name, node="ok")


def test_a_power_cut_does_what_was_predicted(office, second, mobile, desks):
    first, gateway = office.pbx, second.api("global_getvar fipple_emergency_gateway")
    # The carrier refuses both logins.
    add = "FIPPLE_CARRIER_PASSWORD=wrong fipple carrier add Office --server sip.telco.test"
    for name, pbx in (("pinned", first), ("broken", second)):
        second.sh(f"{add} {name} --username {name} --switch {pbx.name}")
    wait_for("the switch has the gateway", lambda: "sip:broken@" in second.api("sofia status"))
    second.set_emergency_gateway("broken")
    predicts(second, first.name, calls="limited", phones="ok", emergency="fails", data="ok")
    answers = second.json(f"status --machine {first.name}")["answers"]
    trunks = {one["affected"]: one["verdict"] for one in answers if one["topic"] == "trunks"}
    assert trunks == {"telco (Office)": "ok", "pinned (Office)": "fails"}
    cdrs = {one["id"] for one in office.rest("GET", "cdrs")}
    desks[0].do("dial", desks[1].extension)
    wait_for("the desks talk", desks[0].is_talking)
    talk(desks, seconds=5)

    first.power_off()
    with pytest.raises(AssertionError):
        talk(desks, seconds=5)
    assert cdrs <= {one["id"] for one in second.rest("GET", f"accounts/{office.id}/cdrs")}
    for desk in desks:
        desk.process.kill()
        desk.start(second.host.ip)
    call(*desks, seconds=5)
    state = f"sofia status gateway {gateway}"
    wait_for("the trunk moves", lambda: "\tREGED" in second.api(state), 120)
    call(mobile, desks[0], desks[0].did, seconds=5)
    with pytest.raises(AssertionError):
        call(desks[0], mobile, "911", seconds=5)

    second.set_emergency_gateway("telco")
    call(desks[0], mobile, "911", seconds=5)


def test_the_dead_machine_stays_listed_after_a_restart(office, second):
    second.power_off()
    second.power_on()
    states = {one["name"]: one["state"] for one in second.json("switches")}
    assert states == {office.pbx.name: "machine_down", second.name: "attached"}
    assert "is down or cut off" in notices.raised(second, "switch_down")["title"]
    assert not notices.find(second, "node_down")
    predicts(second, second.name, phones="fails", emergency="fails", data="fails")


def test_a_removed_machine_disappears(office, second):
    second.fipple(f"members remove {office.pbx.name}")
    wait_for("its switch is gone", lambda: len(second.json("switches")) == 1)
    assert [one["name"] for one in second.json("status")["machines"]] == [second.name]
    notices.cleared(second, "switch_down")
