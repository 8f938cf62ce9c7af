"""The switch accepts every offer that it can, and a refused one leaves the call as it was."""

import base64
import re
import time

import pytest

from rig.hearing import hang_up, hears, talk
from rig.media import Sound
from rig.tenant import MOBILE
from rig.waiting import wait_for

pytestmark = pytest.mark.freeswitch

NODES = ["a"]

CRYPTO = f"a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:{base64.b64encode(bytes(30)).decode()}\r\n"

PARTIES = ["calling trunk", "called trunk", "calling phone", "called phone"]


def stream(line):
    return lambda sdp: sdp[: sdp.index("m=audio")] + line


def with_port(line):
    return lambda sdp: stream(line.format(re.search(r"m=audio (\d+)", sdp)[1]))(sdp)


unknown_codec = with_port("m=audio {} RTP/AVP 110\r\na=rtpmap:110 EVS/16000\r\n")

REFUSED = {
    "codec": unknown_codec,
    "codec and direction": lambda sdp: unknown_codec(sdp) + "a=recvonly\r\n",
    "srtp": lambda sdp: sdp.replace("RTP/AVP", "RTP/SAVP") + CRYPTO,
    "t38": with_port("m=image {} udptl t38\r\na=T38FaxVersion:0\r\n"),
    "no audio": stream("m=audio 0 RTP/AVP 0\r\n"),
}


@pytest.fixture(params=PARTIES)
def party(request):
    return request.param


@pytest.fixture
def legs(tenant, party):
    """The leg of that party, and the other one."""
    office = tenant()
    office.add_music()
    is_inbound = party in ("calling trunk", "called phone")
    both = office.connect("customer", "101") if is_inbound else office.connect("101", MOBILE)
    return both if party.startswith("calling") else both[::-1]


def offer(leg, sdp):
    leg.send("INVITE", body=sdp)
    return leg.answer_to("INVITE")


def hold(leg, holds):
    leg.hold(holds)
    assert leg.answer_to("INVITE") == 200


def refuse(leg, sdp):
    """Returns the offer with which the switch restores the audio."""
    leg.peer.requests.pop("INVITE", None)
    assert offer(leg, sdp) == 488
    return wait_for("the switch makes an offer", lambda: leg.peer.requests.get("INVITE")).body


def test_the_audio_moves_to_another_port_and_codec(legs, party):
    leg, other = legs
    leg.peer.requests.pop("INVITE", None)
    for codecs in ("PCMU",), ("G722", "PCMU"), ("G722", "PCMA"), ("G722",):
        old = leg.sound
        leg.sound = Sound(leg.peer.host, "stranger")
        leg.payloads = {}
        leg.quirks = leg.quirks._replace(codecs=codecs)
        assert offer(leg, leg.sdp()) == 200, codecs
        old.end()
        talk(leg, other)
        if party.endswith("trunk"):
            assert leg.sound.codec.name == codecs[-1]
    hold(leg, True)
    hold(leg, False)
    talk(leg, other)
    assert "INVITE" not in leg.peer.requests, "the switch has nothing to restore"
    hang_up(other, leg)


def test_both_hear_each_other_after_a_refused_offer(legs):
    leg, other = legs
    for fault, edit in [*REFUSED.items(), ("codec again", unknown_codec)]:
        print(fault)
        assert offer(leg, edit(leg.sdp())) == 488
        talk(leg, other)
    # A peer's own second attempt comes before the switch's offer, or collides with it.
    assert offer(leg, unknown_codec(leg.sdp())) == 488
    assert offer(leg, leg.sdp()) in (200, 491)
    talk(leg, other)
    hold(leg, True)
    hold(leg, False)
    talk(leg, other)
    hang_up(other, leg)


def test_an_offer_is_refused_during_a_hold_or_for_one(legs, party):
    leg, other = legs
    is_phone = party.endswith("phone")
    hold(leg, True)
    assert "a=recvonly" in refuse(leg, unknown_codec(leg.sdp()) + "a=sendonly\r\n")
    hears(other, "music" if is_phone else "silence", since=time.monotonic())
    hold(leg, False)
    talk(leg, other)

    refuse(leg, unknown_codec(leg.sdp()) + "a=sendonly\r\n")
    if is_phone:
        # FreeSWITCH starts a hold before it compares codecs, and only an offer can end it.
        hears(other, "music", seconds=2, since=time.monotonic())
        assert offer(leg, leg.sdp()) == 200
    talk(leg, other)


@pytest.mark.parametrize("party", ["calling trunk", "called trunk"])
def test_a_trunks_refused_hold_follows_another_refusal(legs):
    leg, other = legs
    refuse(leg, unknown_codec(leg.sdp()))
    time.sleep(1.6)
    refuse(leg, unknown_codec(leg.sdp()) + "a=sendonly\r\n")
    time.sleep(1)
    talk(leg, other)
    hang_up(other, leg)
