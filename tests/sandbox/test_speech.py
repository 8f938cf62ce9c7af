"""Scripts that speak: to a question, and to a voice agent."""

import base64
import json
import threading

import pytest
from websockets.sync.server import serve

from rig.sandbox import sandbox
from rig.tone_speech import TRANSCRIPT, ToneSpeech
from sandbox.test_commands import Application

LOUD = base64.b64encode(b"\x10\x90" * 4_000).decode()


@pytest.fixture(scope="module")
def app():
    return Application()


@pytest.fixture(scope="module")
def demo(tmp_path_factory):
    with sandbox(tmp_path_factory.mktemp("demo"), "--rate", "0") as running:
        yield running


def page(app, verbs):
    """`verbs` can be a function of the request's fields."""

    def respond(fields):
        return f"<Response>{verbs(fields) if callable(verbs) else verbs}</Response>".encode()

    return app.add(respond)


def agent(socket):
    """Greets, and replies once the caller has spoken for a second."""
    loud = 0
    for text in socket:
        message = json.loads(text)
        sound = base64.b64decode(message.get("media", {}).get("payload", ""))
        is_loud = any(byte & 0x7F < 0x50 for byte in sound)
        loud += is_loud
        if message["event"] == "start" or (is_loud and loud == 50):
            socket.send(json.dumps({"event": "media", "media": {"payload": LOUD}}))


@pytest.fixture(scope="module")
def to_agent(app):
    with serve(agent, "127.0.0.1", 0) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"ws://127.0.0.1:{server.socket.getsockname()[1]}"
        yield page(app, f'<Connect><Stream url="{url}"/></Connect>')


def test_questions_take_speech_digits_and_silence(demo, app):
    def ask(fields):
        answer = fields.get("SpeechResult") or fields.get("Digits") or "nothing"
        how = 'input="dtmf speech" numDigits="1" timeout="2" speechTimeout="auto"'
        return f'<Gather {how} actionOnEmptyResult="true"><Say>Got {answer}</Say></Gather>'

    script = ["--say", "Grüße, ${x}", "--kill", "--no-input", "--press", "5", "--expect", "Got 5"]
    said = demo.call(page(app, ask), *script, "--hang-up")["said"]
    assert said == ["Got nothing", "Got Grüße, ${x}", "Got nothing", "Got 5"]


def test_a_question_for_digits_takes_no_speech(demo, app):
    assert "takes only digits" in demo.call(page(app, "<Gather/>"), "--say", "a", status=1)["error"]


def test_a_called_party_is_screened_and_gets_digits(demo, app):
    accept = page(app, "<Say>Connecting</Say>")
    screen = page(app, f'<Gather numDigits="1" action="{accept}"><Say>Take it?</Say></Gather>')
    callee = demo.start("answer", "+14155550177", "--press", "1").reaches("ready")
    noun = f'<Number url="{screen}" sendDigits="42">+14155550177</Number>'
    assert demo.call(page(app, f"<Dial>{noun}</Dial>"))["said"] == []
    result = callee.finish()
    assert result["said"] == ["Take it?", "Connecting"] and "digits 42" in result["lines"]


@pytest.mark.needs("espeak-ng")
def test_a_script_talks_to_an_agent(demo, to_agent):
    script = ["--expect", "agent", "--say", "What time do you close today?", "--expect", "agent"]
    replies = demo.call(to_agent, *script, "--hang-up")["said"]
    assert replies == ["(1.0 s of audio)"] * 2
    service = ToneSpeech()
    replies = demo.call(to_agent, "--transcriber", service.url, *script, "--hang-up")["said"]
    assert replies == [TRANSCRIPT] * 2
