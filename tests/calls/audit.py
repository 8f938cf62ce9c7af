"""Compares what fipple has written about a call with what its parties did and heard."""

import io
import math
import re
import time
import wave
from array import array
from decimal import Decimal

from media import RATE, share

GREGORIAN_1970_S = 62167219200

# Two tones in one channel have half of its energy each.
MIXED_SHARE = 0.3


def money(office, records):
    """The trunk's clock, prices, costs, the ledger and the balance agree."""
    paid = [leg for leg in office.legs if leg.peer is office.provider.trunk and leg.request]
    seconds = [math.ceil(leg.sound.ended - leg.answered) for leg in paid if leg.status == 200]
    credit, ids = office.rest("GET", "credit"), {record["uuid"] for record in records}
    ledger = office.rest("GET", "ledgers/per-minute-voip")
    cents = {
        "price": 100 * sum(Decimal(record.get("price", 0)) for record in records),
        "cost x 2": 200 * sum(Decimal(record.get("cost", 0)) for record in records),
        "ledger": round(-100 * sum(entry["amount"] for entry in ledger if entry["id"] in ids)),
        "balance": 100 * (Decimal(office.balance) - Decimal(credit["balance"])),
    }
    if len(set(cents.values())) > 1 or abs(cents["price"] - sum(seconds)) > len(seconds):
        yield f"money: the trunk has counted {seconds}, and fipple {cents}"
    if Decimal(credit["reserved"]):
        yield "money: credit stays reserved"


def pieces(content):
    """A tenth of a second from each fifth of a WAV file, with all channels mixed."""
    with wave.open(io.BytesIO(content)) as file:
        channels, samples = file.getnchannels(), array("h", file.readframes(file.getnframes()))
    mixed = list(map(sum, zip(*(samples[one::channels] for one in range(channels)), strict=True)))
    return [mixed[at : at + RATE // 10] for at in range(0, len(mixed) - RATE // 10, RATE // 5)]


def has_conversation(recording, legs):
    def has_both(samples):
        energy = sum(sample * sample for sample in samples)
        return energy and all(share(samples, energy, leg.sound.plays) > MIXED_SHARE for leg in legs)

    return any(map(has_both, recording))


def recordings(office):
    """The audio of each recording since `begin`; None for one that has none."""
    listed = office.rest("GET", "recordings?paginate=false&full_docs=true")
    node, files = next(iter(office.cluster.nodes)), []
    for one in listed:
        if one["timestamp"] - GREGORIAN_1970_S >= office.since_ms // 1000:
            path = f"/v2/accounts/{office.id}/recordings/{one['id']}/raw"
            try:
                files.append(pieces(office.cluster.ask(node, "GET", path)))
            except OSError:
                files.append(None)
    return files


def recorded(office, _records):
    """Each conversation is in one recording."""
    files = recordings(office)
    if None in files:
        yield "recording: one has no audio"
    for legs in office.talks:
        copies = sum(has_conversation(file or [], legs) for file in files)
        if copies != 1:
            yield f"recording: {copies} have {legs[0].party} with {legs[1].party}"


def listed(office, _records):
    """The call is listed once, not as missed, and for everybody who has talked."""
    calls, talkers = office.calls(), {leg.party for legs in office.talks for leg in legs}
    if len(calls) != 1:
        yield f"list: {len(calls)} calls"
        return
    if (named := {leg["number"] for leg in calls[0]["legs"] if leg["has_talked"]}) - {
        "agent"
    } != talkers:
        yield f"list: {sorted(named)} have talked, instead of {sorted(talkers)}"
    if office.calls("missed=true"):
        yield "list: it is missed"
    for name in sorted(talkers & set(office.users)):
        if not office.calls(f"user={office.users[name]}"):
            yield f"list: {name} has no call"
    story = office.rest("GET", f"calls/{calls[0]['id']}/story")
    text = " | ".join(moment["text"] for moment in story["moments"])
    if left := [name for name in talkers if not re.search(rf"(?<!\d){re.escape(name)}\b", text)]:
        yield f"timeline: {left} are not in {text}"


def audit(office, checks=(money, recorded, listed)):
    """Hangs up, and returns what is still wrong when the nodes have had time to collect."""
    office.finish()
    faults = []
    for check in checks:
        for _ in range(8):
            if not (found := list(check(office, office.own_records()))):
                break
            time.sleep(2)
        faults += found
    return faults
