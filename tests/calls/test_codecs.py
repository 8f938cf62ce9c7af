"""The switch transcodes only if it has to, and a leg keeps its codec."""

import time

import pytest

from rig.hearing import talk
from rig.peer import Answer
from rig.quirks import Quirks
from rig.tenant import MOBILE, step
from rig.waiting import wait_for

NODES, SWITCHES = ["a"], 2

ALL = ("OPUS", "G722", "PCMU", "PCMA")


@pytest.fixture
def office(tenant):
    office = tenant(remote=["103"])
    for phone in office.phones.values():
        phone.quirks = Quirks(ALL)
    return office


def codecs(legs):
    return [leg.sound.codec.name for leg in legs]


def hold_and_resume(legs):
    for leg in legs:
        for holds in True, False:
            leg.hold(holds)
            wait_for("the switch accepts it", lambda leg=leg: leg.answers.get("INVITE") == 200)
    talk(*legs)


@pytest.mark.parametrize("number", [MOBILE, "102", "103"], ids=["trunk", "phone", "other switch"])
def test_the_caller_gets_the_called_partys_codec_and_keeps_it(office, provider, number):
    called = office.phones.get(number, provider.trunk)
    for offered, known, wanted in [
        (ALL, ("PCMA",), "PCMA"),
        (("G722", "PCMU"), ("PCMU",), "PCMU"),
        (ALL, ("PCMU", "G722"), "G722"),
        (("PCMA",), ALL, "PCMA"),
    ]:
        office.phones["101"].quirks, called.quirks = Quirks(offered), Quirks(known)
        legs = office.connect("101", number)
        assert codecs(legs) == [wanted] * 2
        hold_and_resume(legs)
        assert codecs(legs) == [wanted] * 2
        legs[0].hang_up()


def test_two_opus_phones_use_opus_and_get_each_others_digits(office):
    legs = office.connect("101", "102")
    assert codecs(legs) == ["OPUS"] * 2
    for leg in legs:
        leg.sound.press("12")
    wait_for("the digits arrive", lambda: all(len(leg.sound.digits) == 2 for leg in legs), 5)


def test_a_phone_without_g711_gets_calls_from_a_trunk(office):
    desk = office.phones["101"]
    desk.quirks, desk.script = Quirks(("G722",)), []
    caller = office.call("customer", "101")
    desk.gets_call().answer(Answer(0, 488))
    (called := desk.gets_call()).answer(Answer(0, 200))
    assert " G722/" in called.request.body
    talk(caller, called)


def test_early_media_decides_too(office, provider):
    provider.trunk.script = [Answer(0.1, 183, sound="announcement"), Answer(1, 200)]
    # Now and then, FreeSWITCH answers the caller before it has read the 183.
    for _ in range(5):
        legs = office.connect("101", MOBILE)
        assert codecs(legs) == ["PCMU"] * 2
        legs[0].hang_up()


def test_a_trunk_that_resumes_without_sdp_stays_narrowband(office, provider):
    office.phones["101"].quirks = Quirks(("PCMA",))
    provider.trunk.quirks = Quirks(("G722", "PCMA"), has_own_order=True, resumes_without_sdp=True)
    for legs in office.connect("101", MOBILE), office.connect("customer", "101"):
        for _ in range(2):
            hold_and_resume(legs)
            assert codecs(legs) == ["PCMA"] * 2


def test_a_party_can_still_change_its_codec(office):
    legs = office.connect("101", MOBILE)
    legs[1].quirks = Quirks(("PCMA",))
    hold_and_resume(legs)
    assert codecs(legs) == ["PCMU", "PCMA"]


def test_a_call_with_a_greeting_is_wideband_without_opus(office):
    rings = step("user", id=office.users["102"])
    caller = office.call("101", office.flow(step("play", rings, id="silence_stream://200")))
    talk(*(legs := (caller, office.phones["102"].gets_call())))
    assert codecs(legs) == ["G722"] * 2


def test_an_agent_gets_the_callers_codec(office, provider):
    provider.trunk.quirks = Quirks(("PCMA",))
    caller = office.call("customer", office.queue("101"))
    talk(*(legs := (caller, office.phones["101"].gets_call(15))))
    assert codecs(legs) == ["PCMA"] * 2


@pytest.mark.parametrize("name", ["101", "103"], ids=["here", "other switch"])
def test_a_phone_that_prefers_opus_gets_it_and_its_digits_stay_short(office, name):
    office.change(f"devices/{office.devices[name]}", media={"prefer_opus": True})
    for desk, far in office.connect(name, MOBILE), office.connect("customer", name)[::-1]:
        assert codecs([desk, far]) == ["OPUS", "PCMU"]
        desk.sound.press("155#")
        wait_for("the digits arrive", lambda far=far: len(far.sound.digits) == 4)
        time.sleep(0.5)
        assert "".join(far.sound.digits.values()) == "155#"
        assert all(0.08 <= seconds <= 0.16 for seconds in far.sound.durations.values())


def test_a_restored_call_keeps_its_codec(office, provider):
    legs = office.connect("101", MOBILE)
    time.sleep(1)
    provider.switch.kill()
    wait_for("both get a re-INVITE", lambda: "INVITE" in legs[0].peer.requests, 60)
    talk(*legs, within=30)
    hold_and_resume(legs)
    assert codecs(legs) == ["PCMU"] * 2
