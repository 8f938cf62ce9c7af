"""Offers and answers of scripted parties (RFC 3264)."""

import re

from rig.codecs import CODECS

STATIC = {"0": "PCMU/8000", "8": "PCMA/8000", "9": "G722/8000"}

BOUNDARY = "part"


def formats(sdp):
    """The payload types of the first audio stream in order, by names such as `PCMU/8000`."""
    listed = re.search(r"m=audio \d+ \S+ ([\d ]+)", sdp)
    names = STATIC | dict(re.findall(r"a=rtpmap:(\d+) ([^/]+/\d+)", sdp))
    return {names.get(it, it).upper(): int(it) for it in (listed[1].split() if listed else [])}


def key(codec):
    return f"{codec.name}/{codec.clock}"


def dtmf(codec, known):
    """Phones fall back to 8 kHz if the other side has no DTMF at the codec's clock rate."""
    name = f"TELEPHONE-EVENT/{codec.clock}"
    return name if name in known or not known else "TELEPHONE-EVENT/8000"


def shared(quirks, offered, is_offer):
    """The codec that a party uses after it has read these formats, if it has any of them."""
    own = [CODECS[name] for name in quirks.codecs if key(CODECS[name]) in offered]
    if not (is_offer and quirks.has_own_order):
        own.sort(key=lambda codec: list(offered).index(key(codec)))
    return next(iter(own), None)


def media(port, codecs, payloads, dtmf_payload):
    """The audio stream. `payloads` are those that the dialog already uses."""
    usual = {key(it): (it.payload, it.rtpmap) for it in codecs}
    for name in (dtmf(codec, payloads) for codec in codecs):
        usual[name] = (dtmf_payload if name.endswith("/8000") else 110, name.lower())
    maps, spare = {}, iter(range(120, 127))
    for name, (payload, rtpmap) in usual.items():
        free = next(spare) if payload in payloads.values() else payload
        maps[payloads.get(name, free)] = rtpmap
    lines = [f"m=audio {port} RTP/AVP {' '.join(map(str, maps))}"]
    lines += [f"a=rtpmap:{payload} {rtpmap}" for payload, rtpmap in maps.items()]
    return "".join(f"{line}\r\n" for line in lines)


def with_location(sdp):
    parts = {"sdp": sdp, "pidf+xml": '<presence entity="pres:caller@telco.example"/>'}
    part = "--{}\r\nContent-Type: application/{}\r\n\r\n{}\r\n"
    return "".join(part.format(BOUNDARY, *it) for it in parts.items()) + f"--{BOUNDARY}--\r\n"


def direction_for(offer):
    """The line that answers an offer's direction (RFC 3264)."""
    answers = {"sendonly": "recvonly", "recvonly": "sendonly", "inactive": "inactive"}
    return "".join(f"a={answer}\r\n" for asked, answer in answers.items() if f"a={asked}" in offer)
