"""Transcribes both sides of calls, and voicemail, with the server in deploy/speech."""

import asyncio
import base64
import io
import json
import wave
from array import array

from aiohttp import ClientSession, FormData, web

URL = "http://127.0.0.1:8880/v1/audio/transcriptions"
LOUD = 650  # A lower peak is a pause.
MAGNITUDES = [(((bits & 15) * 8 + 132) << (bits >> 4)) - 132 for bits in range(127, -1, -1)]
SAMPLES = [-it for it in MAGNITUDES] + MAGNITUDES  # What each byte of mu-law stands for.
one_at_a_time = asyncio.Lock()  # The server's queue is short.


async def transcribe(track: str, samples: list[int]) -> str:
    with wave.open(file := io.BytesIO(), "wb") as writer:
        writer.setparams((1, 2, 8000, 0, "NONE", ""))
        writer.writeframes(array("h", samples))
    form = FormData({"model": "whisper-1"})  # With "language": "en", it skips detection.
    form.add_field("file", file.getvalue(), filename="utterance.wav")
    async with one_at_a_time, ClientSession() as client, client.post(URL, data=form) as response:
        response.raise_for_status()
        text: str = (await response.json())["text"]
    print(f"{track}: {text}", flush=True)
    return text


async def listen(request: web.Request) -> web.WebSocketResponse:
    socket = web.WebSocketResponse()
    await socket.prepare(request)
    await socket.receive_json()  # "connected"
    is_voicemail = "message_id" in (await socket.receive_json())["start"]["customParameters"]
    heard: dict[str, list[int]] = {}
    texts: list[asyncio.Task[str]] = []

    def end_utterance(track: str) -> None:
        if max(samples := heard.pop(track), default=0) > LOUD:
            texts.append(asyncio.create_task(transcribe(track, samples)))

    async for frame in socket:
        if (message := json.loads(frame.data))["event"] == "stop":
            break
        if media := message.get("media"):
            samples = heard.setdefault(media["track"], [])
            samples += (SAMPLES[byte] for byte in base64.b64decode(media["payload"]))
            # After a pause of 0.7 s, or after 25 s. Voicemail is faster in one piece.
            if not is_voicemail and (max(samples[-5600:]) < LOUD or len(samples) > 200_000):
                end_utterance(media["track"])
    for track in list(heard):
        end_utterance(track)
    if is_voicemail:
        text = " ".join(await asyncio.gather(*texts))
        await socket.send_json({"event": "transcript", "transcript": {"text": text}})
    await socket.close()
    await asyncio.gather(*texts)
    return socket


app = web.Application()
app.router.add_get("/", listen)
web.run_app(app, host="127.0.0.1", port=8765)
