"""Checks what the nodes have written about all calls of a test file, whatever those were."""

import json
import time
from collections import Counter
from urllib.parse import quote

from rig.rest import Failed

# The latest CDRs that are checked. Load tests have many more, all alike.
RECORDS_MAX = 1000

# Each timeline takes several searches of the log.
TIMELINES_MAX = 20


class Audit:
    def __init__(self, cluster):
        self.cluster, self.node = cluster, next(iter(cluster.nodes))

    def get(self, path):
        return json.loads(self.cluster.ask(self.node, "GET", f"/v2/{path}"))

    def calls(self, account):
        found, key = [], ""
        while len(found) < RECORDS_MAX:
            page = self.get(f"accounts/{account}/calls?page_size=100&start_key={quote(key)}")
            found += page["data"]
            if not (key := page.get("next_start_key")):
                break
        return found

    def records(self):
        """The newest ones. A page also ends at a size in bytes."""
        found, after = [], ""
        while len(found) < RECORDS_MAX:
            page = self.get(f"records?limit={RECORDS_MAX - len(found)}{after}")
            found += page["data"]
            if not page.get("next"):
                break
            after = f"&after={quote(page['next'])}"
        return found

    def faults(self):
        records = self.records()
        # Of the oldest calls, some legs may be beyond the limit.
        since_ms = records[RECORDS_MAX // 2]["ended_at_ms"] if len(records) == RECORDS_MAX else 0
        yield from self.of_accounts(records)
        for account in {record["account"] for record in records} - {""}:
            try:
                calls = self.calls(account)
            except Failed as error:
                # A test has deleted it.
                if error.status != 404:
                    raise
                continue
            own = [one for one in records if one["account"] == account]
            yield from self.of_legs(own, calls, since_ms)
            yield from self.of_recordings(account, calls)
            for call in calls[:TIMELINES_MAX]:
                if not self.get(f"accounts/{account}/calls/{call['id']}/story")["data"]["moments"]:
                    yield f"{call['id']} has no timeline"

    def of_accounts(self, records):
        """Each leg of an account's call names the account."""
        accounts = {record["uuid"]: record["account"] for record in records}
        for record in records:
            if not record["account"] and accounts.get(record.get("facts", {}).get("parent")):
                yield f"no account: {record}"

    def of_legs(self, records, calls, since_ms):
        """Each leg that was answered is in one call, which is complete, and not wrongly missed."""
        listed = Counter(leg["id"] for call in calls for leg in call["legs"])
        events = [event for record in records for event in record.get("events", [])]
        consultations = {event.get("leg") for event in events if event["kind"] == "transferred"}
        for record in (one for one in records if one["ended_at_ms"] >= since_ms):
            is_party = record.get("facts", {}).get("kind") in ("phone", "pstn")
            # The phone's own leg stands for the one to its switch.
            is_remote = any(
                one.get("facts", {}).get("parent") == record["uuid"]
                and one["facts"]["kind"] == "link"
                for one in records
            )
            counts = is_party and not is_remote and record["uuid"] not in consultations
            if counts and record["answered_at_ms"] and listed[record["uuid"]] != 1:
                yield f"{listed[record['uuid']]} calls have {record}"
        for call in calls:
            if call["is_partial"]:
                yield f"an ended call is partial: {call}"
            if call["is_missed"] and call["talk_ms"]:
                yield f"a conversation is missed: {call}"

    def of_recordings(self, account, calls):
        """Each recording has audio, and belongs to a call."""
        ids = {one for call in calls for one in [call["id"], *call["aliases"]]}
        for recording in self.get(f"accounts/{account}/recordings?page_size=20")["data"]:
            path = f"/v2/accounts/{account}/recordings/{recording['id']}/raw"
            try:
                self.cluster.ask(self.node, "GET", path)
            except Failed:
                yield f"no audio: {recording}"
            if recording["call"] not in ids:
                yield f"no call: {recording}"


def audit_records(cluster):
    """Ends all calls, and fails if something is still wrong when the nodes have collected them."""
    cluster.settle()
    for switch in cluster.switches:
        switch.ask("hupall")
    for _ in range(8):
        if not (faults := list(Audit(cluster).faults())):
            return
        time.sleep(3)
    raise AssertionError("\n".join(faults))
