"""Finds tones in recordings."""

import array
import math
import struct

# How long the pieces are that are looked at, in seconds.
PIECE = 0.1

# The share of a piece's energy that its tone must have.
SHARE = 0.5

# The lowest amplitude that counts as sound.
LOUD = 300

# The channels and the sample rate in a WAV header. Its lengths are zero until the call ends.
HEADER = struct.Struct("<22xHI16x")


def heard(path, tone):
    """For how many seconds a recording contains a tone, so far."""
    data = path.read_bytes()
    if len(data) < HEADER.size:
        return 0.0
    channels, rate = HEADER.unpack_from(data)
    samples = array.array("h", data[HEADER.size : len(data) // 2 * 2])[::channels]
    length = int(rate * PIECE)
    pieces = range(0, len(samples) - length, length)
    return PIECE * sum(has_tone(samples[i : i + length], rate, tone) for i in pieces)


def has_tone(samples, rate, tone):
    """Whether a tone dominates (Goertzel's algorithm)."""
    energy = sum(sample * sample for sample in samples) / len(samples)
    if energy < LOUD * LOUD / 2:
        return False
    factor = 2 * math.cos(2 * math.pi * tone / rate)
    before = last = 0.0
    for sample in samples:
        before, last = last, sample + factor * last - before
    power = last * last + before * before - factor * last * before
    return 2 * power / len(samples) ** 2 > SHARE * energy
