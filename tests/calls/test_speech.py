"""What callers hear of texts, URLs and languages, also while engines fail.

The service and the nodes' command speak in tones: `test_piper.py` has real voices.
"""

import secrets
import shutil
import time

import pytest

from calls.applications import Applications
from rig.hearing import hears, talk
from rig.media import OTHER, SILENCE, STUDIO
from rig.peer import RINGS, Answer
from rig.tenant import step, texts
from rig.tone_speech import ToneSpeech, rendered
from rig.tones import RATE, wav_of
from rig.waiting import wait_for

NODES = ["a"]
VOICE = f"/tmp/fipple-voice-{secrets.token_hex(4)}.wav"
SETTINGS = f'speech_command = ["sh", "-c", "cat > /dev/null; cat {VOICE}"]\n'
COMMAND = "stranger"


@pytest.fixture
def command(tmp_path):
    """Makes the nodes' command work."""
    (file := tmp_path / "voice.wav").write_bytes(STUDIO.file(COMMAND, 1))
    shutil.copy(file, VOICE)
    yield
    shutil.move(VOICE, file)


@pytest.fixture
def service():
    return ToneSpeech()


@pytest.fixture
def app():
    return Applications()


@pytest.fixture
def office(tenant, service, app):
    office = tenant()
    office.cluster.run("account", "allow", office.id, service.address, app.address)
    office.rest("POST", "speech", {"url": service.url})
    wait_for("the stock prompts are rendered", lambda: rendered(office.rest))
    service.requests.clear()
    return office


def spoken(text, then=None, **data):
    return step("tts", then, text=text, **data)


def or_else(first, office):
    """Adds the branch `failed`, which rings 102."""
    return first | {"children": {"failed": step("user", id=office.users["102"])}}


def in_order(call, *sounds):
    since = 0.0
    for sound in sounds:
        hears(call, sound, 0.6, since=since)
        since = time.monotonic() - 0.5


def speak_german(office):
    office.change("", language="de-de")
    wait_for("the prompts are rendered", lambda: rendered(office.rest), 90)


# Texts


def test_a_servers_text_plays_from_its_first_sentence_and_is_cached(office, service, app):
    service.delay_s, service.seconds = 1.2, 2
    text = "First you hear the ambulance. Then you hear the music. The last one is the mobile."
    number = office.flow(app.pivot(spoken(text)))
    call = office.call("101", number)
    hears(call, "ambulance", 0.3)
    assert len(service.texts) < 3, "the caller has waited for the whole text"
    in_order(call, "music", "mobile")
    wait_for("the call ends", lambda: call.has_ended)
    in_order(office.call("102", number), "ambulance", "music", "mobile")
    assert len(service.texts) == 3


def test_a_digit_stops_the_rest_of_a_text_and_is_collected(office, service, app):
    service.delay_s, service.seconds = 1, 2
    text = "First you hear the ambulance. Then you hear the music. The last one is the mobile."
    menu = step("collect_dtmf", step("user", id=office.users["102"]), max_digits=2, timeout=20_000)
    call = office.call("101", office.flow(app.pivot(spoken(text, menu))))
    hears(call, "ambulance", 0.3)
    call.sound.press("42")
    talk(call, office.phones["102"].gets_call(3))
    assert not call.sound.seconds("music") and not call.sound.seconds("mobile")


def test_saved_texts_play_while_no_engine_works(office, service):
    typed = {"media_source": "tts", "tts": {"text": "Here is the ambulance."}}
    number = office.flow(step("play", spoken("Here is music."), id=office.add("media", **typed)))
    wait_for("they are rendered", lambda: rendered(office.rest))
    service.status, service.requests = 500, []
    office.cluster.restart("a")
    office.cluster.settle()
    in_order(office.call("101", number), "ambulance", "music")
    assert not service.requests


@pytest.mark.usefixtures("command")
@pytest.mark.parametrize(("fault", "value"), [("status", 500), ("status", 401), ("delay_s", 60)])
def test_the_command_speaks_if_the_service_fails(office, service, app, fault, value):
    number = office.flow(app.pivot(spoken(f"Your code is {value}.")))
    setattr(service, fault, value)
    hears(office.call("101", number), COMMAND, 0.6, within=5)
    (failure,) = texts(office.timeline(), "speech_failed")
    assert failure.startswith("The speech service fails, so the local engine speaks")
    asked = len(service.requests)
    hears(office.call("102", office.flow(app.pivot(spoken("Again.")), "201")), COMMAND, 0.6, 2.5)
    assert len(service.requests) == asked, "the next caller has waited for it too"


def test_without_an_engine_the_branch_failed_runs_or_the_caller_hears_an_apology(
    office, service, app
):
    office.provider.switch.ask("unload mod_flite")
    service.status = 503
    call = office.call("101", office.flow(app.pivot(or_else(spoken("Hello."), office))))
    talk(call, office.phones["102"].gets_call())
    call.hang_up()
    assert "out of order" in texts(office.timeline(), "speech_failed")[0]
    after = step("user", id=office.users["103"])
    call = office.call("101", office.flow(app.pivot(spoken("Hello.", after)), "201"))
    hears(call, "announcement", 0.6)
    talk(call, office.phones["103"].gets_call())


def test_the_switchs_own_engine_speaks_if_the_node_has_none_that_works(office, service, app):
    switch, folder = office.provider.switch, office.cluster.folder
    (folder / "own.wav").write_bytes(STUDIO.file("ambulance", 2))
    setting = f'<param name="command" value="cp {folder}/own.wav ${{file}}"/>'
    section = f'<configuration name="tts_commandline.conf"><settings>{setting}</settings>'
    file, start = switch.folder / "conf/freeswitch.xml", '<section name="configuration">'
    file.write_text(file.read_text().replace(start, f"{start}{section}</configuration>"))
    service.status = 503
    for command in ["reloadxml", "load mod_tts_commandline", "global_setvar tts_voice=own"]:
        assert switch.ask(command).startswith("+OK")
    switch.ask("global_setvar tts_engine=tts_commandline")
    try:
        office.cluster.restart("a")
        office.cluster.settle()
        hears(office.call("101", office.flow(app.pivot(spoken("Hello.")))), "ambulance")
    finally:
        switch.ask("global_setvar tts_engine=")
        office.cluster.restart("a")
        office.cluster.settle()


def test_say_needs_no_engine_in_english(office, service):
    service.status = 503
    date = step("say", step("user", id=office.users["102"]), text="2027-03-01 13:21", type="date")
    call = office.call("101", office.flow(step("say", date, text="A4-71")))
    hears(call, OTHER, 4, within=15)
    talk(call, office.phones["102"].gets_call(15))
    assert not service.texts


# URLs


def test_a_url_plays_after_a_redirect_and_is_fetched_once(office, service):
    number = office.flow(step("play", id=f"http://{service.address}/to//music.wav"))
    for phone in ("101", "102"):
        hears(office.call(phone, number), "music", 1.5)
    assert [it.path for it in service.requests] == ["/to//music.wav", "/music.wav"]


@pytest.mark.parametrize(
    ("path", "reason"),
    [("gone", "404"), ("page", "audio"), ("huge", "exceeds"), ("to/{other}", "not a public")],
)
def test_a_url_that_cannot_be_played_takes_the_branch_failed(office, service, path, reason):
    other = ToneSpeech()
    url = f"http://{service.address}/" + path.format(other=f"http://{other.address}/music.wav")
    call = office.call("101", office.flow(or_else(step("play", id=url), office)))
    talk(call, office.phones["102"].gets_call(15))
    call.hang_up()
    assert reason in texts(office.timeline(), "download_failed")[0]
    assert not other.requests


# Languages


def test_voicemail_speaks_german_while_the_service_is_down(office, service):
    service.tones = {"nicht erreichbar": "ambulance", "Ton": "music"}
    speak_german(office)
    number = office.flow(step("voicemail", id=office.add("vmboxes", mailbox="471")))
    wait_for("its greeting is rendered", lambda: "vier sieben eins" in str(service.texts))
    wait_for("it is stored", lambda: rendered(office.rest))
    service.status = 500
    in_order(call := office.call("customer", number), "ambulance", "music")
    hears(call, "beep", 0.2)
    assert call.sound.seconds(OTHER) < 0.5, "English has played too"


def test_a_parking_slot_is_read_out_in_the_accounts_language(office, service):
    office.add_music()
    call = office.call("101", "*3")
    hears(call, "music")
    assert sum(it not in (SILENCE, "music") for it in call.sound.heard()) >= 3, call.sound.story()
    call.hang_up()
    service.tones = dict.fromkeys(["eins", "zwei"], "ambulance")
    speak_german(office)
    hears(office.call("101", "*3"), "ambulance", 0.6)


@pytest.mark.parametrize(("fault", "value"), [("status", 500), ("delay_s", 8)])
def test_prompts_stay_in_english_until_they_are_rendered(office, service, fault, value):
    office.rest("PATCH", "speech", {"timeout_ms": 10_000})
    setattr(service, fault, value)
    office.change("", language="fr-fr")
    call = office.call("101", office.flow(step("voicemail", action="check")))
    hears(call, OTHER, 1, within=7)
    call.hang_up()
    assert "stock files play" in texts(office.timeline(), "speech_failed")[0]
    service.delay_s = 0


def test_what_the_switch_plays_by_itself_is_german_too(office, service):
    service.tones = {"Platz zwei in": "ambulance", "niemand": "mobile", "aufgezeichnet": "music"}
    speak_german(office)
    room = office.flow(step("conference", id=office.add("conferences")), "201")
    hears(office.call("103", room), "mobile", 0.6)

    silence, positions = office.add("media"), {"position_announcements_enabled": True}
    office.rest("POST", f"media/{silence}/raw", wav_of([0] * RATE, 2), "audio/wav")
    queue = office.add("queues", enter_when_empty=True, moh=silence, announcements=positions)
    number = office.flow(step("acdc_member", id=queue), "300")
    first = office.call("customer", number)
    wait_for("the first caller waits", first.is_up)
    hears(office.call("customer", number), "ambulance", 0.6, within=15)
    hears(first, "announcement", 0.6)

    office.change("", call_recording={"any": {"any": {"enabled": True, "announce": True}}})
    office.phones["102"].script = [RINGS]
    caller, called = office.call("101", "102"), office.phones["102"].gets_call()
    for party in (caller, called):
        party.sound.says = lambda _: b"\xff" * 160
    called.answer(Answer(0, 200))
    hears(caller, "music", 0.6)


def test_a_queue_speaks_a_new_language_before_the_switch_has_all_prompts(office, service):
    """It comes last, because the switch copies its prompts for minutes, before any others."""
    silence, positions = office.add("media"), {"position_announcements_enabled": True}
    office.rest("POST", f"media/{silence}/raw", wav_of([0] * RATE, 2), "audio/wav")
    queue = office.add("queues", enter_when_empty=True, moh=silence, announcements=positions)
    number = office.flow(step("acdc_member", id=queue))
    service.tones, service.seconds, service.is_varied = {"Platz eins in": "ambulance"}, 3, True
    speak_german(office)
    time.sleep(10)
    hears(office.call("customer", number), "ambulance", 0.6)
