"""Writes down both sides of calls, and voicemail, with a speech model on this machine."""

import asyncio
import base64
import json
from concurrent.futures import ThreadPoolExecutor

import numpy as np
from transformers import pipeline
from websockets.asyncio.server import ServerConnection, serve

model, worker = pipeline(model="openai/whisper-base"), ThreadPoolExecutor(1)
BITS = ~np.arange(256)  # SAMPLES has what each byte of mu-law stands for.
SAMPLES = ((((BITS & 15) * 8 + 132) << (BITS >> 4 & 7)) - 132) * np.where(BITS & 128, -1, 1) / 32768


def write_down(track: str, sound: np.ndarray) -> str:
    wide = np.interp(np.arange(0, len(sound), 0.5), np.arange(len(sound)), sound)  # 16 kHz
    text = model(wide)["text"].strip()
    print(f"{track}: {text}", flush=True)
    return text


async def listen(socket: ServerConnection) -> None:
    await socket.recv()  # "connected"
    is_voicemail = "message_id" in json.loads(await socket.recv())["start"]["customParameters"]
    said, texts = {}, []

    def end_sentence(track: str) -> None:
        if np.abs(sound := said.pop(track)).max() > 0.02:
            texts.append(asyncio.wrap_future(worker.submit(write_down, track, sound)))

    while (message := json.loads(await socket.recv()))["event"] != "stop":
        if media := message.get("media"):
            frame = SAMPLES[list(base64.b64decode(media["payload"]))]
            sound = said[media["track"]] = np.append(said.get(media["track"], []), frame)
            if np.abs(sound[-5600:]).max() < 0.02 or len(sound) > 200_000:  # a pause, or 25 s
                end_sentence(media["track"])
    for track in list(said):
        end_sentence(track)
    if is_voicemail:
        text = " ".join(await asyncio.gather(*texts))
        await socket.send(json.dumps({"event": "transcript", "transcript": {"text": text}}))


async def main() -> None:
    await (await serve(listen, "127.0.0.1", 8765)).serve_forever()


asyncio.run(main())
