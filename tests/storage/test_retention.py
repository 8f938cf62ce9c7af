"""Periods by kind and account, and the totals that outlive the records."""

import json
import time
from decimal import Decimal

import pytest

from rig.installed import FAKETIME
from rig.node import start_all
from rig.waiting import eventually
from storage.bakery import Bakery, audio_hash

RESELLER = "563f5a1c9b1b3191b0596ecc2b270f95"
# A node catches up for half a minute, and then looks twice a minute.
TWO_ROUNDS_S = 65


def invoices(node):
    by = ["--by", "month,account,carrier", "--timezone", "Asia/Kathmandu"]
    rows = node.run("records", "--since", "2026-12-01", *by)
    rows += node.ask("GET", f"/v2/accounts/{RESELLER}/charges")
    assert any(Decimal(row["price"]) for row in rows)
    # An erased account has no name.
    return [row | {"account": None} for row in rows]


def ledger(node):
    """Reads the ledger in small pages, and checks that it adds up."""
    entries, start = [], ""
    while start is not None:
        page = json.loads(
            node.raw("GET", f"{Bakery.path}/ledgers?page_size=2&start_key={start}")[1]
        )
        entries += page["data"]
        start = page.get("next_start_key")
    balance = node.ask("GET", f"{Bakery.path}/credit")["balance"]
    assert sum(Decimal(str(entry["amount"])) for entry in entries) == Decimal(balance)
    return {entry["id"]: entry["amount"] for entry in entries}


def stored(nodes, text):
    return sum(
        file.read_text().count(text) for node in nodes for file in node.dir.glob("[lr]*.jsonl")
    )


def start_later(nodes, days):
    return start_all([node.set_clock(days) for node in nodes])


@pytest.mark.needs(FAKETIME)
def test_totals_wait_for_all_members_and_outlive_the_records(cluster):
    a, b, c = nodes = start_later(cluster.unpack(), 40)
    bakery, before, bought = Bakery(a), invoices(a), a.ask("GET", f"{Bakery.path}/charges")
    assert len(ledger(a)) == 6
    c.stop()
    assert "--yes" in a.cli("retention", "set", "cdrs=30").stderr
    a.run("retention", "set", "--account", RESELLER, "ledger=30", "voicemail=30", "--yes")
    a.run("retention", "set", "cdrs=30", "--yes")
    assert {"kind": "ledger", "days": 30, "source": "parent"} in a.run(
        "retention", "--account", "Bakery"
    )
    eventually("the numbers are gone", lambda: not stored([a, b], "+491713920001"), 150)
    assert a.ask("GET", "/v2/records/totals") == []
    c.start()
    eventually("CDRs are gone", lambda: not stored(nodes, '"billing_seconds":'), 180)
    eventually("the ledger's calls are gone", lambda: not stored(nodes, '"booking"'))
    for node in nodes:
        assert invoices(node) == before
        assert node.ask("GET", f"{Bakery.path}/charges") == bought
        assert ledger(node)["total-2026-12-per-minute-voip"] == -0.136173
    eventually("voicemail is gone", lambda: not audio_hash(a, bakery.voicemail[0]))
    assert audio_hash(a, bakery.recordings[0])
    assert len(bakery.contents(a)["texts"]) == 3


@pytest.mark.needs(FAKETIME)
def test_one_short_record_days_takes_nothing_from_the_others(cluster):
    nodes = cluster.unpack()
    short = max(nodes, key=lambda node: stored([node], '"booking"'))
    short.flags = ["--record-days", 10]
    start_later(nodes, 40)
    bakery, sums = Bakery(short), invoices(short)
    before = bakery.contents(short)
    short.run("retention", "set", "texts=forever")
    texts = stored([short], '"kind":"sms"')
    eventually("its ledger has expired", lambda: not stored([short], '"booking"'), 150)
    assert stored([short], '"kind":"sms"') >= texts > 0
    for node in nodes:
        assert (bakery.contents(node), invoices(node)) == (before, sums)


@pytest.mark.needs(FAKETIME)
def test_a_node_that_missed_a_longer_period_deletes_nothing(cluster):
    nodes = cluster.unpack()
    late = max(nodes, key=lambda node: stored([node], '"kind":"sms"'))
    texts, late.flags = stored([late], '"kind":"sms"'), ["--record-days", 10]
    others = start_later([node for node in nodes if node is not late], 40)
    others[0].run("retention", "set", "texts=forever")
    for node in others:
        node.stop()
    late.set_clock(40).start().cli("clock", "confirm")
    time.sleep(TWO_ROUNDS_S)
    start_all(others)
    eventually("the rest has expired", lambda: not stored([late], '"booking"'), 150)
    assert stored([late], '"kind":"sms"') >= texts > 0


def test_charges_that_an_earlier_release_deleted_are_an_opening_balance(cluster):
    nodes = cluster.unpack()
    for file in cluster.folder.glob("*/log-*.jsonl"):
        lines = file.read_text().splitlines(keepends=True)
        file.write_text("".join(line for line in lines if '"bcall"' not in line))
        file.with_suffix(".index").unlink()
    assert ledger(start_all(nodes)[0])["opening-balance"] == -0.136173


@pytest.mark.needs(FAKETIME)
def test_a_deleted_account_takes_its_audio_along(cluster):
    a, *_ = start_later(cluster.unpack(), 3)
    a.run("docs", "upgrade")
    eventually("audio is in files", lambda: list(cluster.folder.glob("*/audio/account.*/*/*")))
    a.ask("DELETE", Bakery.path)
    eventually("it is gone", lambda: not list(cluster.folder.glob("*/audio/account.*/*/*")), 150)


@pytest.mark.needs(FAKETIME)
@pytest.mark.root
def test_lowering_record_days_frees_a_full_disk(cluster):
    lines = [file.read_text() for node in cluster.unpack() for file in node.dir.glob("rec*.jsonl")]
    cdr = next(json.loads(it) for it in "".join(lines).splitlines() if '"price":"0.09"' in it)
    node = cluster.node("lone", "--record-days", 36500).small_disk().set_clock(40)
    node.run("init", "--name", node.name)
    copies = [json.dumps(cdr | {"uuid": f"leg-{n}"}, separators=(",", ":")) for n in range(2000)]
    (node.dir / "records-2026-12-29.jsonl").write_text("\n".join(copies) + "\n")
    total = ["records", "--since", "2026-12-01", "--by", "month"]
    assert node.start().run(*total)[0]["price"] == "180.00"
    node.run("clock", "confirm")
    time.sleep(20)  # It indexes the file.
    node.stop()
    node.fill_disk()
    node.flags = ["--record-days", 10]
    node.start()
    eventually("the CDRs are gone", lambda: not stored([node], "leg-"), 240)
    assert node.run(*total)[0]["price"] == "180.00"
