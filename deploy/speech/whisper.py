"""Transcribes the WAV file on stdin: `whisper.py MODEL LANGUAGE`, where `auto` detects it.

Without a language, it checks the model and lists the languages. The server starts it for each
file: a process has its own priority, can be killed, and takes no memory between messages.
"""

import os
import re
import sys
import wave

import numpy as np
import soxr
from pywhispercpp.model import Model

RATE = 16_000
# Whisper invents words for silence. This peak is -46 dBFS.
SILENCE = 0.005
# What is kept of the silence at each end, in samples.
MARGIN = RATE // 4
# Half of the cores remain for speech, and whisper.cpp gains little from more than four.
THREADS = max(1, min(4, len(os.sched_getaffinity(0)) // 2))


def transcribe(model: Model, language: str) -> str:
    sys.stdin.buffer.seek(0)
    with wave.open(sys.stdin.buffer) as reader:
        # A streamed file's header claims 4 GiB.
        frames = reader.readframes(min(reader.getnframes(), os.fstat(0).st_size))
        audio = np.frombuffer(frames, "<i2", len(frames) // 2).astype(np.float32) / 32768
        audio = soxr.resample(audio, reader.getframerate(), RATE)
    loud = np.flatnonzero(np.abs(audio) > SILENCE)
    if not loud.size:
        return ""
    audio = audio[max(0, loud[0] - MARGIN) : loud[-1] + MARGIN]
    text = " ".join(segment.text for segment in model.transcribe(audio, language=language))
    # Such as [BLANK_AUDIO] and [Music].
    return " ".join(re.sub(r"\[[^]]*\]", " ", text).split())


def main(path: str, language: str | None = None) -> None:
    # Piper gets nine tenths of a shared core. At 19, a busy machine would never finish a message.
    os.nice(10)
    # With the text so far as context, it continues that text into a pause, over and over.
    model = Model(path, n_threads=THREADS, n_max_text_ctx=0, print_progress=False)
    text = transcribe(model, language) if language else " ".join(Model.available_languages())
    sys.stdout.buffer.write(text.encode())


if __name__ == "__main__":
    main(*sys.argv[1:])
