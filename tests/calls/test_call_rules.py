"""Calls follow a person's rules."""

import time

import pytest

from rig.hearing import accept, hears
from rig.media import STUDIO
from rig.office import Office, transfer
from rig.peer import Answer
from rig.tenant import step
from rig.waiting import wait_for


@pytest.fixture
def office(provider):
    office = Office(provider, call_recording={})
    yield office
    office.hang_up()
    provider.end_calls()


def to(number, **settings):
    return {"enabled": True, "number": number} | settings


def set_rules(office, name, **fields):
    office.change(f"users/{office.users[name]}?strict=true", **fields)


def dial_code(office, name, code):
    """Returns the user's forward afterward."""
    call = office.dial(name, code)
    wait_for("the call ends", lambda: call.has_ended, 20)
    office.wait_until_applied()
    return office.rest("GET", f"users/{office.users[name]}").get("call_forward")


@pytest.mark.parametrize("move", ["blind", "attended", "early"])
def test_the_secretary_puts_a_client_through(office, move):
    set_rules(office, "101", call_forward=to("102", exceptions=["102"]))
    client, secretary = office.connect("customer", "101", "102")
    assert not office.phones["101"].received
    secretary.hold(True)
    time.sleep(0.5)
    if move == "blind":
        transfer(secretary, "101")
        boss = office.answer(office.rung("101"))
    elif move == "attended":
        asks, boss = office.connect("102", "101")
        transfer(secretary, asks)
    else:
        asks, boss = office.dial("102", "101"), office.rung("101")
        wait_for("she hears ringing", lambda: max(asks.progress, default=0) >= 180)
        transfer(secretary, asks)
        time.sleep(1)
        office.answer(boss)
    office.talk(client, boss)


def test_a_star_code_switches_the_secretary_off_and_on(office):
    rule = to("102", exceptions=["102"])
    set_rules(office, "101", call_forward=rule)
    for is_on, answers in (False, "101"), (True, "102"):
        assert dial_code(office, "101", "*75") == rule | {"enabled": is_on}
        office.connect("103", "101", answers)
        office.hang_up()
    for number in "112", "09001234567", "101", "456":
        assert dial_code(office, "101", f"*72{number}") == rule
    assert dial_code(office, "101", "*72103") == rule | {"number": "103"}


@pytest.mark.parametrize("reaction", ["accepts", "hangs up", "is a mailbox"])
def test_the_mobile_follows_the_desk(office, provider, reaction):
    greeting, number = office.add("media"), f"{office.mobile}1"
    office.rest("POST", f"media/{greeting}/raw", STUDIO.file("announcement", 5), "audio/wav")
    box = office.add("vmboxes", mailbox="101", media={"unavailable": greeting})
    set_rules(office, "101", call_forward={"no_answer": to(number, after_seconds=2)})
    client = office.dial("customer", office.flow(office.ring("101", 60, step("voicemail", id=box))))
    desk, mobile = office.rung("101"), office.answer(office.rung(number))
    wait_for("the desk stops ringing", lambda: desk.has_ended)
    if reaction == "accepts":
        accept(mobile)
        office.talk(client, mobile)
        return
    if reaction == "hangs up":
        time.sleep(2)
        mobile.hang_up()
    hears(client, "announcement", within=30)
    assert mobile.has_ended and not client.sound.seconds(mobile.sound.plays, 0)
    assert not provider.trunk.received and not provider.backup.received


def test_a_mobile_that_rings_too_and_hangs_up_is_not_called_again(office, provider):
    number = f"{office.mobile}1"
    set_rules(office, "101", call_forward=to(number, substitute=False))
    client = office.dial("customer", "101")
    desk, mobile = office.rung("101"), office.answer(office.rung(number))
    time.sleep(2)
    mobile.hang_up()
    time.sleep(2)
    assert not provider.trunk.received and not provider.backup.received
    office.talk(client, office.answer(desk))


def test_a_second_phone_that_is_off_hides_no_cause(office):
    for name in "0", "z":
        login = {"username": f"off{name}", "password": office.password}
        office.add("devices", owner_id=office.users["101"], sip=login)
    rules = {"busy": to("102"), "no_answer": to("103", after_seconds=2)}
    set_rules(office, "101", call_forward=rules, call_failover=to("104"))
    in_turn = office.flow(step("user", id=office.users["101"], strategy="single"))
    for number in "101", in_turn:
        for status, answers in (486, "102"), (603, "102"), (180, "103"), (503, "104"):
            client = office.dial("customer", number)
            office.rung("101").answer(Answer(0, status))
            office.talk(client, office.answer(office.rung(answers)))
            office.hang_up()


def test_a_call_that_is_picked_up_is_not_forwarded(office):
    set_rules(office, "101", call_forward={"no_answer": to("103")})
    client = office.dial("customer", "101")
    office.rung("101")
    time.sleep(0.6)
    office.talk(client, office.dial("102", "**101"))
    assert not office.phones["103"].received


def test_somebody_without_a_phone_takes_calls_on_their_mobile(office):
    office.rest("DELETE", f"devices/{office.devices['109']}")
    set_rules(office, "102", call_forward=to("109"))
    for number in "109", "102", office.group():
        client, mobile = office.dial("customer", number), office.rung(f"{office.mobile}9")
        accept(office.answer(mobile))
        office.talk(client, mobile)
        office.hang_up()
    wait_for("their list has all", lambda: len(office.calls(f"user={office.users['109']}")) == 3)
