"""What carriers and phones have done to other PBXs, according to public reports."""

import base64
import re
import struct
import time

import pytest

from rig.hearing import accept, hears, talk
from rig.media import Sound
from rig.peer import RINGS, Answer, Peer, answers, forwards
from rig.provider import TRUNK_HOST
from rig.quirks import Quirks
from rig.sdp import formats
from rig.tenant import MOBILE, step
from rig.waiting import wait_for

NODES = ["a"]

EARLY_MEDIA = Answer(0, 183, sound="announcement")

CRYPTO = f"a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:{base64.b64encode(bytes(30)).decode()}\r\n"

MOBILE_FORMATS = {
    104: "AMR-WB/16000/1",
    110: "EVS/16000",
    9: "G722/8000",
    102: "AMR/8000/1",
    8: "PCMA/8000",
    96: "telephone-event/16000",
    97: "telephone-event/8000",
}


@pytest.fixture
def edit_offers(monkeypatch):
    """Has a function rewrite the SDP of a peer's INVITEs."""

    def install(peer, edit):
        def post(text, send=peer.post):
            if text.startswith("INVITE"):
                head, sdp = text.split("\r\n\r\n", 1)
                sdp = edit(sdp)
                text = re.sub(r"(?<=Content-Length: )\d+", str(len(sdp)), head) + "\r\n\r\n" + sdp
            send(text)

        monkeypatch.setattr(peer, "post", post)

    return install


@pytest.fixture
def server_at(provider, request):
    """Starts a SIP server that is no trunk."""

    def start(host):
        server = Peer("mobile", "other", host, provider.trunk.switch)
        request.addfinalizer(server.forget)
        return server

    return start


def reinvite(leg, holds=False):
    leg.hold(holds)
    assert leg.answer_to("INVITE") == 200


def hold_and_talk(leg, other):
    reinvite(leg, holds=True)
    reinvite(leg)
    talk(leg, other)


def exchange_digits(*legs):
    for one, other in legs, legs[::-1]:
        one.sound.press("15")
        got = other.sound.digits.values()
        wait_for(f"{other.sound.plays} gets DTMF", lambda got=got: "".join(got) == "15", 4)


def with_early_media(office, trunk):
    trunk.script = [EARLY_MEDIA]
    desk, mobile = office.call("101", MOBILE), trunk.gets_call()
    hears(desk, "announcement")
    return desk, mobile


class Packetizer:
    """Replaces `Sound.post`, to send several frames in each packet."""

    def __init__(self, sound, ptime):
        self.sound, self.ptime, self.audio, self.sequence = sound, ptime, b"", 0

    def __call__(self, payload, timestamp, frame):
        head = struct.pack("!BBHII", 0x80, payload, self.sequence, timestamp - len(self.audio), 1)
        self.audio += frame
        self.sound.sent += 1
        if len(self.audio) >= 8 * self.ptime:
            self.sound.socket.sendto(head + self.audio, self.sound.there)
            self.audio, self.sequence = b"", self.sequence + 1


def change_port(leg):
    leg.sound.end()
    leg.sound = Sound(leg.peer.host, leg.peer.name)
    leg.count += 1


def drop_late_packets(sound):
    """As a strict jitter buffer does, whatever the marker bit says."""
    latest = {}

    def accepts(packet):
        moment, ssrc = int.from_bytes(packet[4:8], "big"), packet[8:12]
        latest[ssrc] = max(moment, latest.get(ssrc, 0))
        return latest[ssrc] == moment

    sound.accepts = accepts


def talk_without_gaps(*legs):
    since = time.monotonic()
    time.sleep(3.3)
    for one, other in legs, legs[::-1]:
        hears(one, other.sound.plays, 2.5, within=0, since=since)


# https://github.com/livekit/sip/issues/766
def test_a_carrier_changes_codec_and_dtmf_payload_after_answering(tenant, provider):
    desk, mobile = tenant().call("101", MOBILE), provider.trunk.gets_call()
    wait_for("it is answered", desk.is_up)
    mobile.quirks, mobile.payloads = Quirks(codecs=("PCMA",), dtmf_payload=96), {}
    mobile.count += 1
    reinvite(mobile)
    assert mobile.sound.codec.name == "PCMA"
    talk(desk, mobile)
    exchange_digits(desk, mobile)


# https://github.com/signalwire/freeswitch/issues/2630
@pytest.mark.parametrize("is_forked", [False, True])
def test_the_answer_has_another_port_than_early_media(tenant, provider, is_forked):
    desk, mobile = with_early_media(tenant(), provider.trunk)
    change_port(mobile)
    if is_forked:
        mobile.tag, mobile.local = mobile.tag + "b", mobile.local + "b"
    # Its RTP would show the switch the new port.
    mobile.sound.is_muted = True
    mobile.answer(Answer(0, 200))
    hears(mobile, "101", within=4)
    mobile.sound.is_muted = False
    talk(desk, mobile)


# https://github.com/LubosD/twinkle/issues/242
@pytest.mark.parametrize(("early", "final"), [("G722", "PCMA"), ("PCMA", "G722")])
def test_the_answer_has_another_codec_than_early_media(tenant, provider, early, final):
    office = tenant()
    office.phones["101"].quirks = provider.trunk.quirks = Quirks(codecs=(early, final))
    desk, mobile = with_early_media(office, provider.trunk)
    assert mobile.sound.codec.name == early
    mobile.quirks = Quirks(codecs=(final,))
    mobile.count += 1
    mobile.answer(Answer(0, 200))
    talk(desk, mobile)
    exchange_digits(desk, mobile)
    mobile.quirks = mobile.quirks._replace(resumes_without_sdp=True)
    hold_and_talk(mobile, desk)


@pytest.mark.parametrize("number", ["109", "112"])
def test_forwards_and_emergency_calls_follow_a_changed_answer(tenant, provider, number):
    office, trunk, backup = tenant(), provider.trunk, provider.backup
    provider.switch.ask(f"global_setvar fipple_emergency_gateway={provider.gateways()[0]}")
    trunk.script = backup.script = [EARLY_MEDIA]
    desk = office.call("101", number)
    [called] = wait_for("a trunk gets it", lambda: trunk.received + backup.received)
    time.sleep(1)
    called.quirks = Quirks(codecs=("PCMA",))
    called.answer(Answer(0, 200))
    assert called.sound.codec.name == "PCMA"
    if number == "109":
        accept(called)
    talk(desk, called)
    assert "PCMA/8000" in formats(called.peer.requests["INVITE"].body)
    hold_and_talk(called, desk)


def test_an_answer_with_the_same_media_gets_no_reinvite(tenant, provider):
    desk, mobile = with_early_media(tenant(), provider.trunk)
    mobile.count += 1
    mobile.answer(Answer(0, 200))
    talk(desk, mobile)
    assert "tag=" not in provider.trunk.requests["INVITE"].header("To")


def test_a_call_survives_if_that_reinvite_is_refused(tenant, provider, monkeypatch):
    trunk, answer = provider.trunk, provider.trunk.answer
    desk, mobile = with_early_media(tenant(), trunk)
    change_port(mobile)
    monkeypatch.setattr(trunk, "answer", lambda _leg, _how, it: trunk.post(it.answer("488 No")))
    answer(mobile, Answer(0, 200))
    talk(desk, mobile)
    assert "tag=" in trunk.requests["INVITE"].header("To")
    hold_and_talk(mobile, desk)


# https://github.com/signalwire/freeswitch/issues/1254
@pytest.mark.parametrize("who", ["102", "customer"])
def test_optional_srtp_is_offered_in_plain_rtp(tenant, provider, edit_offers, who):
    office = tenant()
    edit_offers(office.phones.get(who, provider.trunk), lambda sdp: sdp + CRYPTO)
    hold_and_talk(*office.connect(who, "101"))


# https://github.com/asterisk/asterisk/issues/1657
@pytest.mark.parametrize("codec", ["G722", "PCMA"])
def test_a_mobile_network_offers_dtmf_at_two_clock_rates(tenant, provider, edit_offers, codec):
    office, provider.trunk.quirks = tenant(), Quirks(codecs=("G722", "PCMA"))
    office.phones["101"].quirks = Quirks(codecs=(codec,))
    media = f"RTP/AVP {' '.join(map(str, MOBILE_FORMATS))}\r\n"
    media += "".join(f"a=rtpmap:{payload} {name}\r\n" for payload, name in MOBILE_FORMATS.items())
    edit_offers(provider.trunk, lambda sdp: sdp.split("RTP/AVP")[0] + media)
    customer, desk = office.connect("customer", "101")
    assert customer.sound.dtmf_payload == 97
    exchange_digits(customer, desk)


# https://github.com/signalwire/freeswitch/issues/3150
@pytest.mark.parametrize("codec", ["PCMU", "G722"])
def test_a_carrier_changes_its_ptime_unannounced(tenant, provider, codec):
    office, provider.trunk.script = tenant(), []
    office.phones["101"].quirks = Quirks(codecs=(codec,))
    desk, mobile = office.call("101", MOBILE), provider.trunk.gets_call()
    packetizer = mobile.sound.post = Packetizer(mobile.sound, ptime=40)
    mobile.answer(Answer(0, 200))
    for ptime in 40, 20, 40, 20:
        packetizer.ptime = ptime
        talk(desk, mobile)
        talk_without_gaps(desk, mobile)


# https://github.com/signalwire/freeswitch/issues/2361
def test_timestamps_never_go_back_after_ringback_or_hold(tenant):
    office = tenant()
    office.phones["101"].script = answers(4)
    members = [{"id": office.users["101"], "endpoint_type": "user"}]
    group = office.flow(step("ring_group", endpoints=members, ringback=office.add_music()))
    customer = office.call("customer", group)
    drop_late_packets(customer.sound)
    desk = office.phones["101"].gets_call()
    hears(customer, "music")
    wait_for("it is answered", customer.is_up)
    talk_without_gaps(customer, desk)
    reinvite(desk, holds=True)
    hears(customer, "music", 2, since=time.monotonic())
    reinvite(desk)
    talk_without_gaps(customer, desk)


# https://github.com/livekit/sip/issues/779
def test_a_carriers_sendonly_is_answered_with_recvonly(tenant, provider):
    customer, desk = tenant().connect("customer", "101")
    reinvite(customer, holds=True)
    assert "a=recvonly" in provider.trunk.lines_with("m=audio")[-1]
    customer.sound.is_muted, customer.sound.plays = False, "music"
    hears(desk, "music")
    reinvite(customer)
    talk(customer, desk)


# https://github.com/onsip/SIP.js/issues/1005
@pytest.mark.parametrize("user", [MOBILE, "announcement"])
def test_a_carriers_redirect_is_followed(tenant, provider, server_at, user):
    server = server_at(TRUNK_HOST)
    provider.trunk.script = forwards(user, server.address)
    desk, mobile = tenant().call("101", MOBILE), server.gets_call()
    assert mobile.number == user
    talk(desk, mobile)
    hold_and_talk(mobile, desk)
    assert not provider.backup.received


def test_groups_and_emergency_calls_follow_it_to_an_approved_address(tenant, provider, server_at):
    office, server = tenant(), server_at("127.0.61.2")
    addresses = ["--address", TRUNK_HOST, "--address", server.host]
    for name in "first", "second":
        provider.cluster.run("carrier", "change", provider.id, name, *addresses)
    office.phones["102"].script = [RINGS]
    members = [{"id": office.users[it], "endpoint_type": "user"} for it in ("102", "109")]
    group = office.flow(step("ring_group", endpoints=members))
    provider.trunk.script = provider.backup.script = forwards("operator", server.address)
    provider.switch.ask(f"global_setvar fipple_emergency_gateway={provider.gateways()[0]}")
    for number in "112", MOBILE, group:
        desk, called = office.call("101", number), server.gets_call()
        if number == group:
            accept(called)
        talk(desk, called)


@pytest.mark.parametrize(("user", "host"), [("+4990012345", TRUNK_HOST), (MOBILE, "127.0.61.3")])
def test_no_redirect_reaches_another_number_or_server(tenant, provider, server_at, user, host):
    server = server_at(host)
    provider.trunk.script = forwards(user, server.address)
    talk(tenant().call("101", MOBILE), provider.backup.gets_call())
    assert not server.received


def test_a_redirect_loop_ends_at_the_next_trunk(tenant, provider):
    provider.trunk.script = forwards(MOBILE, provider.trunk.address)
    talk(tenant().call("101", MOBILE), provider.backup.gets_call())
    assert len(provider.trunk.received) == 3


# https://github.com/BelledonneCommunications/linphone-android/issues/662
@pytest.mark.parametrize("number", ["102", MOBILE])
def test_a_phone_sends_the_final_hash_escaped(tenant, provider, number):
    office = tenant()
    caller = office.call("101", number + "%23")
    talk(caller, called := office.phones.get(number, provider.trunk).gets_call(4))
    assert called.number == number
