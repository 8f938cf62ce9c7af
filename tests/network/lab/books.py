"""Compares CDRs, the ledger and the balance with the legs that were up, and the trunk's clock."""

import json
import math
import time
from collections import Counter
from decimal import Decimal

from .firm import PAID

# How far the times of a CDR may be from those that the switch had for its leg.
TOLERANCE_MS = 1000


def channels(pbx):
    """The variables of each SIP leg, by UUID."""
    rows = json.loads(pbx.api("show channels as json")).get("rows", [])
    uuids = [row["uuid"] for row in rows if row["name"].startswith("sofia/")]
    return {uuid: json.loads(pbx.api(f"uuid_dump {uuid} json")) for uuid in uuids}


def eventually_none(faults, seconds=60):
    """Asserts that a generator of faults comes to yield none."""
    end = time.monotonic() + seconds
    while (found := list(faults())) and time.monotonic() < end:
        time.sleep(2)
    assert not found, "\n".join(found)


def not_once(place, uuids, wanted):
    counts = Counter(uuids)
    for uuid in counts.keys() | wanted:
        if counts[uuid] != 1:
            yield f"{place} has {uuid} {counts[uuid]} times"


class Books:
    """`legs` are those that were up when it was made, before any fault."""

    def __init__(self, firm):
        self.firm, self.legs = firm, channels(firm.pbx)

    def records(self):
        lines = self.firm.pbx.fipple("records --since 1d --json").splitlines()
        return [json.loads(line) for line in lines if line.startswith("{")]

    def of_records(self):
        """Each leg has one CDR, with the parties and the times from before the faults."""
        records = self.records()
        yield from not_once("the list of CDRs", [one["uuid"] for one in records], self.legs.keys())
        for record in (one for one in records if one["uuid"] in self.legs):
            leg = self.legs[record["uuid"]]
            name = f"{leg['Channel-Name']} ({record['uuid']})"
            # A re-INVITE can swap the switch's own variables, but the channel keeps its name.
            party = leg["Channel-Name"].split("/")[2].partition("@")[0]
            users = [record[field].partition("@")[0] for field in ("from", "to")]
            is_caller = leg["Call-Direction"] == "inbound"
            if [user == party for user in users] != [is_caller, not is_caller]:
                yield f"{name} is from {record['from']} to {record['to']}"
            for field in ("created", "answered"):
                before_ms = int(leg[f"Caller-Channel-{field.title()}-Time"]) // 1000
                if abs(late_ms := (record[f"{field}_at_ms"] or 0) - before_ms) > TOLERANCE_MS:
                    yield f"{name} is {field} {late_ms} ms late"
            if record["direction"] != leg["Call-Direction"]:
                yield f"{name} has become {record['direction']}"
            talked = (record["ended_at_ms"] - (record["answered_at_ms"] or 0)) / 1000
            billed, lasted = record["billing_seconds"], record["duration_seconds"]
            if abs(billed - talked) > 2 or billed > lasted:
                yield f"{name} is billed {billed} s of {lasted} s, and talked for {talked} s"

    def of_terms(self):
        for record in self.records():
            if record["uuid"] in self.legs and not record.get("term"):
                yield f"{record['uuid']} has no term, and the source {record['source']}"

    def of_money(self, paid):
        """`paid` has the trunks' side of each call that costs money."""
        rest = self.firm.office.rest
        prices = {one["uuid"]: Decimal(one["price"]) for one in self.records() if one.get("price")}
        prices = {uuid: price for uuid, price in prices.items() if price}
        ledger, credit = rest("GET", "ledgers/per-minute-voip"), rest("GET", "credit")
        yield from not_once("the ledger", [entry["id"] for entry in ledger], prices.keys())
        booked = -sum(Decimal(str(entry["amount"])) for entry in ledger)
        seconds = [math.ceil(call.sound.ended - call.answered) for call in paid]
        if len(prices) != len(paid) or abs(100 * booked - sum(seconds)) > 2 * len(paid):
            yield f"the trunks have counted {seconds} s, and the prices are {prices}"
        if not booked == sum(prices.values()) == PAID - Decimal(credit["balance"]):
            yield f"the ledger has {booked}, the CDRs {prices}, and {credit['balance']} is left"
        if Decimal(credit["reserved"]):
            yield f"{credit['reserved']} stays reserved"

    def of_recordings(self, parts):
        """The recorded call has at least so many parts, each with over a second of audio."""
        office = self.firm.office
        found = office.rest("GET", "recordings?page_size=100")
        if len(found) < parts:
            yield f"the recording has {len(found)} parts instead of {parts}"
        for one in found:
            path = f"accounts/{office.id}/recordings/{one['id']}/raw"
            status, audio = office.pbx.request("GET", path)
            if status != 200 or len(audio) < 8000:
                yield f"status {status} and {len(audio)} bytes for the recording {one}"
