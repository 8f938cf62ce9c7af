"""`fipple backup` and `fipple restore`."""

import json
import time

import pytest

from rig.installed import FAKETIME, is_d0ed2280
from rig.node import start_all
from rig.ports import free_address
from rig.seeding import store_recordings, store_records
from rig.waiting import eventually
from rig.webhooks import Receiver
from storage import benchmark_backup
from storage.bakery import Bakery, add_greeting, audio_hash, wav
from storage.s3 import S3


@pytest.fixture
def file(tmp_path):
    return [tmp_path / "backup", "--keys", tmp_path / "keys"]


@pytest.fixture
def folder(tmp_path):
    return [tmp_path / "snapshots", "--recovery-key", tmp_path / "recovery.key"]


def office(node):
    return "/v2/accounts/" + node.ask("PUT", "/v2/accounts", {"name": "Office"})["id"]


def said(node, status, *words):
    done = node.cli(*words)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def test_a_greeting_plays_in_another_running_cluster(cluster, file):
    old, new = cluster.node("old").found(), cluster.node("new").found()
    greeting = add_greeting(old, office(old), seconds=30)
    old.run("backup", *file)
    assert all(json.loads(line) for line in file[0].read_text().splitlines())
    assert "cannot be decrypted" in said(new, 2, "restore", file[0])
    assert new.run("restore", *file, "--yes")["audio_files"] == 1
    assert audio_hash(new, greeting) == audio_hash(old, greeting) is not None


def test_an_empty_machine_gets_all_that_three_nodes_had(cluster, file, folder):
    nodes = start_all(cluster.unpack())
    bakery = Bakery(nodes[0], greetings=9)
    before = bakery.contents(nodes[0])
    position = json.loads(nodes[0].raw("GET", "/v2/records/feed?after=0")[1])["next"]
    for name, place in [("one", file), ("two", folder)]:
        assert nodes[0].run("backup", *place)["records"] == 20
        new = cluster.node(name)
        new.run("restore", *place, "--yes")
        assert "record_days = 36500" in (new.dir / "fipple.toml").read_text()
        assert bakery.contents(new.start()) == before
        assert new.ask("GET", f"/v2/records/feed?after={position}") == []
    objects = set(folder[0].glob("data/*/*"))
    nodes[0].run("backup", *folder)
    # The first and last lines, the sealed settings, and the document that reports the last backup.
    assert len(set(folder[0].glob("data/*/*")) - objects) == 4
    assert not any(b"Bakery" in it.read_bytes() for it in folder[0].rglob("*") if it.is_file())

    nodes[1].kill()
    eventually("it is down", lambda: not nodes[0].sees(nodes[1]))
    assert "beta is down" in said(nodes[0], 1, "backup", *file)
    assert "beta is down" in said(new, 1, "backup", "verify", file[0])


def test_missing_and_damaged_audio_is_named(cluster, file, folder):
    node, empty = cluster.node("a").found(), cluster.node("empty")
    account = office(node)
    short, long = add_greeting(node, account), add_greeting(node, account, seconds=9)
    node.run("backup", *folder)
    assert empty.run("backup", "verify", *folder)["complete"]
    largest = max(folder[0].glob("data/*/*"), key=lambda it: it.stat().st_size)
    largest.write_bytes(largest.read_bytes()[:-1])
    for command in (["backup", "verify"], ["restore", "--yes"]):
        assert long.split("/")[-2] in said(empty, 1, *command, *folder)
    assert audio_hash(empty.start(), short) and not audio_hash(empty, long)
    assert long.split("/")[-2] in said(empty, 1, "backup", *file)
    node.run("backup", *folder)
    assert empty.run("restore", *folder, "--yes")["audio_files"] == 1


def test_a_damaged_file_is_restored_only_on_request(cluster, file):
    node, empty = cluster.node("a").found(), cluster.node("empty")
    account = office(node)
    node.run("backup", *file)
    file[0].write_bytes(file[0].read_bytes()[:-100])
    assert "--salvage" in said(empty, 1, "restore", *file, "--yes") and not empty.dir.exists()
    said(empty, 1, "restore", *file, "--yes", "--salvage")
    assert empty.start().ask("GET", account)["name"] == "Office"


def test_revocations_and_erasures_stay(cluster, file):
    node = start_all(cluster.unpack())[0]
    account = Bakery.path
    key = f"{account}/api_keys/" + node.ask("PUT", f"{account}/api_keys", {"name": "CRM"})["id"]
    phone = node.ask("GET", f"{account}/devices")[0]
    path, audio = f"{account}/devices/{phone['id']}", Bakery(node).recordings[0]
    node.run("backup", *file)
    node.ask("DELETE", key)
    node.ask("PATCH", path, {"enabled": False, "name": "Stolen"})
    assert "it was revoked" in said(node, 0, "restore", *file, "--yes")
    assert node.raw("GET", key)[0] == 404
    assert [node.ask("GET", path)[it] for it in ("name", "enabled")] == [phone["name"], False]
    node.ask("DELETE", path)
    assert f'old login back (device "{phone["name"]}")' in said(node, 2, "restore", *file)

    node.run("docs", "upgrade")
    node.run("erase", "account", "Bakery", "--yes")
    eventually("it is erased", lambda: node.raw("GET", account)[0] == 404)
    assert node.run("restore", *file, "--yes")["audio_files"] == 0
    assert node.raw("GET", account)[0] == 404 and not audio_hash(node, audio)
    assert b"+491713920001" not in node.raw("GET", "/v2/records?since_ms=0")[1]


def test_nothing_is_sent_again(cluster, file):
    old, new = cluster.node("old").found(), cluster.node("new").found()
    account, crm = office(old), Receiver()
    old.run("account", "allow", "Office", crm.address)
    old.run("person", "add", "Office", "Front Desk", "--number", "+13125550110")
    hook = {"name": "CRM", "hook": "object", "uri": crm.url}
    old.ask("PUT", f"{account}/webhooks", hook)
    old.ask("PUT", f"{account}/sms", {"from": "+13125550110", "to": "101", "body": "waiting"})
    old.run("backup", *file)
    old.stop()
    crm.requests.clear()
    new.run("restore", *file, "--yes")
    later = new.ask("PUT", f"{account}/media", {"name": "Later"})["id"]
    eventually("a new change is sent", lambda: any(later in event for event in crm.bodies))
    assert len(crm.bodies) == 1
    assert [text["state"] for text in new.ask("GET", f"{account}/sms")] == ["unknown"]


@pytest.mark.simulator
def test_credit_on_two_lost_switches_moves_to_a_new_one(cluster, file):
    def switch(name):
        cluster.emulate_switch(address := free_address())
        return f"--switch={name}={address}"

    def free(node):
        return {pot["switch"]: pot["free"] for pot in node.run("credit", "show", "Office")["pots"]}

    old, new = cluster.node("old", switch("a"), switch("b")), cluster.node("new", switch("c"))
    office(old.found())
    old.run("credit", "enable", "Office")
    eventually("it is paid", lambda: old.run("credit", "pay", "Office", 20, "--id", "in"))
    eventually("both have half", lambda: free(old) == {"a": "10.00", "b": "10.00"})
    old.run("credit", "withdraw", "Office", 12, "--id", "out")
    old.run("backup", *file)
    old.kill()
    new.run("restore", *file, "--yes")
    new.start()
    for lost in "ab":
        eventually("it is written off", lambda it=lost: new.run("credit", "write-off", it, "--yes"))
    eventually("the new switch has the rest", lambda: free(new)["c"] == "8.00")


@pytest.mark.needs(FAKETIME)
def test_the_preview_counts_cdrs_that_would_expire(cluster, file):
    old, new = cluster.node("old").found(), cluster.node("new", "--record-days", 10).found()
    store_records(old, office(old), 30, days=30)
    old.run("backup", *file)
    assert "will delete 20 older CDRs" in said(new, 2, "restore", *file)
    late = cluster.node("late").set_clock(120)
    assert "will delete 30 older CDRs" in said(late, 0, "restore", *file, "--yes")


def test_a_deleted_account_returns_with_its_later_payments(cluster, file):
    node = start_all(cluster.unpack())[0]
    node.run("backup", *file)
    node.run("credit", "pay", "Bakery", 5, "--id", "later")
    before = Bakery(node).contents(node)
    node.ask("DELETE", Bakery.path)
    assert "no database" in said(node, 2, "restore", *file, "--database", "account.Bakery", "--yes")
    node.run("restore", *file, "--database", f"account.{Bakery.id}", "--yes")
    assert Bakery(node).contents(node) == before


def test_no_key_file_is_overwritten(cluster, file, folder):
    node, other = cluster.node("a").found(), cluster.node("b").found()
    for place in (folder, file, file):
        node.run("backup", *place)
    for place in (file, [*file[:2], folder[2]], [file[2]], [folder[2]]):
        assert "keys for other backups" in said(other, 2, "backup", *place)


def test_wrong_or_missing_keys_are_named(cluster, file, tmp_path):
    cluster.unpack()
    node, old = cluster.node("a").found(), tmp_path / "backup.jsonl"
    node.run("backup", *file)
    assert "lacks a key" in said(node, 2, "restore", old, *file[1:], "--yes")
    node.run("restore", old, "--yes")
    # It fails because the old file had no audio.
    assert "cannot be decrypted" in said(node, 1, "backup", *file)


@pytest.mark.needs(FAKETIME)
def test_a_snapshot_from_a_wrong_clock_is_not_the_latest(cluster, folder):
    cluster.node("ahead").set_clock(60).found().run("backup", *folder)
    node = cluster.node("a").found()
    node.run("backup", *folder)
    assert node.run("backup", "verify", *folder)["taken_at_ms"] < time.time() * 1000


def test_a_customer_and_its_reseller_both_keep_their_entry_for_a_call(cluster, file):
    node = cluster.node("a").found()
    entry = {"kind": "booking", "id": "leg", "at_ms": int(time.time() * 1000), "content": {}}
    node.ask("POST", "/v2/restore/log", {"entries": [entry | {"account": it} for it in "ab"]})
    assert node.run("backup", *file)["entries"] == 2


@pytest.mark.needs("minio", "curl")
def test_recordings_in_s3_outlive_their_bucket(cluster, folder):
    node, empty, store = cluster.node("a").found(), cluster.node("empty"), S3(cluster)
    account = office(node)
    settings = {"endpoint": f"http://{store.address}", "bucket": "backups", "region": "us-east-1"}
    settings |= {"access_key": "fipple", "secret": store.secret}
    node.run("docs", "put", "cluster", "recordings", json.dumps(settings))
    [(path, expected)] = store_recordings(node, account, [wav(40)]).items()
    # Leaving moves it to S3 at once.
    other = cluster.node("b").join(node)
    eventually("the first node leaves", lambda: node.run("leave"))
    eventually("the other one is alone", lambda: len(other.run("members")) == 1)
    assert not list(other.dir.glob("audio/*/*/*.wav"))
    other.run("backup", *folder)
    store.stop()
    empty.run("restore", *folder, "--yes")
    assert audio_hash(empty.start(), path) == expected


def test_a_file_of_the_previous_release_says_what_it_lacks(cluster, tmp_path):
    cluster.unpack()
    node, old = cluster.node("new"), [tmp_path / "backup.jsonl", "--keys", tmp_path / "backup.keys"]
    assert "only documents" in said(node, 0, "restore", *old, "--yes")
    assert node.start().ask("GET", Bakery.path)["name"] == "Bakery"


def test_both_releases_work_together(cluster, previous, file):
    nodes = cluster.unpack()
    new, old, current = nodes[0], nodes[1], nodes[0].binary
    old.binary = nodes[2].binary = previous
    start_all(nodes)
    saved = new.run("backup", *file)
    assert (saved["records"], saved["audio_files"]) == (20, 3)
    assert old.run("restore", *file, "--yes")["refused"] == []
    new.binary, old.binary = previous, current
    if is_d0ed2280(previous):
        assert "were not restored" in said(old, 1, "restore", *file, "--yes")
        assert "only documents" in said(old, 0, "backup", *file)
    else:
        assert old.run("restore", *file, "--yes")["refused"] == []
        saved = old.run("backup", *file)
        assert (saved["records"], saved["audio_files"]) == (20, 3)
    new.ask("PATCH", Bakery.path, {"name": "Wrong"})
    assert new.run("restore", *file, "--yes")["changed"] == 1
    assert new.run("backup", *file)["documents"] > 0


def test_killed_runs_can_be_repeated(cluster):
    benchmark_backup.check(cluster, audio_mb=40, records=2000)
