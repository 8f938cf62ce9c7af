"""Piper's voices: loading, choosing and speaking."""

import asyncio
import io
import json
import os
import wave
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np
import onnxruntime
from models import DEFAULT_VOICES, SetupError
from piper import PiperConfig, PiperVoice

OPENAI_VOICES = "alloy ash ballad cedar coral echo fable marin nova onyx sage shimmer verse"
# A voice's files do not say whether it is male. These are the speakers in the voices' names.
MALE = "alan bryce carlfm danny davefx gilles hfc_male joe john karlsson norman ryan thorsten tom"
# About 15 s. Memory grows with the square of a sentence's length, so longer ones are split.
PHONEMES_MAX = 300
SENTENCE_PAUSE_S = 0.2
THREADS_PER_SENTENCE = 2
# At least two, so that a caller's sentence does not wait behind a long text.
WORKERS = ThreadPoolExecutor(max(2, len(os.sched_getaffinity(0)) // THREADS_PER_SENTENCE))


class Voice:
    def __init__(self, model: Path) -> None:
        onnxruntime.disable_telemetry_events()
        options = onnxruntime.SessionOptions()
        options.intra_op_num_threads = THREADS_PER_SENTENCE
        # Threads that spin would take CPU time from a switch on this machine.
        options.add_session_config_entry("session.intra_op.allow_spinning", "0")
        self.name = model.stem
        self.is_male = not set(self.name.split("-")).isdisjoint(MALE.split())
        try:
            config = json.loads(Path(f"{model}.json").read_bytes())
            code: str = config.get("language", {}).get("code") or config["espeak"]["voice"]
            self.language = normalized(code)
            session = onnxruntime.InferenceSession(model, options, ["CPUExecutionProvider"])
            self.piper = PiperVoice(session, PiperConfig.from_dict(config))
            # The first sentence is slow, and no caller should wait for that.
            for piece in self.pieces("1 2 3 4 5 6 7 8 9 10"):
                self.render(piece)
        except Exception as error:  # ONNX Runtime's errors have no base of their own.
            raise SetupError(f"cannot load {model} as a Piper voice: {error}") from error

    def pieces(self, text: str) -> list[list[str]]:
        """The phonemes of each sentence. A long one is split between words, if it has any."""
        pieces = []
        for rest in self.piper.phonemize(text):
            while len(rest) > PHONEMES_MAX:
                spaces = (at for at in range(1, PHONEMES_MAX) if rest[at] == " ")
                end = max(spaces, default=PHONEMES_MAX)
                pieces.append(rest[:end])
                rest = rest[end:]
            pieces.append(rest)
        return [piece for piece in pieces if piece]

    def render(self, phonemes: list[str]) -> bytes:
        audio = np.asarray(self.piper.phoneme_ids_to_audio(self.piper.phonemes_to_ids(phonemes)))
        # With headroom, because resampling to 8 kHz overshoots.
        gain = 0.8 * 32767 / max(float(np.abs(audio).max()), 0.01)
        return bytes((audio * gain).astype("<i2"))

    async def speak(self, text: str) -> bytes:
        """A WAV file. Requests take turns by sentence, and a canceled one stops at the next."""
        run, rate = asyncio.get_running_loop().run_in_executor, self.piper.config.sample_rate
        pieces = await run(WORKERS, self.pieces, text)
        rendered = [await run(WORKERS, self.render, piece) for piece in pieces]
        pause = bytes(2 * int(rate * SENTENCE_PAUSE_S))
        file = io.BytesIO()
        with wave.open(file, "wb") as writer:
            writer.setparams((1, 2, rate, 0, "NONE", ""))
            # Punctuation alone has no phonemes, and a file without samples is no use to a switch.
            writer.writeframes(pause.join(rendered) or pause)
        return file.getvalue()


def normalized(tag: str) -> str:
    return tag.strip().lower().replace("_", "-")


def choose(voices: list[Voice], name: str, tag: str) -> Voice:
    """Without a language tag, the first voice's applies. LookupError says which option to add."""
    if named := next((voice for voice in voices if voice.name == name), None):
        return named
    loaded = ", ".join(voice.name for voice in voices)
    if name not in OPENAI_VOICES.split():
        raise LookupError(
            f"The voice {name[:60]!r} is not loaded. Add --voice with that name to the speech "
            f"server's command, or use one of alloy, onyx, {loaded}."
        )
    tag = normalized(tag[:35]) or voices[0].language
    language = tag.partition("-")[0]
    fitting = [voice for voice in voices if voice.language.partition("-")[0] == language]
    if not fitting:
        option = f"--language {language}" if language in DEFAULT_VOICES else "--voice NAME"
        raise LookupError(
            f"No voice for the language {tag!r} is loaded, only {loaded}. "
            f"Add {option} to the speech server's command."
        )
    return max(fitting, key=lambda it: (it.language == tag, it.is_male == (name == "onyx")))
