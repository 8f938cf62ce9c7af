"""Codecs, DTMF and hold music."""

import math
import re
import time

import pytest

from rig.dialog import Dialog
from rig.hearing import talk
from rig.media import AMPLITUDE, PACKET, SAMPLES, STUDIO
from rig.peer import RINGS
from rig.tenant import step
from rig.tones import RATE
from rig.waiting import wait_for

# The frequencies of the digit 1.
ONE_HZ = (697, 1209)


@pytest.fixture
def in_band(monkeypatch, provider):
    """The trunk does not offer RFC 4733. Returns the function that presses 1 there."""
    usual = Dialog.sdp

    def sdp(call):
        is_trunk = call.peer is provider.trunk
        return re.sub(r" 101(?=\r)|a=rtpmap:101.*\n", "", usual(call)) if is_trunk else usual(call)

    def byte(place):
        sample = sum(AMPLITUDE * math.sin(2 * math.pi * hz * place / RATE) for hz in ONE_HZ)
        return min(range(256), key=lambda byte: abs(SAMPLES[byte] - sample))

    def press(call):
        call.sound.says = lambda frame: second[frame * PACKET % RATE :][:PACKET]
        time.sleep(0.2)
        call.sound.says = lambda _: b"\xff" * PACKET
        time.sleep(0.2)
        call.sound.says = None

    second = bytes(map(byte, range(RATE)))
    monkeypatch.setattr(Dialog, "sdp", sdp)
    return press


def digits_heard(call):
    return "".join(call.sound.digits.values())


def test_a_menu_hears_in_band_dtmf_and_the_phone_gets_it_once(tenant, in_band):
    office = tenant()
    menu = office.add("menus", timeout=20000, media={"greeting": "silence_stream://100"})
    children = {"1": step("user", id=office.users["101"])}
    customer = office.call("customer", office.flow(step("menu", id=menu) | {"children": children}))
    wait_for("the menu answers", customer.is_up)
    time.sleep(1.5)
    in_band(customer)
    desk = office.phones["101"].gets_call()
    talk(customer, desk)
    in_band(customer)
    talk(customer, desk)
    assert not digits_heard(desk)


def test_a_mobile_confirms_in_band(tenant, provider, in_band):
    customer, mobile = tenant().call("customer", "109"), provider.trunk.gets_call()
    wait_for("the mobile answers", mobile.is_up)
    time.sleep(1)
    in_band(mobile)
    talk(customer, mobile)


def test_the_recording_key_passes_other_digits_on(tenant):
    office = tenant(metaflows={"numbers": {"2": {"module": "record_call"}}})
    for sender, receiver in (both := office.connect("101", "102")), both[::-1]:
        sender.sound.press("1*45#*2*")
        wait_for("the digits arrive", lambda leg=receiver: len(digits_heard(leg)) >= 6, 5)
        assert digits_heard(receiver) == "1*45#*"


def test_both_laws_are_offered_in_one_media_line(tenant, monkeypatch):
    usual, office = Dialog.sdp, tenant()
    monkeypatch.setattr(Dialog, "sdp", lambda call: usual(call) + "a=ptime:30\r\n")
    office.phones["101"].script = [RINGS]
    office.call("customer", "101")
    [offered] = re.findall(r"m=audio \d+ \S+ (.*)", office.phones["101"].gets_call().request.body)
    assert offered.split()[:2] == ["0", "8"]


def test_phones_do_not_wait_for_new_hold_music(tenant):
    office = tenant()
    music = office.add("media")
    office.change("", music_on_hold={"media_id": music})
    office.rest("POST", f"media/{music}/raw", STUDIO.file("music", 180), "audio/wav")
    customer, desk = office.connect("customer", "101")
    assert desk.sound.began - customer.sound.began < 3
