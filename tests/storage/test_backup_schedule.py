"""Scheduled backups, and the notices about them."""

import json
import subprocess
import threading
import time

import pytest

from rig.installed import FAKETIME
from rig.waiting import eventually
from storage.bakery import add_greeting, audio_hash
from storage.s3 import S3


def office(node):
    """Creates an account, and returns its path."""
    place = ["--realm", "office.test", "--timezone", "Europe/London"]
    return f"/v2/accounts/{node.run('account', 'create', 'Office', *place)['id']}"


def key(node):
    return ["--recovery-key", node.cluster.folder / "recovery.key"]


def status(node):
    return node.ask("GET", "/v2/backup/status")


def settled(node):
    return eventually("the job ends", lambda: (found := status(node))["job"] is None and found)


def schedule(node, target):
    in_twelve_hours = time.strftime("%H:%M", time.gmtime(time.time() + 12 * 3600))
    node.run("backup", "schedule", target, *key(node), "--yes", "--at", in_twelve_hours)
    assert settled(node)["health"] == "ok", status(node)


def refusal(node, *words):
    done = node.cli("backup", *words)
    assert done.returncode, done.stdout
    return done.stderr


def notices(node):
    return [it["key"] for it in node.ask("GET", "/v2/notices") if it["key"].startswith("backup/")]


def files(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def mount(cluster, folder, options):
    folder.mkdir(exist_ok=True)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", options, "tmpfs", folder])
    cluster.callback(subprocess.call, ["umount", "--quiet", "--lazy", folder])


def test_nothing_is_scheduled_without_a_saved_key_and_a_working_target(cluster):
    (a,), target = cluster.start("a"), cluster.folder / "target"
    assert "--recovery-key" in refusal(a, "schedule", target)
    assert "saved the recovery key" in refusal(a, "schedule", target, *key(a))
    unsaved = {"target": str(target), "recovery_key": key(a)[1].read_text()}
    code, body = a.raw("PUT", "/v2/backup/schedule", json.dumps({"data": unsaved}))
    assert code == 409 and b"Save the recovery key first" in body
    for flags, problem in [
        ([target, "--at", "25:00"], "23:59"),
        ([target, "--every-hours", "0"], "interval"),
        ([target, "--keep-days", "0"], "at least a day"),
        (["s3://bucket"], "endpoint=URL"),
        ([a.log / "below-a-file"], "Not a directory"),
    ]:
        assert problem in refusal(a, "schedule", *flags, *key(a), "--yes")
    assert status(a)["schedule"] is None and not target.exists()

    schedule(a, target)
    other = ["--recovery-key", cluster.folder / "other.key", "--yes"]
    assert "needs the recovery key" in refusal(a, "schedule", target, *other)
    assert a.run("backup", "schedule", "--keep-days", 7)["schedule"]["keep_days"] == 7
    assert len(a.run("backup", "run")["snapshots"]) == 2
    assert a.run("backup", "schedule", "--off")["schedule"] is None


def test_an_unmounted_folder_raises_a_notice_and_stays_empty(cluster):
    (a,), target = cluster.start("a"), cluster.folder / "target"
    schedule(a, target)
    disk = target.rename(cluster.folder / "unplugged")
    target.mkdir()
    assert "Mount it" in refusal(a, "run")
    assert "Mount it" in refusal(a, "schedule", target)
    assert "FAILING" in a.cli("status").stdout
    eventually("the notice", lambda: notices(a) == ["backup/failing"], 150)
    assert b"fipple_backup_problem 1" in a.raw("GET", "/metrics")[1]
    assert not files(target)
    disk.replace(target)
    eventually("a retry succeeds", lambda: status(a)["health"] == "ok", 180)


@pytest.mark.root
def test_a_full_target_fails_the_backup_and_keeps_the_last_one(cluster):
    (a,), target = cluster.start("a"), cluster.folder / "target"
    mount(cluster, target, "size=256k")
    account = office(a)
    schedule(a, target)
    add_greeting(a, account, seconds=30)
    assert "No space left" in refusal(a, "run")
    a.run("backup", "verify", target, *key(a))


@pytest.mark.needs(FAKETIME)
@pytest.mark.root
def test_a_node_with_a_full_disk_still_backs_up(cluster):
    a = cluster.node("a").small_disk().set_clock(0).found()
    add_greeting(a, office(a))
    schedule(a, cluster.folder / "target")
    a.stop()
    a.fill_disk()
    a.set_clock(1).start()
    assert [it["is_complete"] for it in settled(a)["snapshots"]] == [True, True]


def test_verification_finds_damage_and_the_next_backup_repairs_it(cluster):
    (a,), target = cluster.start("a"), cluster.folder / "target"
    add_greeting(a, office(a), seconds=5)
    schedule(a, target)
    audio, content = max(files(target).items(), key=lambda it: len(it[1]))
    audio.write_bytes(content[::-1])
    assert "failed verification" in refusal(a, "run", "--verify")
    assert a.run("backup", "run", "--verify")["verified_at_ms"]

    max((target / "snapshots").iterdir()).write_text("damaged")
    a.ask("POST", "/v2/backup/verify")
    assert settled(a)["health"] == "damaged"


@pytest.mark.needs("minio", "curl")
def test_one_node_backs_up_to_s3_and_another_takes_over(cluster):
    (a, b, c), s3 = cluster.start("abc"), S3(cluster)
    greeting = add_greeting(a, office(a), seconds=20)
    a.env |= s3.credentials | {"AWS_SECRET_ACCESS_KEY": "mistyped"}
    assert "secret is wrong" in refusal(a, "schedule", s3.target(), *key(a), "--yes")
    a.env |= s3.credentials
    assert "no such bucket" in refusal(a, "schedule", s3.target("other"), *key(a), "--yes")
    schedule(a, s3.target())
    assert len(status(a)["snapshots"]) == 1
    assert s3.secret not in str(status(a))
    for secret in (s3.secret, key(a)[1].read_text().split()[-1]):
        assert not any(secret.encode() in content for content in files(b.dir).values())

    a.kill()
    assert "node a is down" in refusal(b, "run", "--verify")
    result = status(b)
    assert result["verified_at_ms"]
    second, first = result["snapshots"]
    assert result["last"]["node"] in "bc"
    assert second["added_bytes"] < first["added_bytes"] / 10

    spare = cluster.node("spare")
    spare.env |= s3.credentials
    spare.run("restore", s3.target(), *key(a), "--snapshot", first["id"], "--yes")
    assert audio_hash(spare.start(), greeting) == audio_hash(c, greeting) is not None
    s3.stop()
    assert "Connection refused" in refusal(b, "run")


def test_an_incomplete_backup_is_repeated_when_the_nodes_return(cluster):
    a, b, c = cluster.start("abc")
    account = office(a)
    for _ in range(30):
        add_greeting(a, account)
    schedule(a, cluster.folder / "target")
    b.kill()
    c.kill()
    assert "incomplete" in refusal(a, "run")
    assert [it["is_complete"] for it in status(a)["snapshots"]] == [False, True]
    b.start()
    c.start()
    eventually("a complete one", lambda: status(a)["health"] == "ok")


def test_a_rehearsal_leaves_the_originals_backups_alone(cluster):
    (a,), target = cluster.start("a"), cluster.folder / "target"
    office(a)
    schedule(a, target)
    before, copy = files(target), cluster.node("copy")
    copy.run("restore", target, *key(a), "--yes")
    copy.start()
    for words in (["run"], ["schedule", target], [target, *key(a)]):
        assert "--take-over" in refusal(copy, *words)
    assert files(target) == before

    copy.run("backup", "schedule", "--take-over")
    assert settled(copy)["health"] == "ok"
    assert "another cluster" in refusal(a, "run")


@pytest.mark.needs(FAKETIME)
def test_snapshots_expire_only_by_a_confirmed_clock(cluster):
    a, target = cluster.node("a").set_clock(0).found(), cluster.folder / "target"
    greeting = add_greeting(a, office(a), seconds=20)
    schedule(a, target)
    a.ask("DELETE", greeting.removesuffix("/raw"))
    (first,) = status(a)["snapshots"]
    a.stop()
    a.set_clock(40).start()
    assert settled(a)["snapshots"][1:] == [first]

    a.run("clock", "confirm")
    assert first not in a.run("backup", "run", "--verify")["snapshots"]
    assert sum(map(len, files(target).values())) < 100_000


def test_pruning_and_another_backup_keep_out_of_each_others_way(cluster):
    (a,), target = cluster.start("a"), cluster.folder / "target"
    schedule(a, target)
    lock, upload = target / f"locks/save-0-{int(time.time())}000", target / "data/00" / ("0" * 64)
    upload.parent.mkdir(exist_ok=True)
    upload.touch()
    lock.touch()
    a.run("backup", "run")
    assert upload.exists()

    lock = lock.rename(lock.with_name(lock.name.replace("save", "sweep")))
    threading.Timer(5, lock.unlink).start()
    a.run("backup", target, *key(a))
    assert not lock.exists()
    a.run("backup", "run")
    assert not upload.exists()


@pytest.mark.needs(FAKETIME)
def test_a_missing_backup_is_noticed_after_a_day_and_a_manual_one_counts(cluster):
    a = cluster.node("a").set_clock(0).found()
    assert status(a)["health"] == "not_yet"
    assert "backup       none" in a.cli("status").stdout
    a.stop()
    a.set_clock(1.1).start()
    eventually("the notice", lambda: notices(a) == ["backup/missing"], 150)
    a.run("backup", cluster.folder / "backup.jsonl")
    assert a.run("backup", "status")["last"]["is_manual"]
    a.stop()
    a.set_clock(10.2).start()
    assert "9 days old" in refusal(a, "status")
