"""OpenAI's routes for speech and transcription."""

import asyncio
import hmac
import json
import sys
import time
import traceback
import wave
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from subprocess import DEVNULL, PIPE
from typing import IO
from urllib.parse import quote

from aiohttp import web
from aiohttp.http import HttpProcessingError
from aiohttp.typedefs import Handler
from voices import Voice, choose

# OpenAI's limit, and room for it in JSON escapes.
CHARACTERS_MAX, JSON_BYTES_MAX = 4096, 64 << 10
# 35 minutes at 16 kHz.
UPLOAD_BYTES_MAX = 64 << 20
# A client that stalls must not keep its slot.
UPLOAD_TIMEOUT_S = 60
# Running and waiting. With more, clients would time out before their turn.
SPEECH_SLOTS, TRANSCRIPTION_SLOTS = 32, 8


class RequestError(Exception):
    """Its message is logged, so it must not quote what is spoken."""

    def __init__(self, message: str, status: int = 400) -> None:
        super().__init__(message)
        self.status = status


@dataclass
class Slots:
    free: int

    @contextmanager
    def take(self) -> Iterator[None]:
        if not self.free:
            raise RequestError("The speech server is busy. Try again later.", 503)
        self.free -= 1
        try:
            yield
        finally:
            self.free += 1


async def run_whisper(model: Path, *language: str, wav: IO[bytes] | int = DEVNULL) -> str:
    command = [sys.executable, "-B", "-E", str(Path(__file__).with_name("whisper.py")), str(model)]
    process = await asyncio.create_subprocess_exec(
        *command, *language, stdin=wav, stdout=PIPE, stderr=PIPE
    )
    try:
        text, log = await process.communicate()
    finally:
        if process.returncode is None:
            process.kill()
            await process.wait()
    # pywhispercpp raises nothing for that.
    if b"failed to load model" in log:
        raise RequestError(f"{model.name} is not a Whisper model in ggml format.", 500)
    if process.returncode:
        raise RequestError(
            f"Whisper failed with status {process.returncode}. Check that {model.name} fits in "
            "memory, and that an x86 CPU has AVX2.",
            500,
        )
    return text.decode()


def is_supported(file: IO[bytes]) -> bool:
    try:
        with wave.open(file, "rb") as wav:
            is_16_bit_mono = (wav.getsampwidth(), wav.getnchannels()) == (2, 1)
            return is_16_bit_mono and 8000 <= wav.getframerate() <= 48_000
    except (wave.Error, EOFError, RuntimeError):
        return False


@dataclass
class Api:
    voices: list[Voice]
    whisper: Path | None
    whisper_languages: list[str]
    key: bytes
    speaking: Slots = field(default_factory=lambda: Slots(SPEECH_SLOTS))
    transcribing: Slots = field(default_factory=lambda: Slots(TRANSCRIPTION_SLOTS))
    one_at_a_time: asyncio.Lock = field(default_factory=asyncio.Lock)

    def application(self) -> web.Application:
        @web.middleware
        async def middleware(request: web.Request, handler: Handler) -> web.StreamResponse:
            return await self.handle(request, handler)

        app = web.Application(middlewares=[middleware], client_max_size=UPLOAD_BYTES_MAX)
        app.router.add_post("/v1/audio/speech", self.speech)
        app.router.add_post("/v1/audio/transcriptions", self.transcription)
        return app

    async def handle(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Checks the key, turns errors into JSON, and logs one line."""
        # 499 remains if the client hangs up.
        began, status, problem = time.monotonic(), 499, ""
        try:
            self.authorize(request)
            response = await handler(request)
            status = response.status
            return response
        except RequestError as error:
            status, problem = error.status, str(error)
        except web.HTTPRequestEntityTooLarge as error:
            status, problem = error.status, error.text or error.reason
        except web.HTTPException as error:
            status = error.status
            problem = f"{error.reason}. Use POST /v1/audio/speech or /v1/audio/transcriptions."
        except TimeoutError:
            status, problem = 408, f"The request did not arrive within {UPLOAD_TIMEOUT_S} s."
        except Exception as error:
            # Without the exception's message, which may quote the text.
            traceback.print_tb(error.__traceback__)
            status, problem = 500, f"{type(error).__name__}: see the speech server's log."
        finally:
            took = f"{(time.monotonic() - began) * 1000:.0f} ms"
            line = f"{request.method} {request.rel_url.raw_path[:60]} {status} {took} {problem}"
            print(line.rstrip(), file=sys.stderr)
        kind = "invalid_request_error" if status < 500 else "server_error"
        body = {"error": {"message": problem, "type": kind}}
        headers = {401: {"WWW-Authenticate": "Bearer"}, 503: {"Retry-After": "10"}}
        return web.json_response(body, status=status, headers=headers.get(status))

    def authorize(self, request: web.Request) -> None:
        scheme, _, key = request.headers.get("Authorization", "").partition(" ")
        matches = hmac.compare_digest(key.encode(errors="replace"), self.key)
        if self.key and not (matches and scheme.lower() == "bearer"):
            raise RequestError("Wrong or missing key. Set api_key in the speech document.", 401)

    async def speech(self, request: web.Request) -> web.Response:
        with self.speaking.take():
            async with asyncio.timeout(UPLOAD_TIMEOUT_S):
                body = await request.clone(client_max_size=JSON_BYTES_MAX).read()
            try:
                fields = json.loads(body)
            except (ValueError, RecursionError):
                fields = None
            if not isinstance(fields, dict):
                raise RequestError("The body must be a JSON object.")
            text = fields.get("input")
            if not isinstance(text, str) or not text.strip() or len(text) > CHARACTERS_MAX:
                raise RequestError(f"input must be a text of 1 to {CHARACTERS_MAX} characters.")
            if fields.get("response_format", "wav") != "wav":
                raise RequestError("response_format must be wav.")
            language = request.headers.get("Content-Language", "")
            try:
                voice = choose(self.voices, str(fields.get("voice", "alloy")), language)
            except LookupError as error:
                raise RequestError(str(error)) from error
            began = time.monotonic()
            # espeak-ng cannot take a NUL or half of a surrogate pair.
            wav = await voice.speak("".join(it if it.isprintable() else " " for it in text))
        timing = f"tts;dur={(time.monotonic() - began) * 1000:.0f}"
        headers = {"Server-Timing": timing, "Piper-Voice": quote(voice.name)}
        return web.Response(body=wav, content_type="audio/wav", headers=headers)

    async def transcription(self, request: web.Request) -> web.Response:
        if not self.whisper:
            raise RequestError("Transcription is off. Start the server with --whisper base.")
        with self.transcribing.take():
            try:
                async with asyncio.timeout(UPLOAD_TIMEOUT_S):
                    form = await request.post()
            except (ValueError, LookupError, AssertionError, HttpProcessingError) as error:
                raise RequestError("The body must be multipart/form-data.") from error
            upload, language = form.get("file"), form.get("language") or "auto"
            if not isinstance(upload, web.FileField):
                raise RequestError("Send multipart/form-data with a file, and give it a filename.")
            if not is_supported(upload.file):
                raise RequestError("file must be a WAV file: 16-bit PCM, mono, 8 to 48 kHz.")
            if language != "auto" and language not in self.whisper_languages:
                raise RequestError("language must be an ISO 639-1 code that Whisper knows.")
            if form.get("response_format", "json") != "json":
                raise RequestError("response_format must be json.")
            async with self.one_at_a_time:
                text = await run_whisper(self.whisper, str(language), wav=upload.file)
        return web.json_response({"text": text})
