"""Forwarding, IVRs, parking, conferences, queues, voicemail and transfers."""

import time

import pytest

from rig.audit import audit
from rig.hearing import accept, hang_up, hears, talk
from rig.media import OTHER
from rig.office import Office, display, transfer
from rig.peer import RINGS, Answer, forwards
from rig.tenant import CUSTOMER, MOBILE, step
from rig.waiting import wait_for

NODES = ["a"]


def test_calls_are_forwarded(tenant, provider):
    office = tenant()
    customer, mobile = office.call("customer", "109"), provider.trunk.gets_call()
    assert mobile.number == MOBILE and office.did in mobile.request.header("Diversion")
    accept(mobile)
    talk(customer, mobile)
    office.phones["101"].script = forwards("102")
    talk(office.call("103", "101"), office.phones["102"].gets_call())


def test_an_ivr_leads_to_a_ring_group(tenant):
    office = tenant()
    members = [{"id": office.users[name], "endpoint_type": "user"} for name in ("101", "102")]
    menu = office.add("menus", timeout=20_000, media={"greeting": office.add_music()})
    options = {"1": step("hangup"), "2": step("ring_group", endpoints=members)}
    office.phones["101"].script = [RINGS]
    customer = office.call("customer", office.flow(step("menu", id=menu) | {"children": options}))
    hears(customer, "music", 0.5)
    customer.sound.press("2")
    talk(customer, office.phones["102"].gets_call())
    assert office.phones["101"].gets_call().has_ended and not office.phones["103"].received


@pytest.mark.needs("espeak-ng")
def test_a_text_is_spoken_without_setup_and_a_digit_answers_it(tenant):
    office = tenant()
    question = "Your order has shipped, and it will arrive on Tuesday. " * 3 + "Press 2 for help."
    answer = step("collect_dtmf", step("user", id=office.users["102"]), max_digits=1)
    customer = office.call("customer", office.flow(step("tts", answer, text=question)))
    hears(customer, OTHER, 2)
    customer.sound.press("2")
    talk(customer, office.phones["102"].gets_call(4))


def test_a_call_is_picked_up_parked_and_retrieved(tenant):
    office = tenant()
    office.phones["101"].script = [RINGS]
    customer, ringing = office.call("customer", "101"), office.phones["101"].gets_call()
    wait_for("it rings", lambda: {180, 183} & set(customer.progress))
    talk(customer, picked := office.call("102", "**101"))
    assert ringing.has_ended
    transfer(picked, "*35")
    wait_for("it is parked", lambda: office.rest("GET", "parked_calls")["slots"].get("5"))
    talk(customer, office.call("103", "*35"))


def test_two_callers_meet_in_a_conference(tenant):
    office = tenant()
    room = office.add("conferences", member={"join_muted": False})
    number = office.flow(step("conference", id=room))
    talk(office.call("101", number), office.call("customer", number), within=20)


def test_a_queue_serves_its_callers_in_order(tenant):
    office = tenant()
    office.add_music()
    number, agent = office.queue("102"), office.phones["102"]
    callers = [office.call("customer", number)]
    talk(callers[0], leg := agent.gets_call(20))
    assert display(leg)[1] == CUSTOMER
    for name in ("101", "103"):
        callers.append(office.call(name, number))
        hears(callers[-1], "music")
    assert not agent.received, "the agent is rung during a call"
    hang_up(leg, callers[0])
    talk(callers[1], leg := agent.gets_call(20))
    callers[2].hang_up()
    hang_up(callers[1], leg)

    def counts():
        total = office.rest("GET", "queues/report")["total"]
        return total["offered"], total["answered"], total["abandoned"]

    wait_for("the report has all calls", lambda: counts() == (3, 2, 1))


def test_a_missed_caller_leaves_a_voicemail_which_its_owner_plays(tenant):
    office = tenant()
    user, phone = office.users["101"], office.phones["101"]
    brief = dict.fromkeys(["skip_greeting", "skip_instructions"], True)
    box = office.add("vmboxes", mailbox="101", owner_id=user, **brief)
    number = office.flow(step("user", step("voicemail", id=box), id=user, timeout=2))
    phone.script = [RINGS]
    customer, ringing = office.call("customer", number), phone.gets_call()
    hears(customer, "beep", 0.2)
    assert ringing.has_ended
    time.sleep(4)
    customer.hang_up()
    path = f"vmboxes/{box}/messages"
    [message] = wait_for("a message", lambda: [m for m in office.rest("GET", path) if m["length"]])
    assert (message["caller_id_number"], message["folder"]) == (CUSTOMER, "new")
    wait_for("MWI is on", lambda: phone.lines_with("Messages-Waiting: yes"))
    wait_for("the call is missed", lambda: office.rest("GET", "calls?missed=true"))
    owner = office.call("101", "*97")
    wait_for("the mailbox answers", owner.is_up)
    time.sleep(2)
    owner.sound.press("1")
    hears(owner, "customer", 2, within=30)


@pytest.fixture
def office(provider):
    """It is prepaid, and records all calls."""
    yield Office(provider)
    provider.end_calls()


def test_transfers_keep_audio_caller_id_money_and_recordings_right(office):
    customer, first = office.connect("customer", "101")
    first.hold(True)
    asks, second = office.connect("101", "102")
    transfer(first, asks)
    office.talk(customer, second)
    assert display(second)[1] == office.customer
    transfer(second, "103")
    office.rung("103").answer(Answer(0, 486))
    office.talk(customer, again := office.answer(office.rung("102")))
    transfer(again, f"{office.mobile}1")
    office.talk(customer, mobile := office.answer(office.rung(f"{office.mobile}1")))
    hang_up(customer, mobile)
    assert not audit(office)
