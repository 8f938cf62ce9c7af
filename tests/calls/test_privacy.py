"""A withheld number reaches no phone, and a trunk only as the asserted identity."""

import time

import pytest

from rig.hearing import hears, talk
from rig.peer import RINGS, Answer
from rig.tenant import CUSTOMER, MOBILE, step
from rig.waiting import wait_for

SWITCHES = 2

URI = f"<sip:{CUSTOMER}@carrier.example>"
ASSERTED = [f"P-Asserted-Identity: {URI}", f"P-Charge-Info: {URI}"]
WITHHELD = {"caller": "anonymous", "headers": [*ASSERTED, "Privacy: id"]}
WAYS = [
    WITHHELD,
    {"headers": ["Privacy: id"]},
    {"caller": "anonymous", "headers": ASSERTED},
    {"headers": [f"Remote-Party-ID: {URI};party=calling;privacy=full"]},
]


def leaks(office):
    return [line for phone in office.phones.values() for line in phone.lines_with(CUSTOMER[3:])]


def check_anonymous(trunk, number):
    invite = trunk.gets_call().request
    assert "sip:anonymous@" in invite.header("From")
    assert invite.all("Privacy") == ["id"]
    assert "sip:+49" in invite.header("P-Asserted-Identity")
    shown = {line.partition(":")[0] for line in invite.lines if number[3:] in line}
    assert shown <= {"P-Asserted-Identity"}


def test_phone_and_cdr(tenant):
    office = tenant()
    for way in WAYS:
        customer, phone = office.connect("customer", "101", **way)
        assert phone.request.header("From").startswith('"Anonymous" <sip:anonymous@')
        customer.hang_up()
    assert not leaks(office)
    wait_for("the CDRs are stored", lambda: len(office.records()) == 2 * len(WAYS))
    inbound = [one for one in office.records() if one["direction"] == "inbound"]
    assert {one["caller_id_number"] for one in inbound} == {CUSTOMER}
    office.connect("customer", "101", headers=[*ASSERTED, "Privacy: none"])
    assert leaks(office)


def test_forwarding(tenant, provider):
    office = tenant()
    for way in WAYS:
        office.call("customer", "109", **way)
        check_anonymous(provider.trunk, CUSTOMER)


def test_phone_calls_out(tenant, provider):
    office = tenant()
    office.phones["102"].headers = ["Privacy: id"]
    for who, number in [("101", f"*670{MOBILE[3:]}"), ("101", "*67109"), ("102", MOBILE)]:
        office.call(who, number)
        check_anonymous(provider.trunk, office.did)


def test_queue(tenant):
    office = tenant()
    number, agent = office.queue("102"), office.phones["102"]
    for who, dialed in [("101", f"*67{number}"), ("customer", number)]:
        caller = office.call(who, dialed, **WITHHELD)
        talk(caller, agent.gets_call(30))
        caller.hang_up()
    assert not leaks(office) + agent.lines_with('sip:101@|101"')


def test_pickup(tenant):
    office = tenant()
    office.phones["101"].script = [RINGS]
    customer = office.call("customer", "101", **WITHHELD)
    office.phones["101"].gets_call()
    time.sleep(1)
    talk(customer, office.call("102", "**101"))
    assert not leaks(office)


def test_park_recall(tenant):
    office = tenant()
    number = office.flow(step("park", action="park", default_ringback_timeout=3000))
    customer, phone = office.connect("customer", "101", **WITHHELD)
    phone.transfer(number)
    talk(customer, office.phones["101"].gets_call(30))
    assert not leaks(office)


@pytest.mark.parametrize("remote", [(), ("102",)], ids=["one switch", "two switches"])
def test_transfers(tenant, remote):
    office = tenant(remote=remote)
    customer, first = office.connect("customer", "101", **WITHHELD)
    consultation, second = office.connect("101", "103")
    first.connect(consultation)
    talk(customer, second)
    second.transfer("102")
    third = office.phones["102"].gets_call()
    talk(customer, third)
    third.transfer("101")
    fourth = office.phones["101"].gets_call()
    talk(customer, fourth)
    assert not leaks(office)


def test_transfer_while_ringing_and_then_outside(tenant, provider):
    office = tenant()
    office.phones["102"].script = [RINGS]
    customer, first = office.connect("customer", "101", **WITHHELD)
    consultation, second = office.call("101", "102"), office.phones["102"].gets_call()
    wait_for("it rings", lambda: {180, 183} & set(consultation.progress))
    first.connect(consultation)
    time.sleep(1)
    second.answer(Answer(0, 200))
    talk(customer, second)
    second.transfer(MOBILE)
    check_anonymous(provider.trunk, CUSTOMER)
    assert not leaks(office)


def test_star_67_hides_only_the_caller(tenant):
    office = tenant()
    for transferor, shown in [(1, "anonymous"), (0, "102")]:
        legs = office.call("101", "*67102"), office.phones["102"].gets_call()
        talk(*legs)
        legs[transferor].transfer("103")
        assert f"<sip:{shown}@" in office.phones["103"].gets_call().request.header("From")


def test_voicemail(tenant):
    office = tenant()
    box = office.add("vmboxes", mailbox="400", skip_greeting=True, skip_instructions=True)
    customer = office.call("customer", office.flow(step("voicemail", id=box)), **WITHHELD)
    hears(customer, "beep", 0.2)
    time.sleep(4)
    customer.hang_up()
    [message] = wait_for("a message", lambda: office.rest("GET", f"vmboxes/{box}/messages"))
    assert message["caller_id_number"] == "anonymous"
    assert CUSTOMER[3:] not in str(message)
