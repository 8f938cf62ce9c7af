"""The codecs of scripted parties. Each converts from and to PCMU, in which the rig judges audio."""

import ctypes
import ctypes.util
import functools
from array import array
from bisect import bisect_left

# The samples of a packet at 8 kHz, and of the longest one that Opus allows.
PACKET, LONGEST = 160, 960


def expand(byte):
    """The sample that a byte of PCMU stands for."""
    byte = ~byte & 0xFF
    size = (((byte & 0x0F) << 3) + 0x84) << ((byte & 0x70) >> 4)
    return 0x84 - size if byte & 0x80 else size - 0x84


def expand_alaw(byte):
    byte ^= 0x55
    size, segment = ((byte & 0x0F) << 4) + 8, (byte & 0x70) >> 4
    size = (size + 0x100) << (segment - 1) if segment else size
    return size if byte & 0x80 else -size


SAMPLES = [expand(byte) for byte in range(256)]


@functools.cache
def compression(law):
    """The byte for each sample. Negative samples index it from the end."""
    known = sorted((law(byte), byte) for byte in range(256))
    samples = [*range(0x8000), *range(-0x8000, 0)]
    return bytes(known[min(bisect_left(known, (sample, 0)), 255)][1] for sample in samples)


def linear(pcmu):
    return array("h", map(SAMPLES.__getitem__, pcmu)).tobytes()


def compressed(samples, law=expand):
    return bytes(map(compression(law).__getitem__, samples))


@functools.cache
def library(name):
    """FreeSWITCH needs both libraries, so they are installed."""
    return ctypes.CDLL(ctypes.util.find_library(name) or f"lib{name}.so")


def state(constructor, *arguments):
    constructor.restype = ctypes.c_void_p
    return ctypes.c_void_p(constructor(*arguments))


class Pcmu:
    name, payload, clock, rtpmap = "PCMU", 0, 8000, "PCMU/8000"
    encode = decode = staticmethod(bytes)


class Pcma:
    name, payload, clock, rtpmap = "PCMA", 8, 8000, "PCMA/8000"

    def __init__(self):
        self.to_alaw = compressed(SAMPLES, expand_alaw)
        self.to_ulaw = compressed(map(expand_alaw, range(256)))

    def encode(self, pcmu):
        return pcmu.translate(self.to_alaw)

    def decode(self, data):
        return data.translate(self.to_ulaw)


class G722:
    name, payload, clock, rtpmap = "G722", 9, 8000, "G722/8000"
    AT_8_KHZ = 1

    def __init__(self):
        self.dsp = library("spandsp")
        self.encoder = state(self.dsp.g722_encode_init, None, 64000, self.AT_8_KHZ)
        self.decoder = state(self.dsp.g722_decode_init, None, 64000, self.AT_8_KHZ)

    def encode(self, pcmu):
        out = ctypes.create_string_buffer(len(pcmu))
        return out[: self.dsp.g722_encode(self.encoder, out, linear(pcmu), len(pcmu))]

    def decode(self, data):
        out = (ctypes.c_int16 * len(data))()
        return compressed(out[: self.dsp.g722_decode(self.decoder, out, data, len(data))])


class Opus:
    name, payload, clock, rtpmap = "OPUS", 111, 48000, "opus/48000/2"
    # The application that takes the least CPU time.
    LOW_DELAY = 2051

    def __init__(self):
        self.opus = library("opus")
        self.encoder = state(self.opus.opus_encoder_create, 8000, 1, self.LOW_DELAY, None)
        self.decoder = state(self.opus.opus_decoder_create, 8000, 1, None)

    def encode(self, pcmu):
        out = ctypes.create_string_buffer(PACKET)
        return out[: self.opus.opus_encode(self.encoder, linear(pcmu), len(pcmu), out, PACKET)]

    def decode(self, data):
        out = (ctypes.c_int16 * LONGEST)()
        count = self.opus.opus_decode(self.decoder, data, len(data), out, LONGEST, 0)
        return compressed(out[: max(count, 0)])


CODECS = {codec.name: codec for codec in (Pcmu, Pcma, G722, Opus)}
