"""Piper asks, the caller answers aloud, and Whisper's transcript reaches a Twilio application."""

import io
import itertools
import threading
import time
import wave
from array import array

import pytest

from calls.test_piper import listening, order, piper, samples  # noqa: F401
from calls.twiml_server import TwimlServer
from rig.codecs import compressed
from rig.hearing import hears
from rig.media import OTHER, SILENCE
from rig.speech_server import DIGITS, digits_in, needs_speech
from rig.waiting import wait_for

pytestmark = [needs_speech, pytest.mark.heavy, pytest.mark.needs("espeak-ng")]

QUESTION = (
    '<Gather input="speech" speechTimeout="2" timeout="20" language="en-US" action="/heard">'
    "<Say>Welcome to our shop. Please tell me the number of your order.</Say></Gather>"
)
STEPS = ["request", "question", "answer", "transcription", "action", "reply"]


def frames_of(file):
    with wave.open(io.BytesIO(file)) as audio:
        linear, ratio = array("h", audio.readframes(-1)), audio.getframerate() / 8_000
    ends = [int(at * ratio) for at in range(int(len(linear) / ratio))]
    means = (sum(linear[start:end]) // (end - start) for start, end in itertools.pairwise(ends))
    sound = compressed(means)
    return [sound[at : at + 160].ljust(160, b"\xff") for at in range(0, len(sound), 160)]


@pytest.mark.parametrize("fatal", STEPS)
def test_the_dialog_is_completed_although_its_node_dies(tenant, piper, fatal):  # noqa: F811
    office, (number, sentence) = tenant(), order()
    app, cluster, frames = TwimlServer(office), office.cluster, []
    speech, has_died = frames_of(piper.speak(sentence).body), threading.Event()

    def reaches(step):
        if step == fatal and not has_died.is_set():
            has_died.set()
            cluster.kill(cluster.owner("200"))

    def is_recording():
        return ",record," in office.provider.switch.ask("show channels")

    def ask(_):
        reaches("request")
        return QUESTION

    def repeat(request):
        reaches("action")
        words = [DIGITS.split()[int(it)] for it in digits_in(request.fields["SpeechResult"])]
        return f"<Say>Thank you very much. You have said {', '.join(words)}.</Say>"

    call = listening(office.call("101", app.answers(ask, heard=repeat)))
    call.sound.says = lambda _: frames.pop(0) if frames else b"\xff" * 160
    hears(call, OTHER, 0.5, within=30)
    reaches("question")
    wait_for("it waits", is_recording, 30)
    frames.extend(speech)
    wait_for("the caller is halfway", lambda: len(frames) < len(speech) / 2)
    reaches("answer")
    wait_for("the caller has finished", lambda: not is_recording())
    reaches("transcription")
    since = time.monotonic()
    hears(call, OTHER, 0.3, within=60, since=since)
    reaches("reply")
    wait_for("the call ends", lambda: call.has_ended, 40)
    assert has_died.is_set() and call.sound.seconds(SILENCE)
    assert digits_in(app.gets("/heard")["SpeechResult"]) == number
    assert digits_in(heard := piper.transcribe(samples(call, since))) == number, heard
    cluster.settle()
