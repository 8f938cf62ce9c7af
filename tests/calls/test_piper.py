"""Piper reads out random order numbers, and Whisper recognizes them in the caller's audio."""

import json
import time

import pytest

from calls.applications import Applications
from rig.codecs import SAMPLES
from rig.hearing import hears, talk
from rig.mail import MailServer, use_mail_server
from rig.media import OTHER, SILENCE
from rig.speech_server import DIGITS, SpeechServer, digits_in, needs_speech, random_number
from rig.tenant import step, texts
from rig.tone_speech import rendered
from rig.waiting import eventually, wait_for

pytestmark = [needs_speech, pytest.mark.heavy, pytest.mark.needs("espeak-ng")]


@pytest.fixture(scope="module")
def piper(provider):
    with SpeechServer() as server:
        settings = json.dumps({"url": server.url, "timeout_ms": 5_000})
        provider.cluster.run("docs", "put", "cluster", "speech", settings)
        yield server


@pytest.fixture
def app():
    return Applications()


@pytest.fixture
def office(tenant, piper, app):
    office = tenant()
    office.cluster.run("account", "allow", office.id, app.address)
    yield office
    office.cluster.settle()


def order():
    """A number, and the sentence that reads it out."""
    number = random_number()
    words = ", ".join(DIGITS.split()[int(it)] for it in number)
    return number, f"Your order number is {words}."


def listening(call):
    call.sound.frames = []
    return call


def samples(call, since=0.0):
    frames = (frame for at, frame in call.sound.frames if at >= since)
    return [SAMPLES[byte] for frame in frames for byte in frame]


def test_whisper_recognizes_the_order_number(office, piper, app):
    number, text = order()
    call = listening(office.call("customer", office.flow(app.pivot(step("tts", text=text)))))
    wait_for("the call ends", lambda: call.has_ended)
    assert digits_in(heard := piper.transcribe(samples(call))) == number, (text, heard)


def test_say_reads_a_number_that_whisper_recognizes(office, piper):
    number, _ = order()
    call = listening(office.call("customer", office.flow(step("say", text=number))))
    wait_for("the call ends", lambda: call.has_ended)
    assert digits_in(heard := piper.transcribe(samples(call))) == number, heard


def test_a_voicemail_is_emailed_with_its_text(office, piper, app):
    use_mail_server(office.cluster, (mail := MailServer()).address)
    number, text = order()
    first = listening(office.call("customer", office.flow(app.pivot(step("tts", text=text)))))
    wait_for("the call ends", lambda: first.has_ended)
    frames = [frame for _, frame in first.sound.frames]

    settings = {"transcribe": True, "notify_email_addresses": ["ann@office.example"]}
    box = office.add("vmboxes", mailbox="7", skip_greeting=True, skip_instructions=True, **settings)
    call = office.call("customer", office.flow(step("voicemail", id=box), "201"))
    call.sound.says = lambda _: b"\xff" * 160
    hears(call, "beep", 0.2)
    time.sleep(0.5)
    call.sound.says = lambda _: frames.pop(0) if frames else b"\xff" * 160
    wait_for("the caller has spoken", lambda: not frames)
    call.hang_up()
    (email,) = eventually("the email arrives", lambda: mail.emails, 150)
    (message,) = office.rest("GET", f"vmboxes/{box}/messages")
    assert digits_in(transcript := message["transcription"]["text"]) == number, transcript
    assert transcript in email.get_body().get_content()


def test_the_call_goes_on_when_the_engine_and_then_the_node_is_killed(office, piper, app, measured):
    (number, text), cluster = order(), office.cluster
    saved, saved_text = order()
    choice = step("collect_dtmf", step("user", id=office.users["102"]), max_digits=1)
    last = app.pivot(step("tts", step("tts", choice, text=saved_text), text="Goodbye for now."))
    second = app.pivot(step("tts", last, text="The speech service has just failed. " * 3))
    office.flow(step("tts", text=saved_text), "201")
    wait_for("the saved text is rendered", lambda: rendered(office.rest))
    call = listening(office.call("101", office.flow(app.pivot(step("tts", second, text=text)))))

    hears(call, OTHER, 0.5)
    piper.kill()
    wait_for("the first text is over", lambda: len(app.answers) == 2)
    first, since = samples(call), time.monotonic()
    hears(call, OTHER, 1, since=since)
    cluster.kill(cluster.owner("200"))
    wait_for("another node asks for the next steps", lambda: len(app.answers) == 3)
    since = time.monotonic()
    hears(call, OTHER, 3, within=15, since=since)
    wait_for("the text is over", lambda: call.sound.seconds(SILENCE, time.monotonic() - 1.5) > 1)
    after = samples(call, since)
    call.sound.press("1")
    talk(call, office.phones["102"].gets_call())
    measured(call.sound.story())
    call.hang_up()

    timeline = office.timeline()
    assert texts(timeline, "speech_failed") and texts(timeline, "takeover"), timeline
    piper.start()
    assert digits_in(heard := piper.transcribe(first)) == number, (text, heard)
    # The fallback engine's sentence comes first, and Whisper can mishear digits into it.
    heard = piper.transcribe(after)
    assert digits_in(heard.rpartition("order number")[2]) == saved, (saved_text, heard)
