"""The tone detector, for audio at 8 kHz."""

import functools
import io
import math
import wave
from array import array
from operator import mul

RATE = 8000
# Audio is judged in pieces of this length, in seconds.
PIECE_S = 0.1
# The lowest RMS amplitude that is not silence.
LOUD = 150


@functools.cache
def waves(frequency):
    """A second of its sine and cosine. Whole numbers of Hz fit a second, so it can repeat."""
    angles = [2 * math.pi * frequency * place / RATE for place in range(RATE)]
    return [list(map(function, angles)) for function in (math.sin, math.cos)]


def energy_of(samples, loud=LOUD):
    """Zero for silence."""
    energy = sum(map(mul, samples, samples))
    return energy if energy >= loud * loud * len(samples) else 0


def share(samples, energy, frequencies):
    """How much of the energy these frequencies have."""
    power = sum(sum(map(mul, samples, it)) ** 2 for one in frequencies for it in waves(one))
    return 2 * power / len(samples) / energy


def has_tone(samples, frequency, least_share, loud=LOUD):
    energy = energy_of(samples, loud)
    return bool(energy) and share(samples, energy, [frequency]) > least_share


def wav_of(second, seconds):
    """A WAV file that repeats a second of samples."""
    with io.BytesIO() as file:
        with wave.open(file, "wb") as writer:
            writer.setparams((1, 2, RATE, 0, "NONE", ""))
            writer.writeframes(array("h", second).tobytes() * seconds)
        return file.getvalue()
