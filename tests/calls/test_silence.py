"""A leg without audio says so, and silence on purpose does not."""

import time

import pytest

from rig.quirks import Quirks
from rig.tenant import MOBILE, step
from rig.waiting import wait_for

NODES = ["a"]

COMFORT_NOISE = 13
T38 = "m=image {} udptl t38\r\na=T38FaxVersion:0\r\na=T38FaxRateManagement:transferredTCF\r\n"


def records_after(provider, seconds, *legs):
    """Ends a call after so long, and returns the CDR of each leg."""
    wait_for("it is answered", legs[0].is_up)
    time.sleep(seconds)
    legs[0].hang_up()

    def find():
        known = {it.get("sip_call_id"): it for it in provider.rest("GET", "records")}
        return all(leg.id in known for leg in legs) and [known[leg.id] for leg in legs]

    return wait_for("the legs have CDRs", find, 20, 0.5)


def notices(provider):
    return [it for it in provider.cluster.run("notices") if it["key"].startswith("no_audio")]


def test_a_cdr_has_the_codec_addresses_and_packet_counts(tenant, provider):
    legs = tenant().connect("101", MOBILE)
    for leg, record in zip(legs, records_after(provider, 3, *legs), strict=True):
        media = record["media"]
        assert media["codec"] == "PCMU" and "fault" not in media
        assert media["remote"] == f"{leg.peer.host}:{leg.sound.port}"
        assert media["local"] == "{}:{}".format(*leg.sound.there)
        assert media["packets_in"] == pytest.approx(leg.sound.sent, rel=0.2)
        assert media["packets_out"] == pytest.approx(leg.sound.sent, rel=0.2)


@pytest.mark.parametrize("holder", [0, 1], ids=["trunk", "phone"])
def test_a_long_hold_is_no_fault(tenant, provider, holder):
    legs = tenant().connect("customer", "101")
    legs[holder].quirks = Quirks(holds_with="inactive")
    legs[holder].hold(True)
    assert not any("fault" in it["media"] for it in records_after(provider, 15, *legs))


def test_a_phone_that_is_muted_throughout_is_no_fault(tenant, provider):
    desk = tenant().call("101", MOBILE)
    desk.sound.is_muted = True
    wait_for("it is answered", desk.is_up)
    time.sleep(1)
    desk.sound.post(COMFORT_NOISE, 0, b"\x50")
    assert "fault" not in records_after(provider, 4, desk)[0]["media"]


def test_t38_is_no_fault(tenant, provider):
    office = tenant()
    fax = office.call("customer", office.flow(step("receive_fax", owner_id=office.users["101"])))
    fax.sound.is_muted = True
    wait_for("it is answered", fax.is_up)
    fax.send("INVITE", body=fax.sdp().split("m=audio")[0] + T38.format(fax.sound.port))
    assert fax.answer_to("INVITE") == 200
    assert "fault" not in records_after(provider, 4, fax)[0].get("media", {})


def test_one_way_audio_is_explained_on_both_legs(tenant, provider):
    desk, mobile = tenant().call("101", MOBILE), provider.trunk.gets_call()
    mobile.sound.is_muted = True
    records = records_after(provider, 4, desk, mobile)
    assert [it["sound"] for it in records] == ["one_way", "no_audio"]
    story = str(provider.cluster.run("calls", "story", records[0]["uuid"])["sound"])
    assert f"No RTP came from {mobile.peer.host}:{mobile.sound.port}" in story
    assert "heard nothing" in story and "sounds clear" not in story


def test_one_silent_emergency_call_raises_a_notice_until_a_good_call(tenant, provider):
    office, trunks = tenant(), [provider.trunk, provider.backup]
    records_after(provider, 2, *office.connect("101", MOBILE))
    assert not notices(provider)
    for is_muted in True, False:
        provider.switch.ask(f"global_setvar fipple_emergency_gateway={provider.gateways()[0]}")
        desk = office.call("101", "112")
        trunk = wait_for("a trunk gets it", lambda: [it for it in trunks if it.received])[0]
        trunk.gets_call().sound.is_muted = is_muted
        records_after(provider, 4, desk)
        if is_muted:
            [notice] = wait_for("the notice appears", lambda: notices(provider), 120, 2)
            assert notice["severity"] == "critical" and trunk.user in notice["title"]
    wait_for("it clears", lambda: not notices(provider), 60, 2)
