"""A language pack that lacks prompts, on nodes without a speech engine."""

import json

import pytest

from rig.hearing import hears, talk
from rig.media import STUDIO
from rig.rest import Failed
from rig.tenant import step
from rig.waiting import wait_for

SETTINGS = "speech_command = []\n"

ANNOUNCEMENT = "misc/8000/call_monitoring_blurb.wav"
ANNOUNCED = {"any": {"any": {"enabled": True, "announce": True}}}


@pytest.fixture(scope="module")
def sounds(provider):
    """Restarts the switch with a directory of prompts that the tests can change."""
    switch, folder = provider.switch, provider.cluster.folder / "packs"
    for kind in ("voicemail", "digits"):
        (folder / "en/us/callie" / kind).mkdir(parents=True)
    with switch.dead():
        machine = json.loads((switch.folder / "machine.json").read_text())
        switch.write("machine.json", machine | {"sounds": str(folder)})
    provider.cluster.settle()
    return folder


@pytest.fixture
def packs(sounds):
    """An English pack and a French one, whose prompts are tones. Returns the English one."""
    for file, tone in {
        f"en/us/callie/{ANNOUNCEMENT}": "announcement",
        "en/us/callie/ascii/8000/35.wav": "music",
        "en/us/callie/voicemail/8000/vm-enter_id.wav": "stranger",
        "fr/ca/june/voicemail/vm-enter_id.wav": "ambulance",
    }.items():
        (sounds / file).parent.mkdir(parents=True, exist_ok=True)
        (sounds / file).write_bytes(STUDIO.file(tone, 2))
    return sounds / "en/us/callie"


def recorded_by_step(office):
    flow = step("record_call", step("sleep", duration=10), action="start", announce=True)
    return [office.call("customer", office.flow(flow))]


def recorded_by_policy(office, through_queue=False):
    office.change("", call_recording=ANNOUNCED)
    caller = office.call("customer", office.queue("101") if through_queue else "101")
    both = [caller, office.phones["101"].gets_call()]
    for party in both:
        party.sound.says = lambda _: b"\xff" * 160
    return both


WAYS = {
    "step": recorded_by_step,
    "policy": recorded_by_policy,
    "queue": lambda office: recorded_by_policy(office, through_queue=True),
}


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.usefixtures("packs")
def test_a_recording_is_announced_in_the_switchs_language(tenant, way):
    for party in WAYS[way](tenant(language="fr-ca")):
        hears(party, "announcement")


@pytest.mark.parametrize("way", ["step", "policy"])
def test_a_tone_announces_it_if_no_pack_can(tenant, packs, way):
    (packs / ANNOUNCEMENT).unlink()
    for party in WAYS[way](tenant()):
        hears(party, "warning", 0.5)


@pytest.mark.parametrize("way", ["step", "policy"])
@pytest.mark.usefixtures("packs")
def test_a_text_that_the_switch_cannot_speak_is_replaced(tenant, provider, way):
    provider.switch.ask("unload mod_flite")
    office = tenant()
    media = {"pvt_type": "media", "prompt_id": "call-recorded", "media_source": "tts"}
    media["tts"] = {"text": "We record this call."}
    provider.cluster.run("docs", "put", f"account.{office.id}", "text", json.dumps(media))
    for party in WAYS[way](office):
        hears(party, "announcement")


@pytest.mark.usefixtures("packs")
def test_a_text_is_refused_or_has_a_branch_if_nothing_can_speak(tenant, provider):
    provider.switch.ask("unload mod_flite")
    office = tenant()
    with pytest.raises(Failed, match="has a speech engine"):
        office.add("media", media_source="tts", tts={"text": "We are closed."})
    flow = step("tts", text="Hello.")
    flow["children"]["failed"] = step("user", id=office.users["102"])
    talk(office.call("101", office.flow(flow)), office.phones["102"].gets_call())


@pytest.mark.usefixtures("packs")
def test_no_digit_cuts_the_announcement_short(tenant):
    [caller] = recorded_by_step(tenant())
    hears(caller, "announcement", 0.2)
    caller.sound.press("1")
    hears(caller, "announcement", 1.5)


@pytest.mark.usefixtures("packs")
def test_only_the_missing_file_is_replaced_and_raises_a_notice(tenant, provider):
    office = tenant(language="fr-ca")
    caller = office.call("customer", office.flow(step("voicemail", action="check")))
    hears(caller, "ambulance")
    hears(caller, "music")
    caller.hang_up()

    def titles():
        notices = provider.rest("GET", "notices")
        return [it["title"] for it in notices if it["key"] == "prompts_missing/fs1"]

    wait_for("a notice names the pack", lambda: "fr/ca/june/" in str(titles()), 150, 2)
