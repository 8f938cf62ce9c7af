"""The server in deploy/speech, with real Piper voices and Whisper."""

import contextlib
import http.client
import json
import os
import random
import re
import signal
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple

import pytest

from rig.installed import REPOSITORY, environment
from rig.ports import HOST, free_address
from rig.tones import wav_of
from rig.waiting import wait_for

SERVE = REPOSITORY / "deploy/speech/serve"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "fipple-tests")
MODELS, PYTHON = CACHE / "fipple-speech/models", CACHE / "fipple-speech/venv/bin/python"
# `tests/run install` downloads the models, this one last.
needs_speech = pytest.mark.needs(str(MODELS / "ggml-base.bin"))
DIGITS = "zero one two three four five six seven eight nine"


class Reply(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def problem(self):
        return json.loads(self.body)["error"]["message"]


def random_number():
    """Even in Piper's own file, Whisper can write a repeated digit once, and a nine twice."""
    return "".join(random.sample("012345678", 6))


def digits_in(text):
    """Whisper writes a number as 472, 4-7-2 or "four, seven, two"."""
    names = DIGITS.split()
    found = re.findall(rf"\d|\b(?:{'|'.join(names)})\b", text.lower())
    return "".join(it if it.isdigit() else str(names.index(it)) for it in found)


def serve_environment(**more):
    inherited = {name: it for name, it in environment().items() if name != "SPEECH_API_KEY"}
    return inherited | {"XDG_CACHE_HOME": str(CACHE)} | more


class SpeechServer:
    """A `with` block starts it with these options of `serve`. `url` is for the speech document."""

    def __init__(self, *options, key=None, address=None):
        self.options, self.key, self.address = options, key, address or free_address(HOST)
        self.url, self.process = f"http://{self.address}/v1", None
        self.log_file = Path(tempfile.mkdtemp(prefix="speech-"), "log")

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.kill()

    def start(self):
        """Returns once it is ready. After `kill`, it comes back at the same address."""
        command = [SERVE, "--listen", self.address, *self.options]
        env = serve_environment(**({"SPEECH_API_KEY": self.key} if self.key else {}))
        with self.log_file.open("a") as log:
            before = len(self.log())
            self.process = subprocess.Popen(
                command, env=env, stdout=log, stderr=log, start_new_session=True
            )

        def is_ready():
            assert self.process.poll() is None, self.log()
            return "fipple docs put" in self.log()[before:]

        try:
            wait_for("the speech server starts", is_ready, 120)
        except BaseException:
            self.kill()
            raise
        return self

    def kill(self):
        """Ends it and its Whisper process, as a crash does."""
        if self.process:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()
            self.process = None

    def restart(self):
        self.kill()
        self.start()

    def log(self):
        """Each request has a line such as `POST /v1/audio/speech 200 412 ms`."""
        return self.log_file.read_text()

    def send(self, route, body, headers):
        """Returns the connection, without waiting for the response."""
        key = {"Authorization": f"Bearer {self.key}"} if self.key else {}
        connection = http.client.HTTPConnection(self.address, timeout=300)
        connection.request("POST", f"/v1/audio/{route}", body, key | headers)
        return connection

    def post(self, route, body, headers):
        with contextlib.closing(self.send(route, body, headers)) as connection:
            response = connection.getresponse()
            return Reply(response.status, response.headers, response.read())

    def speak(self, text, language="en-us", **fields):
        """The reply to a request like fipple's."""
        usual = {"model": "tts-1", "input": text, "voice": "alloy", "response_format": "wav"}
        headers = {"Content-Type": "application/json", "Content-Language": language}
        return self.post("speech", json.dumps(usual | fields), headers)

    def transcribe(self, audio, language="en"):
        """The text in the bytes of a WAV file, or in a sequence of 16-bit samples at 8 kHz."""
        wav = audio if isinstance(audio, bytes) else wav_of(audio, 1)
        reply = self.post("transcriptions", *form(wav, language=language))
        assert reply.status == 200, reply.problem
        return json.loads(reply.body)["text"]


def form(wav, **fields):
    """The body and the headers of a transcription request. Empty fields are left out."""
    boundary, fields = os.urandom(16).hex(), {"model": "whisper-1"} | fields
    start = f"--{boundary}\r\nContent-Disposition: form-data; name="
    head = "".join(f'{start}"{name}"\r\n\r\n{it}\r\n' for name, it in fields.items() if it)
    head += f'{start}"file"; filename="audio.wav"\r\nContent-Type: audio/wav\r\n\r\n'
    body = head.encode() + wav + f"\r\n--{boundary}--\r\n".encode()
    return body, {"Content-Type": f"multipart/form-data; boundary={boundary}"}
