"""A bot made of pipecat's own parts, as for Twilio. It knows nothing of fipple.

    bot.py PORT REST-URL API-KEY

It greets with a tone. The key 1 makes it repeat what it hears, or stop that. The key 2 makes it
talk for a minute, 3 interrupts it, 4 hands the caller over, and 9 ends the call over Twilio's REST.
"""

import math
import sys

import uvicorn
from fastapi import FastAPI, WebSocket
from pipecat.frames import frames
from pipecat.pipeline.pipeline import Pipeline
from pipecat.pipeline.worker import PipelineParams, PipelineWorker
from pipecat.processors.frame_processor import FrameDirection, FrameProcessor
from pipecat.runner.utils import parse_telephony_websocket
from pipecat.serializers.twilio import TwilioFrameSerializer
from pipecat.transports.websocket.fastapi import FastAPIWebsocketParams, FastAPIWebsocketTransport
from pipecat.workers.runner import WorkerRunner

RATE = 8000

# The frequencies of `announcement` and `stranger` in media.py.
GREETING_HZ, SPEECH_HZ = 1900, 2350

port, rest_url, api_key = sys.argv[1:]
app = FastAPI()


def tone(frequency, seconds):
    samples = (round(6000 * math.sin(2 * math.pi * frequency * at / RATE)) for at in range(RATE))
    second = b"".join(sample.to_bytes(2, "little", signed=True) for sample in samples)
    return frames.OutputAudioRawFrame(second * seconds, RATE, 1)


class Bot(FrameProcessor):
    """Takes the place of speech recognition, a language model and a voice."""

    repeats = False

    async def process_frame(self, frame, direction):
        await super().process_frame(frame, direction)
        await self.push_frame(frame, direction)
        if isinstance(frame, frames.InputAudioRawFrame) and self.repeats:
            await self.push_frame(frames.OutputAudioRawFrame(frame.audio, frame.sample_rate, 1))
        key = frame.button.value if isinstance(frame, frames.InputDTMFFrame) else None
        if key == "1":
            self.repeats = not self.repeats
        elif key == "2":
            await self.push_frame(tone(SPEECH_HZ, 60))
        elif key == "3":
            await self.broadcast_interruption()
        elif key == "4":
            order = {"event": "hand_over", "hand_over": {"to": "sales"}}
            await self.push_frame(frames.OutputTransportMessageFrame(order))
        elif key == "9":
            await self.push_frame(frames.EndWorkerFrame(), FrameDirection.UPSTREAM)


@app.websocket("/ws")
async def call(websocket: WebSocket):
    await websocket.accept()
    kind, about = await parse_telephony_websocket(websocket)
    print("call", kind, about["from"], about["to"], flush=True)
    serializer = TwilioFrameSerializer(
        about["stream_id"], about["call_id"], about["body"]["account"], api_key, base_url=rest_url
    )
    settings = FastAPIWebsocketParams(
        audio_in_enabled=True, audio_out_enabled=True, serializer=serializer
    )
    transport = FastAPIWebsocketTransport(websocket, settings)
    rates = PipelineParams(audio_in_sample_rate=RATE, audio_out_sample_rate=RATE)
    worker = PipelineWorker(Pipeline([transport.input(), Bot(), transport.output()]), params=rates)

    @transport.event_handler("on_client_connected")
    async def greet(*_):
        await worker.queue_frame(tone(GREETING_HZ, 4))

    runner = WorkerRunner(handle_sigint=False)
    await runner.add_workers(worker)
    await runner.run()


uvicorn.run(app, host="127.0.0.1", port=int(port))
