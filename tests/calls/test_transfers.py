"""Transfers that fail, calls that are missed, and recordings that are paused."""

import time

import pytest

from calls.applications import Applications
from rig.audit import audit, has_conversation, money, recordings
from rig.hearing import talk
from rig.office import Office, display, transfer
from rig.peer import RINGS, Answer
from rig.rest import Failed
from rig.tenant import deny, step
from rig.waiting import wait_for

STREAMS, SWITCHES = True, 2


@pytest.fixture
def office(provider):
    yield lambda **settings: Office(provider, **settings)
    provider.end_calls()


def missed(office, user=None):
    """How many calls the call list and the CDRs have as missed. They must agree."""
    query = "missed=true" + (f"&user={office.users[user]}" if user else "")
    records = office.provider.rest("GET", f"records?account={office.id}&calls_only=true&{query}")
    # CDRs come in the order of their hangups, and the call list in that of their starts.
    records.sort(key=lambda record: -record["created_at_ms"])
    assert [record["call"] for record in records] == [call["id"] for call in office.calls(query)]
    return len(records)


def ring_out(office, leg, number):
    """A phone transfers its party to 108 while that rings, and nobody answers."""
    asks = office.dial(leg.party, number)
    office.rung("108")
    wait_for("it rings", lambda: 180 in asks.progress)
    transfer(leg, asks)


@pytest.mark.parametrize("failure", ["no credit", "wrong number", "unknown", "busy", "rings out"])
def test_failed_transfer_returns(office, failure):
    office = office(cents=0 if failure == "no credit" else 500)
    office.change(f"users/{office.users['101']}", do_not_disturb={"enabled": True})
    desk, customer = office.connect("101", "102")
    if failure == "rings out":
        ring_out(office, desk, office.flow(office.ring("108", 4)))
    else:
        transfer(desk, {"busy": "103", "unknown": "*0"}.get(failure, f"{office.mobile}1"))
    if failure == "busy":
        office.rung("103").answer(Answer(0, 486))
    elif failure == "wrong number":
        office.rung(f"{office.mobile}1").answer(Answer(0, 404))
    again = office.answer(office.rung("101"))
    office.talk(customer, again)
    assert display(again) == ("User 102", "102")
    assert not audit(office)


def test_rest_transfers_in_the_name_of_the_phone(office):
    office = office()
    office.change(f"users/{office.users['101']}", call_restriction=deny("mobile"))
    customer, desk = office.connect("customer", "101")
    channel = office.rest("GET", f"devices/{office.devices['101']}/channels")[0]["other_leg"]
    with pytest.raises(Failed, match=": 403 "):
        office.rest("POST", f"channels/{channel}", {"action": "transfer", "target": office.mobile})
    talk(customer, desk)
    office.rest("POST", f"channels/{channel}", {"action": "transfer", "target": "102"})
    office.talk(customer, office.answer(office.rung("102")))
    assert not audit(office)
    story = office.rest("GET", f"calls/{channel}/story")["moments"]
    assert [one["device"] for one in story if one["kind"] == "transfers"] == [office.devices["101"]]


def test_unanswered_return_reaches_the_transferors_mailbox(office):
    office = office()
    mailbox = office.mailbox(owner_id=office.users["101"])
    desk, mobile = office.connect("101", f"{office.mobile}1")
    transfer(desk, "*0")
    office.rung("101").answer(Answer(0, 486))
    time.sleep(6)
    office.finish()
    messages = wait_for("a message", lambda: office.rest("GET", f"vmboxes/{mailbox}/messages"))
    assert messages[0]["caller_id_number"] == mobile.party


def test_paid_leg_keeps_its_price_after_an_unanswered_transfer(office):
    office = office()
    desk, mobile = office.connect("101", f"{office.mobile}1")
    ring_out(office, desk, office.flow(office.ring("108", 4, office.ring("102"))))
    second = office.answer(office.rung("102"))
    office.talk(mobile, second)
    assert display(second)[1] == mobile.party
    assert not audit(office)


def test_unanswered_transfer_is_missed_by_its_target(office):
    office = office()
    customer, desk = office.connect("customer", "101")
    transfer(desk, "108")
    office.rung("108")
    customer.hang_up()
    office.finish()
    assert [missed(office, user) for user in (None, "101", "108")] == [0, 0, 1]


def test_missed_without_a_ringing_phone(office):
    office = office()
    office.change(f"users/{office.users['101']}", do_not_disturb={"enabled": True})
    office.phones["102"].register(0)
    to_mailbox = step("voicemail", id=office.mailbox())
    for name in ["101", "102"]:
        customer = office.dial(
            "customer", office.flow(office.ring(name, 5, to_mailbox), f"2{name}")
        )
        wait_for("the mailbox answers", customer.is_up)
    office.finish()
    assert [missed(office, user) for user in (None, "101", "102", "103")] == [2, 1, 1, 0]


def test_missed_although_a_mobiles_mailbox_answers(office):
    office = office()
    customer = office.dial("customer", "109")
    office.answer(office.rung(f"{office.mobile}9"))
    time.sleep(2)
    customer.hang_up()
    office.finish()
    assert [missed(office, user) for user in (None, "109")] == [1, 1]


def test_outbound_and_second_phone_are_not_missed(office):
    office = office()
    office.dial("101", f"{office.mobile}1")
    office.rung(f"{office.mobile}1").answer(Answer(0, 486))
    office.phones["108"].script = [RINGS]
    office.connect("customer", office.flow(office.ring("108", 2, office.ring("102"))), "102")
    office.legs.append(office.phones["108"].gets_call())
    office.finish()
    assert [call["outcome"] for call in office.calls()] == ["answered", "failed"]
    assert missed(office) == 0


def test_missed_at_the_second_switch(office):
    office = office(remote=["102"])
    customer = office.dial("customer", "102")
    office.rung("102")
    customer.hang_up()
    office.finish()
    assert [missed(office, user) for user in (None, "102")] == [1, 1]
    assert len(office.rest("GET", f"users/{office.users['102']}/cdrs")) == 1
    assert "*" not in "".join(record["destination_number"] for record in office.own_records())


def test_calls_stay_with_their_user_when_the_phone_changes_hands(office):
    office = office()
    office.connect("101", f"{office.mobile}1")
    office.change(f"devices/{office.devices['101']}", owner_id=office.users["102"])
    office.finish()
    lists = [office.calls(f"user={office.users[name]}") for name in ["101", "102"]]
    assert [[call["legs"][0]["name"] for call in calls] for calls in lists] == [["User 101"], []]
    cdrs = [office.rest("GET", f"users/{office.users[name]}/cdrs") for name in ["101", "102"]]
    assert [len(found) for found in cdrs] == [1, 0]


def test_a_transfer_is_written_with_all_nodes_dead(office):
    office = office()
    customer, desk = office.connect("customer", "101")
    desk.hold(True)
    asks, colleague = office.connect("101", "102")
    office.cluster.kill(*list(office.cluster.nodes))
    transfer(desk, asks)
    office.talk(customer, colleague)
    office.hang_up()
    office.cluster.settle()
    assert not audit(office)


def test_users_have_the_recordings_of_their_own_conversations(office):
    office = office()
    customer, desk = office.connect("customer", "101")
    transfer(desk, "102")
    colleague = office.answer(office.rung("102"))
    office.talk(customer, colleague)
    assert not audit(office)
    for leg in desk, colleague:
        [file] = recordings(office, f"users/{office.users[leg.party]}/recordings")
        assert has_conversation(file, [customer, leg])


@pytest.mark.parametrize("remote", [[], ["101", "102"]], ids=["one switch", "two switches"])
@pytest.mark.parametrize("way", ["REST", "key"])
def test_a_pause_of_the_recording_lasts_through_a_transfer(office, way, remote):
    office = office(remote=remote, metaflows={"numbers": {"2": {"module": "record_call"}}})

    def control(leg, action):
        if way == "key":
            leg.sound.press("*2")
        else:
            channel = office.rest("GET", f"devices/{office.devices[leg.party]}/channels")[0]
            office.rest("POST", f"channels/{channel['uuid']}", {"action": f"{action}_recording"})
        time.sleep(1)

    customer, desk = office.connect("customer", "101")
    control(desk, "pause")
    transfer(desk, "102")
    colleague = office.answer(office.rung("102"))
    talk(customer, colleague)
    # The customer's first tone stands for the card number.
    first = customer.sound.plays
    customer.sound.plays = next(office.tones)
    control(colleague, "resume")
    office.talk(customer, colleague)
    assert not audit(office, [money])
    files = wait_for(
        "two recordings", lambda: len(it := recordings(office)) == 2 and all(it) and it
    )
    assert sum(has_conversation(file, [customer, colleague]) for file in files) == 1
    customer.sound.plays = first
    assert sum(has_conversation(file, [customer, desk]) for file in files) == 1
    assert not any(has_conversation(file, [customer, colleague]) for file in files)


def test_a_voice_agent_hands_off_an_anonymous_caller(office):
    office, applications = office(), Applications()
    office.cluster.run("account", "allow", office.id, applications.address)
    number = office.flow(applications.agent(office.ring("101")))
    caller = office.call("customer", number, headers=["Privacy: id"])
    desk = office.answer(office.rung("101"))
    talk(caller, desk)
    assert display(desk) == ("Anonymous", "anonymous")


def test_names_arrive_whole(office):
    office = office()
    number = office.flow(step("prepend_cid", office.ring("102"), caller_id_name_prefix="24/7: "))
    assert display(office.connect("101", number, "102")[1]) == ("24/7: User 101", "101")
