"""Late offers, hold in each form, multipart bodies and provisional responses."""

import select
import socket
import time

import pytest

from rig.hearing import accept, hears, talk
from rig.peer import RINGS, SILENT, Answer
from rig.quirks import ALERTS, HOLDS, Quirks
from rig.tenant import MOBILE, step
from rig.waiting import wait_for

NODES = ["a"]

LATE = Quirks(codecs=("PCMA",), offers_late=True)
EARLY_MEDIA = Answer(0.1, 183, sound="announcement")


def hold(leg, holds):
    leg.hold(holds)
    wait_for("the switch accepts the re-INVITE", lambda: leg.answers.get("INVITE") == 200)


def is_sent_to_the_switch(port):
    """Whether RTP arrives at this port of the switch's own address, which 0.0.0.0 stands for."""
    time.sleep(0.3)
    with socket.socket(type=socket.SOCK_DGRAM) as other_call:
        other_call.bind(("127.0.0.1", port))
        return bool(select.select([other_call], [], [], 0.2)[0])


def call_for_help(office, provider):
    provider.switch.ask(f"global_setvar fipple_emergency_gateway={provider.gateways()[0]}")
    caller, trunk, backup = office.call("102", "112"), provider.trunk, provider.backup
    return caller, wait_for("a trunk gets it", lambda: trunk.received + backup.received)[0]


def rings_then_talks(caller, called):
    wait_for("the caller has ringback", lambda: 180 in caller.progress)
    time.sleep(0.7)
    assert not caller.status
    called.answer(Answer(0, 200))
    talk(caller, called)


def test_a_late_offer_is_not_answered_before_the_called_party(tenant, provider):
    office = tenant()
    provider.trunk.quirks = office.phones["102"].quirks = LATE
    office.phones["101"].script, provider.trunk.script = [RINGS], [EARLY_MEDIA]
    members = [{"id": office.users["101"], "endpoint_type": "user"}]
    with_music = office.flow(step("ring_group", endpoints=members, ringback=office.add_music()))
    for who, number in ("customer", "101"), ("102", "101"), ("customer", with_music):
        rings_then_talks(office.call(who, number), office.phones["101"].gets_call())
    rings_then_talks(office.call("102", MOBILE), provider.trunk.gets_call())


def test_a_late_offer_reaches_prompts_forwards_and_emergency_services(tenant, provider):
    office = tenant()
    provider.trunk.quirks = office.phones["102"].quirks = LATE
    greeting = office.flow(step("play", id=office.add_music(), answer=False))
    hears(office.call("customer", greeting), "music")
    caller = office.call("customer", "109")
    accept(mobile := provider.trunk.gets_call())
    talk(caller, mobile)
    provider.trunk.script = provider.backup.script = [EARLY_MEDIA, Answer(1, 200)]
    caller, called = call_for_help(office, provider)
    talk(caller, called)


def test_a_late_offer_can_be_picked_up(tenant, provider):
    office, provider.trunk.quirks = tenant(), LATE
    office.phones["101"].script = [RINGS]
    caller = office.call("customer", "101")
    office.phones["101"].gets_call()
    talk(caller, office.call("102", "**101"))


def test_rest_answers_a_late_offer(tenant, provider):
    office, provider.trunk.quirks = tenant(), LATE
    office.phones["101"].script = [RINGS]
    caller = office.call("customer", "101")
    office.phones["101"].gets_call()
    [call] = [it for it in provider.cluster.calls() if it["direction"] == "inbound"]
    provider.rest("POST", f"channels/{call['uuid']}", {"action": "answer"})
    wait_for("it is answered", caller.is_up)


def test_a_late_offer_is_resumed_without_sdp(tenant, provider):
    provider.trunk.quirks = LATE._replace(resumes_without_sdp=True)
    customer, desk = tenant().connect("customer", "101")
    for _ in range(2):
        hold(customer, True)
        hold(customer, False)
        talk(customer, desk)


def test_a_trunk_fails_over_after_a_late_offer(tenant, provider):
    office = tenant()
    office.phones["102"].quirks, provider.trunk.script = LATE, SILENT
    talk(office.call("102", MOBILE), provider.backup.gets_call(15))


@pytest.mark.parametrize("who", ["calling trunk", "called trunk", "calling PBX", "called PBX"])
def test_a_held_call_is_resumed_with_and_without_sdp(tenant, who):
    office = tenant()
    office.change(f"devices/{office.devices['102']}", media={"own_hold_music": True})
    caller = {"calling trunk": "customer", "calling PBX": "102"}.get(who, "101")
    legs = office.connect(caller, {"called trunk": MOBILE, "called PBX": "102"}.get(who, "101"))
    far = legs[who.startswith("called")]
    for form in HOLDS:
        for without_sdp in True, False:
            far.quirks = Quirks(holds_with=form, resumes_without_sdp=without_sdp)
            hold(far, True)
            assert not is_sent_to_the_switch(far.sound.port)
            hold(far, False)
            talk(*legs)


def test_a_phone_holds_with_music_in_each_form(tenant):
    office = tenant()
    office.add_music()
    customer, desk = office.connect("customer", "101")
    for form in HOLDS:
        desk.quirks = Quirks(holds_with=form)
        hold(desk, True)
        hears(customer, "music", 0.5, since=time.monotonic())
        hold(desk, False)
        talk(customer, desk)


@pytest.mark.parametrize("methods", ["UPDATE-UPDATE", "INVITE-UPDATE", "UPDATE-INVITE"])
@pytest.mark.parametrize("is_called", [False, True])
def test_a_trunk_holds_and_resumes_with_update(tenant, is_called, methods):
    legs = tenant().connect(*(("101", MOBILE) if is_called else ("customer", "101")))
    far = legs[is_called]
    for form in "sendonly", "inactive":
        for method, mode in zip(methods.split("-"), (form, "sendrecv"), strict=True):
            far.send(method, body=f"{far.sdp()}a={mode}\r\n")
            time.sleep(0.7)
        talk(*legs)
    hold(far, True)
    hold(far, False)
    talk(*legs)


def test_a_silent_hold_outlasts_the_rtp_timeout(tenant, provider):
    office = tenant()
    provider.switch.ask("global_setvar rtp_timeout_sec=3")
    (customer, desk), (gone, left) = (office.connect("customer", it) for it in ("101", "102"))
    provider.switch.ask("global_setvar rtp_timeout_sec=")
    hold(customer, True)
    gone.sound.is_muted = True
    wait_for("the call without RTP ends", lambda: left.has_ended)
    time.sleep(2)
    hold(customer, False)
    talk(customer, desk)


def test_only_emergency_calls_pass_a_location_on(tenant, provider):
    office = tenant()
    provider.trunk.quirks = office.phones["102"].quirks = Quirks(is_multipart=True)
    for who, number in ("customer", "101"), ("102", MOBILE):
        assert office.connect(who, number)[1].request.header("Content-Type") == "application/sdp"
    caller, called = call_for_help(office, provider)
    assert called.request.body.count("m=audio") == called.request.body.count("<presence") == 1
    talk(caller, called)


def test_a_dialed_call_has_ringback_or_the_network_after_any_responses(tenant, provider):
    office, provider.trunk.script = tenant(), []
    for alerts in ALERTS:
        caller, mobile = office.call("101", MOBILE), provider.trunk.gets_call()
        for status, has_sdp in alerts:
            mobile.answer(Answer(0, status, sound="announcement" if has_sdp else None))
            time.sleep(0.3)
        if any(has_sdp for _, has_sdp in alerts):
            hears(caller, "announcement", 0.5, since=time.monotonic())
        else:
            wait_for("it rings", lambda caller=caller: caller.progress[-1] == 180)
        caller.hang_up()


@pytest.mark.parametrize("then", [EARLY_MEDIA, Answer(0, 200)], ids=["early media", "answer"])
def test_ringback_stands_in_for_early_media_that_does_not_come(tenant, provider, then):
    # The rig recognizes the North American tone.
    office, provider.trunk.script = tenant(country="US"), []
    caller, mobile = office.call("101", MOBILE), provider.trunk.gets_call()
    mobile.sound.is_muted = True
    mobile.answer(EARLY_MEDIA)
    hears(caller, "ringing")
    mobile.answer(then)
    mobile.sound.is_muted = False
    hears(caller, mobile.sound.plays, within=4)
