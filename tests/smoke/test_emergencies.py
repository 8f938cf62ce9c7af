"""Emergency calls, and calls whose nodes are killed."""

from pathlib import Path

import pytest

from rig.hearing import hears, talk
from rig.media import SOUNDS
from rig.peer import SILENT, Answer, answers
from rig.tenant import MOBILE, deny, step
from rig.waiting import eventually, wait_for

NODES = ["a", "b"]


def switch_has(provider, pattern, text):
    """Waits for a file from which the switch works without a node."""
    storage = Path(provider.switch.ask("global_getvar storage_dir"))
    eventually(pattern, lambda: any(text in file.read_text() for file in storage.glob(pattern)))


@pytest.fixture(scope="module")
def routes(provider):
    """Both trunks take emergency calls, and want a header."""
    path = f"accounts/{provider.id}/resources"
    for trunk in provider.rest("GET", path):
        [gateway] = provider.rest("GET", own := f"{path}/{trunk['id']}")["gateways"]
        gateway["custom_sip_headers"] = {"X-Trunk": trunk["name"]}
        provider.rest("PATCH", own, {"emergency": True, "gateways": [gateway]})
        switch_has(provider, f"*trunk.*{trunk['id']}*", "X-Trunk")


@pytest.fixture
def office(tenant, provider, routes):
    """It has no credit and may call nowhere. Its callback number belongs to 103."""
    office = tenant(cents=0, call_restriction=deny("emergency", "national", "mobile"))
    office.change("", caller_id={"emergency": {"number": f"{office.did}103"}})
    switch_has(provider, f"*routes.{office.id}*", f"{office.did}103")
    return office


def reaches(office, caller, trunk, number):
    """The PSAP gets the callback number, talks to the caller, and ends the call."""
    psap = trunk.gets_call(15)
    assert (psap.number, psap.request.header("X-Trunk")) == (number, trunk.user)
    assert f"<sip:{office.did}103@" in psap.request.header("From")
    talk(caller, psap)
    psap.hang_up()
    wait_for("the call ends", lambda: caller.has_ended, 8)
    assert not trunk.received + office.provider.backup.received, "it was dialed again"


def test_911_connects_alerts_and_is_called_back(office, provider):
    office.phones["101"].headers = ["Privacy: id"]
    reaches(office, office.call("101", "911"), provider.trunk, "911")
    [alert] = wait_for("there is an alert", lambda: office.rest("GET", "emergency_calls"))
    assert (alert["number"], alert["caller_number"], alert["is_test"]) == ("911", "101", False)
    wait_for("each leg has a CDR", lambda: len(office.records()) == 2)
    talk(office.call("customer", "103"), office.phones["101"].gets_call())


def test_other_ways_to_dial_for_help(office, provider):
    for dialed, number in [("110", "110"), ("9911", "911"), ("0110", "110"), ("*67112", "112")]:
        reaches(office, office.call("101", dialed), provider.trunk, number)
    customer, desk = office.connect("customer", "102")
    desk.transfer("112")
    reaches(office, customer, provider.trunk, "112")


def test_trunks_are_tried_until_one_takes_the_emergency_call(office, provider):
    provider.trunk.script = SILENT
    provider.backup.script = [Answer(0, 183, sound="announcement"), Answer(0.5, 503)]
    caller = office.call("101", "112")
    provider.trunk.gets_call()
    provider.trunk.script = answers()
    provider.backup.gets_call(15)
    reaches(office, caller, provider.trunk, "112")
    hears(caller, "ringing", within=0)


def test_calls_continue_when_their_node_is_killed(tenant, provider):
    office, cluster = tenant(cents=500), provider.cluster
    greeting = f"tone_stream://%(60000,0,{SOUNDS['announcement'][0]})"
    menu = step("menu", id=office.add("menus", timeout=20_000, media={"greeting": greeting}))
    number = office.flow(menu | {"children": {"1": step("user", id=office.users["102"])}})
    desk, mobile = office.connect("101", MOBILE)
    caller = office.call("103", number)
    hears(caller, "announcement")
    owner, attached = cluster.owner(number), cluster.attached()
    cluster.kill(owner)
    caller.sound.press("1")
    talk(caller, called := office.phones["102"].gets_call(20))
    cluster.settle()
    if attached != owner:
        cluster.kill(attached)
    talk(desk, mobile)
    called.transfer("101")
    talk(caller, office.phones["101"].gets_call(20))
    assert not office.phones["102"].received + provider.trunk.received, "a step has run twice"
    cluster.settle()
    provider.end_calls()
    office.check_money(mobile)
    wait_for("each leg has one CDR", lambda: len(office.records()) == 5)


def test_without_any_node_911_connects_and_other_callers_reach_the_fallback(office, provider):
    sides = office.connect("customer", "102")
    switch_has(provider, f"fipple_phones.{office.id}.xml", office.devices["103"])
    provider.cluster.stop()
    try:
        provider.switch.ask("xml_flush_cache")
        stranded = [office.call(who, "101") for who in ("103", "customer")]
        reaches(office, office.phones["101"].register().call("911"), provider.trunk, "911")
        provider.trunk.script = [Answer(0, 503)]
        reaches(office, office.call("101", "110"), provider.backup, "110")
        for caller in stranded:
            hears(caller, "busy", 0.3, within=20)
        talk(*sides)
    finally:
        provider.cluster.settle()
    wait_for("the alerts follow", lambda: len(office.rest("GET", "emergency_calls")) == 2)
