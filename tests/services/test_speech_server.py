"""deploy/speech, with real models and without a network, and the example that uses it."""

import base64
import io
import json
import os
import re
import select
import socket
import subprocess
import wave
from array import array
from pathlib import Path

import pytest
from websockets.sync.client import connect

from rig.codecs import compressed
from rig.installed import REPOSITORY
from rig.ports import address, free_port
from rig.speech_server import (
    MODELS,
    PYTHON,
    SERVE,
    SpeechServer,
    digits_in,
    form,
    needs_speech,
    random_number,
    serve_environment,
)
from rig.tones import wav_of
from rig.waiting import wait_for

pytestmark = [needs_speech, pytest.mark.heavy, pytest.mark.xdist_group("speech")]
FEMALE, MALE = "en_US-ljspeech-medium", "en_US-john-medium"
SILENCE = wav_of([0] * 8000, 1)


@pytest.fixture(scope="module")
def server():
    """With the default options, at the address that the example expects."""
    with SpeechServer(address="127.0.0.1:8880") as started:
        yield started


def narrowband(reply):
    """Its samples at 8 kHz. Averaging will do as a low-pass filter."""
    assert reply.status == 200, reply.problem
    with wave.open(io.BytesIO(reply.body)) as wav:
        samples, step = array("h", wav.readframes(wav.getnframes())), wav.getframerate() / 8000
    places = (int(at * step) for at in range(int(len(samples) / step)))
    return [sum(samples[at : at + 2]) // 2 for at in places]


def whispers(server):
    children = Path(f"/proc/{server.process.pid}/task/{server.process.pid}/children")
    return [int(pid) for pid in children.read_text().split()]


def test_it_prints_the_next_command(server):
    assert (
        """fipple docs put cluster speech '{"url": "http://127.0.0.1:8880/v1"}'""" in server.log()
    )
    assert "warning" not in server.log()


def test_whisper_reads_back_a_random_number_and_the_log_does_not(server):
    code = random_number()
    reply = server.speak(f"Your code is {', '.join(code)}.")
    assert re.fullmatch(r"tts;dur=\d+", reply.headers["Server-Timing"])
    text = server.transcribe(narrowband(reply))
    assert digits_in(text) == code, text
    assert re.search(r"(?m)^POST /v1/audio/speech 200 \d+ ms$", server.log())
    assert "code" not in server.log()


@pytest.mark.parametrize("wav", [SILENCE, wav_of([], 1)], ids=["silence", "no samples"])
def test_silence_has_no_text(server, wav):
    assert server.transcribe(wav, language=None) == ""


@pytest.mark.parametrize(
    ("voice", "language", "chosen"),
    [("alloy", "en-us", FEMALE), ("onyx", "en", MALE), ("nova", "", FEMALE), (MALE, "de", MALE)],
)
def test_a_voice_is_chosen(server, voice, language, chosen):
    assert server.speak("Hello.", language, voice=voice).headers["Piper-Voice"] == chosen


@pytest.mark.parametrize(
    ("voice", "language", "option"),
    [("alloy", "de-de", "--language de"), ("onyx", "nl", "--voice"), ("hal", "en", "--voice")],
)
def test_a_missing_voice_names_the_option(server, voice, language, option):
    reply = server.speak("Guten Tag.", language, voice=voice)
    assert reply.status == 400 and option in reply.problem


def test_odd_text_is_spoken(server):
    for text in ["...", "a\0b \ud800 [[", "😀", "8" * 60]:
        assert narrowband(server.speak(text)), ascii(text)


def test_bad_requests_get_an_error_in_json(server):
    stereo = SILENCE[:22] + b"\2" + SILENCE[23:]
    whole, multipart = form(SILENCE)
    for reply, status, word in [
        (server.speak(" "), 400, "input"),
        (server.speak(7), 400, "input"),
        (server.speak("a" * 4097), 400, "4096"),
        (server.speak("a" * 70_000), 413, "size"),
        (server.speak("Hello", response_format="mp3"), 400, "wav"),
        (server.post("speech", b"\xff{", {}), 400, "JSON"),
        (server.post("speech", "[" * 60_000, {}), 400, "JSON"),
        (server.post("translations", "", {}), 404, "/v1/audio/speech"),
        (server.post("transcriptions", "{}", {}), 400, "multipart"),
        (server.post("transcriptions", whole[:90], multipart), 400, "multipart"),
        (server.post("transcriptions", *form(b"ID3" * 99)), 400, "WAV"),
        (server.post("transcriptions", *form(stereo)), 400, "mono"),
        (server.post("transcriptions", *form(bytes(65 << 20))), 413, "size"),
        (server.post("transcriptions", *form(SILENCE, language="xx")), 400, "language"),
        (server.post("transcriptions", *form(SILENCE, response_format="srt")), 400, "json"),
    ]:
        assert (reply.status, word in reply.problem) == (status, True), reply.problem


def test_a_connection_is_reused(server):
    connection = server.send("speech", '{"input": "One."}', {})
    first = connection.sock
    connection.getresponse().read()
    connection.request("POST", "/v1/audio/speech", '{"input": "Two."}')
    assert connection.getresponse().status == 200 and connection.sock is first
    connection.close()


def test_a_full_transcription_queue_does_not_hold_up_speech(server):
    request = form(wav_of(narrowband(server.speak("Please call me back.")), 120), language="en")
    clients = [server.send("transcriptions", *request) for _ in range(9)]
    answered, _, _ = select.select([it.sock for it in clients], [], [], 60)
    assert [it.getresponse().status for it in clients if it.sock in answered] == [503]
    (whisper,) = wait_for("Whisper starts", lambda: whispers(server))
    wait_for("it has a low priority", lambda: os.getpriority(os.PRIO_PROCESS, whisper) > os.nice(0))
    assert server.speak("Thank you for calling.").status == 200
    assert whispers(server) == [whisper]
    for client in clients:
        client.close()
    wait_for("abandoned work ends", lambda: server.log().count("transcriptions 499") == 8)
    assert not whispers(server)
    assert server.transcribe(SILENCE) == ""


def test_the_example_transcribes_calls_and_voicemail(server):
    audio = compressed(narrowband(server.speak("Please call me back tomorrow."))) + b"\xff" * 8000
    command = [PYTHON, REPOSITORY / "docs/examples/transcribe.py"]

    def stream(client, parameters):
        client.send(json.dumps({"event": "connected"}))
        client.send(json.dumps({"event": "start", "start": {"customParameters": parameters}}))
        for at in range(0, len(audio), 160):
            media = {"track": "inbound", "payload": base64.b64encode(audio[at : at + 160]).decode()}
            client.send(json.dumps({"event": "media", "media": media}))

    def is_listening():
        with socket.create_connection(("127.0.0.1", 8765)):
            return True

    with subprocess.Popen(command, stdout=subprocess.PIPE, bufsize=0) as example:
        try:
            wait_for("the example listens", is_listening, despite=OSError)
            with connect("ws://127.0.0.1:8765", proxy=None) as call:
                stream(call, {})
                line = b""
                while not line.startswith(b"inbound: "):
                    assert select.select([example.stdout], [], [], 300)[0]
                    line = example.stdout.readline()
                    assert line, "the example has ended"
                assert b"call me back" in line.lower()
            with connect("ws://127.0.0.1:8765", proxy=None) as voicemail:
                stream(voicemail, {"message_id": "1"})
                voicemail.send(json.dumps({"event": "stop"}))
                text = json.loads(voicemail.recv(300))["transcript"]["text"]
                assert "call me back" in text.lower()
        finally:
            example.kill()


def test_a_folder_of_models_with_a_key(tmp_path):
    config = json.loads((MODELS / f"{FEMALE}.onnx.json").read_text())
    for name, code in [("us", "en_US"), ("gb", "en_GB")]:
        (tmp_path / f"{name}.onnx").symlink_to(MODELS / f"{FEMALE}.onnx")
        (tmp_path / f"{name}.onnx.json").write_text(
            json.dumps(config | {"language": {"code": code}})
        )
    voices = ["--voice", "us", "--voice", tmp_path / "gb.onnx"]
    with SpeechServer("--models", tmp_path, *voices, "--whisper", "none", key="sesame") as server:
        for language, voice in [("en-gb", "gb"), ("en-us", "us"), ("en-au", "us")]:
            assert server.speak("Hello.", language).headers["Piper-Voice"] == voice
        assert "--whisper" in server.post("transcriptions", *form(SILENCE)).problem
        for key in [None, "sesam", "sésame"]:
            server.key = key
            assert server.speak("Hello.").status == 401
            assert server.post("transcriptions", *form(SILENCE)).status == 401
        assert "api_key" in server.log() and "sesam" not in server.log()


@pytest.mark.skipif("RIG_ISOLATED" not in os.environ, reason="needs a network namespace")
def test_an_open_port_gets_a_warning_until_it_has_a_key():
    options = ["--voice", FEMALE, "--whisper", "none"]
    with SpeechServer(*options, address=f"0.0.0.0:{free_port()}") as server:
        assert server.log().count("warning") == 1
        server.key = "sesame"
        server.restart()
        assert server.log().count("warning") == 1


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ("--listen 8880", "HOST:PORT"),
        ("--listen 127.0.0.1:8880", "already in use"),
        ("--language xx", "invalid choice"),
        ("--voice gone.onnx", "gone.onnx is missing"),
        ("--voice junk.onnx --whisper none", "cannot load junk.onnx"),
        ("--voice nl_NL-pim-medium", "--models FOLDER"),
        ("--models .", f"{FEMALE}.onnx is missing"),
        ("--whisper huge", "unknown Whisper model"),
        ("--whisper junk.onnx", "not a Whisper model"),
        ("--whisper .", "lacks config.json"),
        ("--key-file empty", "is empty"),
        ("--key-file gone", "No such file"),
    ],
)
def test_a_bad_start_says_why(server, tmp_path, options, problem):
    for name, text in [("junk.onnx", "junk"), ("junk.onnx.json", "{}"), ("empty", "\n")]:
        (tmp_path / name).write_text(text)
    host, _ = address(server.address)
    command = [SERVE, "--listen", f"{host}:{free_port()}", *options.split()]
    env = serve_environment(HF_ENDPOINT=f"http://{host}:{free_port()}")
    done = subprocess.run(
        command, cwd=tmp_path, env=env, capture_output=True, text=True, timeout=120
    )
    assert done.returncode and problem in done.stderr and "Traceback" not in done.stderr
