"""Compares what fipple has written about a call with what its parties did and heard."""

import csv
import io
import json
import math
import re
import time
import wave
from array import array
from contextlib import suppress
from decimal import Decimal
from urllib.parse import quote

from rig.media import SOUNDS
from rig.office import CONTACT
from rig.rest import Failed
from rig.tones import RATE, has_tone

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
    if "postpaid" in office.settings:
        del cents["ledger"], cents["balance"]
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
        return all(has_tone(samples, SOUNDS[leg.sound.plays][0], MIXED_SHARE) for leg in legs)

    return any(map(has_both, recording))


def recordings(office, path="recordings", query=""):
    """The audio of each recording since `begin`; None for one that has none."""
    since = int(office.since_ms // 1000) + GREGORIAN_1970_S
    listed = office.rest("GET", f"{path}?paginate=false&created_from={since}&{query}")
    for name in {one["id"] for one in listed} - set(office.audio):
        with suppress(OSError, Failed):
            content = office.provider.ask("GET", f"accounts/{office.id}/recordings/{name}/raw")
            office.audio[name] = pieces(content)
    return [office.audio.get(one["id"]) for one in listed]


def recorded(office, records):
    """Each conversation is in one of the call's recordings, if the account wants that. A search for
    an outside party finds it, unless another switch has made the transfer."""
    ids = [one for call in office.calls() for one in [call["id"], *call["aliases"]]]
    files = recordings(office, query=f"filter_call={quote(json.dumps(ids))}")
    is_local = all(record["switch"] == "fs1" for record in records)
    if None in files:
        yield "recording: one has no audio"
    for legs in office.talks:
        copies = [file for file in files if has_conversation(file or [], legs)]
        if len(copies) != ("unrecorded" not in office.settings):
            yield f"recording: {len(copies)} have {legs[0].party} with {legs[1].party}"
        for party in {leg.party for leg in legs if copies and is_local} - set(office.phones):
            if copies[0] not in recordings(office, query=f"text={quote(party)}"):
                yield f"recording: {party} does not find {legs[0].party} with {legs[1].party}"


def labeled(office, records):
    """No outside party has called itself."""
    for record in records:
        is_trunk = record["facts"]["kind"] == "pstn"
        # A history can forward the mobile of 109 to itself.
        is_once = [leg.party for leg in office.legs].count(record["callee_id_number"]) == 1
        if is_trunk and is_once and record["caller_id_number"] == record["callee_id_number"]:
            yield f"record: {record['callee_id_number']} has called itself"


def listed(office, _records):
    """The call is listed once, not as missed, and for everybody who has talked."""
    calls, talkers = office.calls(), {leg.party for legs in office.talks for leg in legs}
    # A hangup can leave a consultation without its transfer, and a conversation unheard.
    is_whole = not office.is_cut_short
    if len(calls) != office.call_count and (is_whole or len(calls) not in (1, 2)):
        yield f"list: {len(calls)} calls"
        return
    legs = [leg for call in calls for leg in call["legs"]]
    named = {leg["number"] for leg in legs if leg["has_talked"]} - {"agent"}
    if named != talkers if is_whole else named < talkers:
        yield f"list: {sorted(named)} have talked, instead of {sorted(talkers)}"
    if any(call["is_partial"] for call in calls):
        yield "list: a leg has no record"
    first = min(calls, key=lambda call: call["legs"][0]["started_at_ms"])
    if (talkers or is_whole) and first["id"] in [it["id"] for it in office.calls("missed=true")]:
        yield "list: it is missed"
    for name in sorted(talkers & set(office.users)):
        if not office.calls(f"user={office.users[name]}"):
            yield f"list: {name} has no call"
    stories = [office.rest("GET", f"calls/{call['id']}/story") for call in calls]
    text = " | ".join(moment["text"] for story in stories for moment in story["moments"])
    if left := [name for name in talkers if not re.search(rf"(?<!\d){re.escape(name)}\b", text)]:
        yield f"timeline: {left} are not in {text}"
    # A restored call gets its owner anew, even if a merge had moved it.
    has_reason = office.cluster.killed or office.provider.switch.killed
    if "takes the call over" in text and not has_reason:
        yield f"timeline: no node has died in {text}"


def agreed(office, _records):
    """Each person's outcome is what their phone did, and is the same in every view."""
    calls = {call["id"]: call for call in office.calls()}
    talkers = {leg.party for legs in office.talks for leg in legs}
    off_hook = {leg.party for leg in office.legs if leg.status == 200}
    for name, user in office.users.items():
        outcomes = {
            key: call["user_outcomes"][user]
            for key, call in calls.items()
            if user in call["user_outcomes"]
        }
        has_talked = {"placed", "answered"} & set(outcomes.values())
        if name in talkers and not has_talked and not office.is_cut_short:
            yield f"outcome: {name} has talked, but has {outcomes}"
        if "answered" in outcomes.values() and name not in off_hook:
            yield f"outcome: {name} has not answered, but has {outcomes}"
        if outcomes:
            for fault in disagreements(office, user, outcomes, calls):
                yield f"outcome: {name} has {outcomes}, but {fault}"


def disagreements(office, user, outcomes, calls):
    """What a user's own views say differently."""
    missed = {key for key, outcome in outcomes.items() if outcome == "missed"}
    own = {call["id"]: call["result"] for call in office.calls(f"user={user}")}
    if set(own) != set(outcomes):
        yield f"their list has {own}"
    path = f"/v2/accounts/{office.id}/calls?user={user}&accept=csv"
    since = f"&created_from={int(office.since_ms / 1000) + GREGORIAN_1970_S}"
    text = office.cluster.at().fetch("GET", path + since).decode("utf-8-sig")
    rows = csv.DictReader(io.StringIO(text), delimiter=";")
    exported = {row["Call ID"]: row["Result"].replace(" ", "_") for row in rows}
    if any(exported.get(key) != result for key, result in own.items()):
        yield f"their export has {exported}"
    views = {
        "their list": {key for key, result in own.items() if result == "missed"},
        "their missed calls": {call["id"] for call in office.calls(f"user={user}&missed=true")},
        "missed_by": {key for key, call in calls.items() if user in call["missed_by"]},
    }
    for view, found in views.items():
        if found != missed:
            yield f"{view} has {found} as missed"
    for call in office.calls(f"user={user}"):
        is_elsewhere = outcomes.get(call["id"]) == "answered_elsewhere"
        if is_elsewhere and (call["result"] == "answered" or call["talk_ms"]):
            yield f"their list counts a colleague's call as theirs: {call}"
    totals = office.rest("GET", f"calls/totals?user={user}{since}")
    if any(totals[result] != [*exported.values()].count(result) for result in exported.values()):
        yield f"their totals are {totals}"


def discreet(office, _records):
    """No trunk gets a contact's name, not even in the hex that switches send each other."""
    ids, names = {leg.id for leg in office.legs}, (CONTACT, CONTACT.encode().hex())
    for message in list(office.provider.trunk.messages) if office.contact else []:
        lines = [*message.lines, message.body] if message.header("Call-ID") in ids else []
        if found := [line for line in lines if any(name in line for name in names)]:
            yield f"privacy: the trunk gets {found} in {message.start}"


CHECKS = (money, recorded, labeled, listed, agreed, discreet)


def audit(office, checks=CHECKS):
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
