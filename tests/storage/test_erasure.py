"""Erasure, judged by the bytes in the data directories."""

import json
import os
import shutil

import pytest

from rig.installed import FAKETIME, is_d0ed2280
from rig.node import start_all
from rig.waiting import eventually
from storage.bakery import Bakery, add_greeting, audio_hash
from storage.s3 import S3
from storage.test_retention import RESELLER, invoices, ledger

CALLER, DIGITS = "+491713920001", b"3920001"
DOCUMENTS = f"/v2/databases/account.{Bakery.id}/documents"


def files_with(nodes, *traces):
    files = [file for node in nodes for file in node.dir.rglob("*") if file.is_file()]
    try:
        return [str(file) for file in files if any(trace in file.read_bytes() for trace in traces)]
    except FileNotFoundError:
        # A node may have renamed it, and the list lacks the new name.
        return files_with(nodes, *traces)


def waiting(node):
    machines = node.ask("GET", "/v2/erasures")[0]["machines"]
    return {it["name"]: it["reason"] for it in machines if it["reason"] and it["kind"] == "node"}


def upgrade(node):
    eventually("the upgrade", lambda: node.run("docs", "upgrade")["audio"]["is_upgraded"])


def add_media(node, kind, timestamp=63965742000, **fields):
    """Adds a document with audio of its own. Returns its path, and a piece of the audio."""
    raw = add_greeting(node, Bakery.path)
    piece = node.raw("GET", raw, headers={"Accept": "audio/wav"})[1][200:232]
    greeting = f"{DOCUMENTS}/{raw.split('/')[-2]}"
    sound, path = node.ask("GET", greeting)["sound"], f"{DOCUMENTS}/{kind}-{os.urandom(4).hex()}"
    node.ask("PUT", path, {"pvt_type": kind, "timestamp": timestamp, "sound": sound, **fields})
    node.ask("DELETE", greeting)
    return path, piece


def add_text(nodes):
    """Copies a text message, as if the caller had sent it."""
    for file in (file for node in nodes for file in node.dir.glob("log-*.jsonl")):
        lines = file.read_text().splitlines()
        for entry in [json.loads(line) for line in lines if "Anybody?" in line]:
            entry |= {"id": "private", "terms": [f"n{CALLER}"]}
            entry["content"] |= {"id": "private", "from": CALLER, "body": "my diagnosis"}
            lines.append(json.dumps(entry, separators=(",", ":")))
        file.write_text("\n".join(lines) + "\n")


def test_a_caller_leaves_no_bytes_on_any_node_even_after_a_restore(cluster):
    a, b, c = nodes = cluster.unpack()
    add_text(nodes)
    upgrade(start_all(nodes)[0])
    edge = cluster.node("edge").join(a, "--role", "edge", "--zone", "shop", "--account", RESELLER)
    a.run("zones", "add", "shop", "Bakery")
    bakery, before = Bakery(a), (invoices(a), ledger(a))
    call = a.ask("GET", "/v2/records?since_ms=0&number=1713920001")[0]["call"]
    media = [
        add_media(a, "message", caller_number="01713920001", caller_name="Private Person"),
        add_media(a, "message", caller_number="anonymous", call=call),
        add_media(a, "fax", from_number="00491713920001"),
        add_media(a, "recording", dialled_number=CALLER),
    ]
    a.ask("DELETE", media[-1][0])
    a.ask("PUT", f"{DOCUMENTS}/forward", {"number": CALLER})
    a.ask("PATCH", f"{DOCUMENTS}/forward", {"number": "102"})
    traces = [DIGITS, b"Private Person", b"my diagnosis", *(it[1] for it in media)]
    assert all(files_with(nodes, trace) for trace in traces)
    eventually("the edge has the number", lambda: files_with([edge], DIGITS))
    a.run("backup", cluster.folder / "before.jsonl")
    c.stop()
    edge.stop()
    for file in cluster.folder.glob("[abg]*/records-*.jsonl"):
        shutil.copy(file, edge.dir)
    (edge.dir / "records.json").unlink(missing_ok=True)

    erase = ["erase", "caller", "0171 392-0001", "--account", "Bakery"]
    counts = {"cdrs": 3, "ledger": 1, "texts": 1, "voicemail": 2, "faxes": 1}
    assert a.run(*erase, "--dry-run")["counts"] == counts
    assert "--yes" in a.cli(*erase).stderr and a.ask("GET", "/v2/erasures") == []
    unfinished = a.cli(*erase, "--yes", "--wait", 5)
    assert unfinished.returncode and "It is down" in unfinished.stdout
    assert b.ask("GET", "/v2/records?since_ms=0&number=1713920001") == []
    start_all([c, edge])
    eventually("all are done", lambda: not waiting(a), 240)
    assert files_with([*nodes, edge], *traces) == []
    assert (invoices(c), ledger(c)) == before
    assert len(bakery.contents(c)["records"]) == 20
    assert all(audio_hash(c, path) for path in bakery.voicemail + bakery.recordings)

    b.run("restore", cluster.folder / "before.jsonl", "--yes")
    assert all(b.raw("GET", path)[0] == 404 for path, _ in media)
    eventually("nothing is back", lambda: not files_with([*nodes, edge], *traces))
    later, _ = add_media(a, "message", timestamp=70000000000, caller_number=CALLER)
    earlier, _ = add_media(a, "message", caller_number=CALLER)
    eventually("a late arrival is erased", lambda: a.raw("GET", earlier)[0] == 404)
    assert a.ask("GET", later)


@pytest.mark.needs(FAKETIME)
def test_an_account_is_erased_once_the_last_node_is_upgraded(cluster, previous):
    a, b, c = nodes = cluster.unpack()
    c.binary = previous
    start_all([node.set_clock(3) for node in nodes])
    before = invoices(a)
    traces = [b"bakery.example", b"Anybody?", DIGITS, add_media(a, "fax")[1]]
    assert "sub-accounts" in a.cli("erase", "account", RESELLER, "--yes").stderr
    assert a.cli("erase", "account", "Bakery", "--yes", "--wait", 5).returncode
    reason = "upgrade it" if is_d0ed2280(previous) else "old audio store"
    eventually("it waits for the old node", lambda: reason in waiting(a)[c.name])
    assert invoices(a) == before
    c.stop()
    c.binary = a.binary
    c.start()
    eventually("the old store is named", lambda: "old audio store" in waiting(a).get(c.name, ""))
    upgrade(a)
    eventually("all are done", lambda: not waiting(a), 180)
    assert files_with(nodes, *traces) == []
    records = f"/v2/records?since_ms=0&account={Bakery.id}"
    eventually("its charges are totals", lambda: not b.ask("GET", records), 150)
    assert invoices(b) == before


def test_a_tenant_erases_only_its_own_callers(cluster):
    a, *_ = start_all(cluster.unpack())
    key = a.ask("PUT", f"{Bakery.path}/api_keys", {"name": "privacy"})["api_key"]
    login = a.raw("PUT", "/v2/api_auth", json.dumps({"data": {"api_key": key}}))[1]
    token = {"X-Auth-Token": json.loads(login)["auth_token"]}

    def status(method, path, **data):
        return a.raw(method, path, json.dumps({"data": data}), token)[0]

    own, shared = f"{Bakery.path}/erasures", "+442079460142"
    assert status("PATCH", f"{Bakery.path}/retention", texts=36500) == 200
    assert status("PATCH", f"{Bakery.path}/retention", cdrs=1) == 403
    assert status("PATCH", f"{Bakery.path}/retention", text=1) == 400
    assert status("POST", own, whole_account=True, confirm=True) == 403
    assert status("POST", own, number="101", confirm=True) == 400
    assert status("POST", own, confirm=True) == 400
    assert status("POST", own, number=shared, account_id=RESELLER, confirm=True) == 400
    assert status("POST", own, number=shared, confirm=True) == 202
    eventually("all are done", lambda: a.run("erase", "status"))
    left = a.ask("GET", "/v2/records?since_ms=0&number=2079460142")
    assert {record["account"] for record in left} == {RESELLER}


@pytest.mark.needs("minio", "curl")
def test_audio_is_erased_in_the_s3_store(cluster):
    s3, (a, *_) = S3(cluster), start_all(cluster.unpack())
    upgrade(a)
    gone, kept = (add_media(a, "fax", to_number=to)[0] for to in (CALLER, "+491713920003"))
    gone, kept = (a.ask("GET", path)["sound"]["hash"] for path in (gone, kept))
    store = {"endpoint": f"http://{s3.address}", "bucket": "backups", "region": "us-east-1"}
    login = {"access_key": "fipple", "secret": s3.secret}
    a.ask("PUT", "/v2/databases/cluster/documents/recordings", store | login)

    def objects():
        return {file.stem for file in (s3.folder / "backups" / Bakery.id).glob("*")}

    eventually("both have moved", lambda: {gone, kept} <= objects(), 720)
    a.run("erase", "caller", CALLER, "--all-accounts", "--yes", "--wait", 120)
    assert objects() & {gone, kept} == {kept}
    a.ask("DELETE", Bakery.path)
    a.run("erase", "account", Bakery.id, "--yes", "--wait", 120)
    assert objects() == set()


def test_a_prepaid_parent_loses_the_number_only_for_this_account(cluster):
    nodes = cluster.unpack()
    for file in cluster.folder.glob("*/log-*.jsonl"):
        lines = file.read_text().splitlines(keepends=True)
        own = [it.replace(Bakery.id, RESELLER) for it in lines if CALLER in it and "bcall" in it]
        file.write_text("".join(lines + own + [it.replace('"id":"', '"id":"x') for it in own]))
    a, *_ = start_all(nodes)
    payment = {"pvt_type": "payment", "amount": "1.00"}
    a.ask("PUT", f"/v2/databases/account.{RESELLER}/documents/payment-first", payment)
    a.run("erase", "caller", CALLER, "--account", "Bakery", "--yes", "--wait", 120)
    calls = a.ask("GET", f"/v2/accounts/{RESELLER}/ledgers/per-minute-voip")
    assert [(it["description"], it["amount"]) for it in calls] == [
        (CALLER, -0.04),
        ("erased", -0.04),
    ]
