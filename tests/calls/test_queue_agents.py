"""Who a queue rings, in which order, and what agents and callers are told."""

# ruff: noqa: F811

import time
from urllib.parse import quote

import pytest

from calls.test_queues import SETTLES_S, center  # noqa: F401
from rig.hearing import hears
from rig.media import STUDIO
from rig.ports import address
from rig.rest import Failed
from rig.tenant import step
from rig.waiting import wait_for
from rig.webhooks import Receiver

SWITCHES = 2


def state(office, name):
    return office.rest("GET", f"agents/{office.users[name]}/status")


def dial_code(office, name, code):
    call = office.dial(name, code)
    wait_for("the prompt is over", lambda: call.has_ended)
    office.wait_until_applied()


def test_a_login_follows_the_person_and_not_the_phone(center):
    office = center(["101"])
    office.change(f"devices/{office.devices['103']}", owner_id=office.users["101"])
    office.change(f"devices/{office.devices['102']}", owner_id=office.users["101"])
    office.change(f"devices/{office.devices['101']}", owner_id=office.users["105"])
    caller = office.dial("customer", "300")
    wait_for("the new phones ring", lambda: office.ringing() == ["102", "103"])
    office.talk(caller, office.answer(office.rung("103")))
    office.hang_up()
    dial_code(office, "102", "*21")
    office.dial("customer", "300")
    time.sleep(SETTLES_S)
    assert not office.ringing() and state(office, "101")["status"] == "logged_out"


def test_a_pause_has_a_reason(center):
    office = center(["101"], pause_reasons=["Lunch", "Training"])
    office.add("callflows", patterns=[r"^\*29(\d+)$"], flow=step("acdc_agent", action="pause"))
    path = f"agents/{office.users['101']}/status"
    with pytest.raises(Failed, match="pause reasons"):
        office.rest("POST", path, {"status": "pause", "reason": "Golf"})
    office.wait_until_applied()
    dial_code(office, "101", "*293")
    assert state(office, "101")["status"] == "ready"
    dial_code(office, "101", "*292")
    assert state(office, "101")["reason"] == "Training"
    office.rest("POST", path, {"status": "pause", "reason": "Lunch"})
    assert state(office, "101")["reason"] == "Lunch"
    office.status("101", "pause")
    assert "reason" not in state(office, "101")


def test_callers_are_served_by_priority_from_any_switch(center, provider):
    office = center(["101"])
    office.status("101", "pause")
    office.configure_queue(vip_numbers=["0" + office.customer[3:]])
    urgent, callers = office.flow(step("acdc_member", id=office.queue, priority=5)), []
    try:
        provider.trunk.switch = address(provider.cluster.switches[1].external)
        for who, number in [("103", "300"), ("104", urgent), ("customer", "300")]:
            callers.append(office.dial(who, number))
            wait_for("it waits", lambda: len(office.board()["waiting"]) == len(callers))
    finally:
        provider.trunk.switch = provider.backup.switch
    office.status("101", "resume")
    for caller in reversed(callers):
        agent = office.answer(office.rung("101"))
        office.talk(caller, agent)
        agent.hang_up()


def test_the_second_tier_rings_late_unless_the_first_is_away(center):
    office = center(["101", "103"])
    office.configure_queue(second_tier={"agents": [office.users["103"]], "delay": 6})
    began, caller = time.monotonic(), office.dial("customer", "300")
    assert office.first_rung() == ["101"]
    second = office.rung("103")
    assert second.began - began >= 6
    office.talk(caller, office.answer(second))
    office.hang_up()
    office.status("101", "pause")
    office.configure_queue(second_tier={"delay": 600})
    office.connect("customer", "300", "103")


def test_a_periodic_message_repeats_and_stops_for_the_agent(center):
    office = center(["101"], agent_ring_timeout=60)
    message = office.add("media")
    office.rest("POST", f"media/{message}/raw", STUDIO.file("music", 8), "audio/wav")
    office.configure_queue(announcements={"message": message, "interval": 10})
    caller = office.dial("104", "300")
    hears(caller, "music", 9, within=30)
    office.talk(caller, office.answer(office.rung("101")))
    assert caller.sound.seconds("music") < 13


def test_the_agent_who_answers_gets_the_crm_link_and_the_webhook_has_the_queue(center):
    office, server = center(["101", "102"]), Receiver()
    office.cluster.run("account", "allow", office.id, server.address)
    office.add("webhooks", uri=server.url, hook="channel_answer", format="json")
    for wrong in ["javascript:alert(1)", "https://crm.example/{phone}"]:
        with pytest.raises(Failed, match="crm_url"):
            office.configure_queue(crm_url=wrong)
    office.configure_queue(crm_url="https://crm.example/{queue}?q={number}")
    office.connect("customer", "300", "102")
    link = f"https://crm.example/Support?q={quote(office.customer)}"
    assert state(office, "102")["call"]["crm_url"] == link and "call" not in state(office, "101")
    [event] = wait_for("the webhook", lambda: [it for it in server.events if "queue_id" in it])
    assert (event["queue_id"], event["owner_id"]) == (office.queue, office.users["102"])
    assert event["caller_id_number"] == office.customer
    office.hang_up()
    wait_for("the link is gone", lambda: "call" not in state(office, "102"))
