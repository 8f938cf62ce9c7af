"""The ways in which real phones and carriers differ."""

from typing import NamedTuple

HOLDS = ("sendonly", "inactive", "0.0.0.0")

# Each provisional response: its status, and whether it has SDP.
ALERTS = (
    ((180, False),),
    ((183, False),),
    ((183, True),),
    ((180, True),),
    ((180, False), (183, True)),
    ((183, True), (180, False)),
)

NARROWBAND = (("PCMU",), ("PCMA",), ("PCMA", "PCMU"), ("PCMU", "PCMA"))
WIDEBAND = (("G722", "PCMA", "PCMU"), ("PCMU", "G722"), ("OPUS", "G722", "PCMU", "PCMA"))


class Quirks(NamedTuple):
    codecs: tuple = ("PCMU",)
    # It answers with its own favorite, not with the offer's first codec.
    has_own_order: bool = False
    dtmf_payload: int = 101
    # Its INVITE has no SDP, or a location beside it.
    offers_late: bool = False
    is_multipart: bool = False
    holds_with: str = HOLDS[0]
    resumes_without_sdp: bool = False
    alerts: tuple = ALERTS[0]


def draw(dice, is_carrier):
    return Quirks(
        codecs=dice.choice(NARROWBAND + (WIDEBAND[:1] if is_carrier else WIDEBAND * 2)),
        has_own_order=dice.random() < 0.3,
        dtmf_payload=dice.choice((101, 101, 96, 127)),
        offers_late=dice.random() < 0.2,
        is_multipart=is_carrier and dice.random() < 0.3,
        holds_with=dice.choice(HOLDS),
        resumes_without_sdp=dice.random() < (0.5 if is_carrier else 0.2),
        alerts=dice.choice(ALERTS if is_carrier else ALERTS[:1]),
    )
