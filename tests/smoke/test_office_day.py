"""What happens after a feature's first use, and with phones and carriers that differ a little."""

import time

import pytest

from rig.audit import audit, recorded
from rig.dialog import Dialog
from rig.hearing import hang_up, hears, talk
from rig.office import RECORD_ALL, Office, transfer
from rig.peer import Peer
from rig.tenant import step
from rig.waiting import wait_for

NODES = ["a"]


@pytest.fixture(scope="module")
def shared_office(provider):
    """Only 101 is recorded."""
    office = Office(provider, call_recording={})
    office.change(f"users/{office.users['101']}", call_recording=RECORD_ALL)
    return office


@pytest.fixture
def office(shared_office):
    shared_office.begin()
    yield shared_office
    shared_office.hang_up()
    wait_for("the calls end", lambda: not shared_office.rest("GET", "channels"))


def test_a_did_may_have_parameters(office, provider):
    # An account's trunk and the operator's own carrier pass different extensions of the dialplan.
    own = Peer("customer", "wholesale", "127.0.63.2", provider.trunk.switch)
    provider.switch.trust_carrier(own.host)
    for carrier in provider.trunk, own:
        number = f"{office.did}102;npdi;rn=+49301;phone-context=telco.example"
        caller = carrier.call(number, caller=office.customer, plays=next(office.tones))
        talk(caller, called := office.answer(office.rung("102")))
        hang_up(caller, called)


def test_a_phone_with_optional_srtp_gets_plain_rtp(office, monkeypatch):
    plain, key = Dialog.sdp, f"a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:{'k' * 40}\r\n"
    monkeypatch.setattr(Dialog, "sdp", lambda leg: plain(leg) + key * (leg.peer.name == "103"))
    office.connect("103", "102")


def test_the_caller_who_was_parked_first_is_retrieved_first(office):
    def park(who, slot):
        caller, desk = office.connect(who, "102")
        transfer(desk, f"*3{slot}")
        wait_for("it is parked", lambda: office.rest("GET", "parked_calls")["slots"].get(slot))
        return caller

    callers = [park("customer", "2"), park("103", "1")]
    for caller, phone in zip(callers, ["104", "105"], strict=True):
        talk(caller, office.dial(phone, "*5"))


def test_an_agent_gets_no_call_during_wrap_up(office):
    number = office.queue_of("104")
    office.change(f"queues/{office.rest('GET', 'queues')[0]['id']}", agent_wrapup_time=6)
    first, agent = office.connect("customer", number, "104")
    office.dial("103", number)
    hang_up(agent, first)
    assert office.rung("104", 25).began - agent.sound.ended > 5


def test_a_call_that_is_picked_up_is_recorded(office):
    customer, _ = office.dial("customer", "101"), office.rung("101")
    wait_for("it rings", lambda: {180, 183} & set(customer.progress))
    office.talk(customer, office.dial("102", "**101"))
    assert not audit(office, [recorded])


def test_a_resumed_recording_continues_after_a_transfer(office):
    customer, desk = office.dial("customer", "101"), office.answer(office.rung("101"))
    talk(customer, desk)
    [channel] = office.rest("GET", f"devices/{office.devices['101']}/channels")
    for action in "pause_recording", "resume_recording":
        office.rest("POST", f"channels/{channel['uuid']}", {"action": action})
    transfer(desk, "102")
    office.talk(customer, office.answer(office.rung("102")))
    assert not audit(office, [recorded])


def test_mwi_goes_off_when_the_last_message_is_saved(office):
    box, phone = office.mailbox(owner_id=office.users["102"]), office.phones["102"]
    customer = office.dial("customer", office.flow(step("voicemail", id=box)))
    hears(customer, "beep", 0.2)
    time.sleep(4)
    customer.hang_up()
    wait_for("MWI is on", lambda: phone.lines_with("Messages-Waiting: yes"))
    phone.messages.clear()
    [message] = office.rest("GET", path := f"vmboxes/{box}/messages")
    office.rest("POST", f"{path}/{message['media_id']}", {"folder": "saved"})
    wait_for("MWI is off", lambda: phone.lines_with("Messages-Waiting: no"))
