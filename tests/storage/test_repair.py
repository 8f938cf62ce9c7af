"""Machines are replaced, die and lose files. Nothing may be lost, or delivered twice."""

import itertools
import json
import os
import shutil
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from http.client import HTTPException

import pytest

from rig.installed import FIPPLE, is_d0ed2280
from rig.node import meet, start_all
from rig.waiting import eventually
from rig.webhooks import Receiver
from storage.bakery import Bakery, add_greeting

KEEP_ALL = ("--record-days", 36500)
SINCE = ("--since", "2026-01-01")


def copies(node):
    return node.ask("GET", "/v2/cluster/copies")


def wait_until_repaired(*nodes, seconds=120):
    def is_done():
        return all(it["total"] == 0 and not it["is_counting"] for it in map(copies, nodes))

    eventually("everything has two copies", is_done, seconds)


def stored_cdrs(node):
    lines = [line for file in node.dir.glob("records-*.jsonl") for line in file.open("rb")]
    return {json.loads(line)["uuid"] for line in lines if line.endswith(b"\n")}


def audio_files(*nodes):
    return sorted(file.name for node in nodes for file in node.dir.glob("audio/account.*/*/*"))


def newcomer(cluster, name, seed, *flags):
    node = cluster.node(name, *KEEP_ALL, *flags).join(seed)
    eventually("it has the account", lambda: node.ask("GET", Bakery.path))
    return node


def leave(node, *flags):
    """Waits only for a new member to get the keys for secrets."""

    def attempt():
        done = node.cli("leave", *flags)
        return "all of its keys" not in done.stderr and done

    return eventually("its keys are on another member", attempt)


def retire(node, how, survivors):
    if how == "leave":
        left = leave(node)
        assert left.returncode == 0, left.stderr
        assert node.process.wait(60) == 0
    else:
        wait_until_repaired(node, *survivors)
        node.kill()
        removed = eventually("removal", lambda: survivors[-1].run("members", "remove", node.name))
        assert "may_be_lost" not in removed
    shutil.rmtree(node.dir)


def kill(node, witness):
    node.kill()
    eventually(f"{node.name} is down", lambda: not witness.sees(node))


def read_feed(node, position):
    uuids = set()
    while True:
        page = json.loads(node.raw("GET", f"/v2/records/feed?after={position}")[1])
        uuids |= {record["uuid"] for record in page["data"]}
        position = page["next"]
        if not page["data"] and not page["truncated"]:
            return uuids, position


class Webhook(Receiver):
    """Hears about the bakery's new users."""

    retry_after = "2"

    def __init__(self, node):
        super().__init__()
        self.expected = []
        node.run("account", "allow", "Bakery", self.address)
        hook = {"name": "CRM", "uri": self.url, "hook": "object", "format": "json"}
        node.ask("PUT", f"{Bakery.path}/webhooks", hook | {"custom_data": {"type": "user"}})

    def add_users(self, node):
        for _ in range(5):
            user = {"first_name": "User", "last_name": os.urandom(4).hex()}
            self.expected.append(node.ask("PUT", f"{Bakery.path}/users", user)["id"])

    @property
    def received(self):
        return [event["id"] for event in self.events]

    def check(self):
        eventually("all events arrive", lambda: set(self.received) >= set(self.expected))
        time.sleep(5)
        assert sorted(self.received) == sorted(self.expected)


@pytest.mark.parametrize("how", ["leave", "death"])
def test_all_machines_are_replaced(cluster, how):
    nodes = start_all(cluster.unpack())
    webhook = Webhook(nodes[0])
    bakery = Bakery(nodes[0], greetings=28)
    before = bakery.contents(nodes[0])
    assert len(before["records"]) == 20 and all(before["audio"].values())
    _, position = read_feed(nodes[0], 0)
    now_ms = int(time.time() * 1000)
    webhook.add_users(nodes[0])
    webhook.check()
    webhook.status = 503

    for number in range(3):
        old = nodes.pop(0)
        webhook.add_users(nodes[0])
        nodes.append(new := newcomer(cluster, f"new-{number}", old))
        webhook.add_users(nodes[0])
        retire(old, how, nodes)
        assert eventually("a whole answer", lambda: bakery.contents(nodes[-1])) == before
        again, position = read_feed(new, position)
        assert not again
        assert new.ask("GET", f"/v2/records/new?after={now_ms}") == []

    assert sorted(read_feed(new, 0)[0]) == before["records"]
    webhook.status = 204
    webhook.check()
    wait_until_repaired(*nodes)
    assert "two of all records and audio" in new.cli("status").stdout
    assert all(sum(it in stored_cdrs(node) for node in nodes) >= 2 for it in before["records"])


def test_sums_fail_only_if_they_may_be_incomplete(cluster):
    nodes = start_all(cluster.unpack())
    wait_until_repaired(*nodes)
    asked, first, second = sorted(nodes, key=lambda node: len(stored_cdrs(node)))
    commands = [
        ("records", *SINCE, "--by", "account"),
        ("records", *SINCE, "--csv"),
        ("records", *SINCE, "--account", "Bakery", "--excel"),
        ("credit", "ledger", "Bakery", "--json"),
    ]
    whole = [asked.cli(*command).stdout for command in commands]
    assert all(whole)
    kill(first, asked)
    assert [asked.cli(*command).stdout for command in commands] == whole
    assert copies(asked)["single"]["cdrs"] == 20
    assert "ONLY ONE of 20 CDRs" in asked.cli("status").stdout
    assert b'fipple_single_copies{kind="cdrs"} 20' in asked.raw("GET", "/metrics")[1]
    eventually("a notice", lambda: "only one copy" in asked.cli("notices").stdout)

    kill(second, asked)
    # After a restart, it knows the others only from its disk.
    asked.stop()
    asked.start()
    for command in commands:
        refused = asked.cli(*command)
        assert refused.returncode and not refused.stdout and "--partial" in refused.stderr
        assert asked.cli(*command, "--partial").returncode == 0
    for path in ["charges", "ledgers"]:
        page = json.loads(asked.raw("GET", f"{Bakery.path}/{path}")[1])
        assert {node["name"] for node in page["unanswered"]} == {first.name, second.name}
    assert asked.raw("GET", f"{Bakery.path}/cdrs?accept=csv")[0] == 503

    assert "20 CDRs" in asked.cli("members", "remove", first.name).stderr
    assert asked.cli(*commands[0]).returncode, "the other dead member has the only copies"
    asked.run("members", "remove", second.name)
    asked.kill()
    new = newcomer(cluster, "new", asked.start())
    eventually("a notice", lambda: f"accept-loss {first.name}" in new.cli("notices").stdout)
    assert first.name in new.cli(*commands[0]).stderr
    assert new.cli(*commands[0], "--until", "2026-12-01").returncode == 0
    for lost in first, second:
        assert asked.cli(*commands[0]).returncode
        new.run("members", "accept-loss", lost.name)
    assert asked.cli(*commands[0]).returncode == 0


def test_survivors_repair_without_a_removal_and_delete_surplus_audio(cluster):
    nodes = start_all(cluster.unpack())
    nodes[0].run("docs", "upgrade")
    Bakery(nodes[0], greetings=18)
    eventually("audio is in files", lambda: len(audio_files(*nodes)) == 2 * 21)
    wait_until_repaired(*nodes)
    before = audio_files(*nodes)
    empty, other, dead = sorted(nodes, key=lambda node: len(stored_cdrs(node)))
    kill(dead, empty)
    time.sleep(30)
    assert not stored_cdrs(empty), "a restart copies nothing"
    wait_until_repaired(empty, other, seconds=420)
    assert len(stored_cdrs(empty)) == 20 and audio_files(empty, other) == before
    dead.start()
    eventually("the third copies are gone", lambda: audio_files(*nodes) == before)


def test_wiped_files_are_restored_while_the_node_runs(cluster):
    nodes = start_all(cluster.unpack())
    nodes[0].run("docs", "upgrade")
    Bakery(nodes[0], greetings=18)
    eventually("audio is in files", lambda: len(audio_files(*nodes)) == 2 * 21)
    wait_until_repaired(*nodes)
    before = audio_files(*nodes)
    wiped = next(node for node in nodes if stored_cdrs(node))
    for file in [*wiped.dir.glob("records-*.jsonl"), *wiped.dir.glob("audio/account.*/*/*")]:
        file.unlink()
    eventually("CDRs", lambda: sum(len(stored_cdrs(node)) for node in nodes) == 40, 180)
    eventually("audio", lambda: audio_files(*nodes) == before, 180)


def with_rewritten_cdrs(cluster):
    """The nodes, and first the one whose CDRs all have checksums, because they were repaired."""
    nodes = sorted(cluster.unpack(), key=lambda node: -len(stored_cdrs(node)))
    for file in nodes[0].dir.glob("records-*"):
        file.unlink()
    start_all(nodes[:2])
    eventually("the CDRs are back", lambda: len(stored_cdrs(nodes[0])) == 20)
    return nodes[:2]


def cdrs(node):
    listed = node.ask("GET", "/v2/records?since_ms=0&limit=1000")
    return sorted((it["uuid"], it["billing_seconds"]) for it in listed)


def test_a_cdr_with_a_flipped_bit_is_never_listed_and_is_repaired(cluster):
    node, _ = with_rewritten_cdrs(cluster)
    before = cdrs(node)
    (file,) = node.dir.glob("records-*.jsonl")
    place = file.read_bytes().index(b'"billing_seconds":') + len('"billing_seconds":')
    with file.open("r+b") as out:
        os.pwrite(out.fileno(), bytes([os.pread(out.fileno(), 1, place)[0] ^ 1]), place)
    assert cdrs(node) == before
    eventually("it has the CDR again", lambda: file.read_bytes().count(b"\n") == 21, 20)
    assert cdrs(node) == before


def test_the_previous_release_reads_lines_with_checksums(cluster, previous):
    node, other = with_rewritten_cdrs(cluster)
    before = cdrs(node)
    other.stop()
    for binary in (previous, FIPPLE):
        node.stop()
        node.binary = binary
        node.start()
        assert cdrs(node) == before


@pytest.mark.root
def test_leave_is_refused_if_nobody_can_take_the_data_unless_forced(cluster):
    (old,) = cluster.start(["old"])
    account = f"/v2/accounts/{old.ask('PUT', '/v2/accounts', {'name': 'Office'})['id']}"
    add_greeting(old, account)
    eventually("it is counted", lambda: copies(old)["single"]["audio"] == 1)
    assert "the only full member" in old.cli("status").stdout
    assert b'fipple_single_copies{kind="audio"} 0' in old.raw("GET", "/metrics")[1]
    new = cluster.node("new").small_disk().join(old)
    wait_until_repaired(old, new)

    new.fill_disk()
    eventually("it steps back", lambda: new.raw("GET", "/ready")[0] == 503)
    add_greeting(old, account)
    refused = leave(old)
    assert refused.returncode == 4 and "1 audio or fax file" in refused.stderr
    assert "new cannot write to its disk" in refused.stderr and old.sees(old)
    forced = leave(old, "--force")
    assert forced.returncode == 0 and "may be lost" in forced.stderr
    eventually("the loss is remembered", lambda: copies(new)["lost"] == ["old"])


def test_writes_that_a_leaving_node_has_acknowledged_survive(cluster):
    old, new = cluster.start(["old", "new"])

    def write(client):
        statuses = {}
        with suppress(OSError, HTTPException):
            for number in itertools.count():
                path = f"/v2/databases/notes/documents/{client}-{number}"
                statuses[path] = old.raw("PUT", path, b'{"data": {"text": "kept"}}')[0]
        return statuses

    with ThreadPoolExecutor() as pool:
        clients = pool.map(write, range(4))
        try:
            retire(old, "leave", [new])
        finally:
            old.process.kill()
    statuses = {path: status for client in clients for path, status in client.items()}
    written = [path for path, status in statuses.items() if status == 201]
    assert [path for path in written if new.raw("GET", path)[0] != 200] == []
    assert set(statuses.values()) == {201, 503}


@pytest.mark.root
def test_leave_is_refused_until_another_member_has_the_documents(cluster):
    (old,) = cluster.start(["old"])
    new = cluster.node("new").small_disk().join(old)
    wait_until_repaired(old, new)
    new.fill_disk()
    eventually("it steps back", lambda: new.raw("GET", "/ready")[0] == 503)
    paths = [f"/v2/databases/notes/documents/{number}" for number in range(100)]
    for path in paths[1:]:
        old.ask("PUT", path, {"text": os.urandom(10_000).hex()})
    refused = leave(old)
    assert refused.returncode == 4 and "changes to the database notes" in refused.stderr
    old.ask("PUT", paths[0], {"text": "It takes writes again."})
    new.free_disk()
    eventually("it leaves", lambda: old.run("leave"), 120)
    assert all(new.ask("GET", path) for path in paths)


def test_an_interrupted_leave_changes_nothing_and_can_be_repeated(cluster):
    nodes = start_all(cluster.unpack())
    webhook = Webhook(nodes[0])
    wait_until_repaired(*nodes)
    # A node with queued events pauses before it leaves.
    old = max(nodes, key=lambda node: len(list(node.dir.glob("queue-*.jsonl"))))
    others = [node for node in nodes if node is not old]
    webhook.add_users(old)
    command = cluster.spawn("leave", old.command("leave"))
    eventually("it drains", lambda: "draining" in str(old.ask("GET", "/v2/cluster/members")))
    command.send_signal(signal.SIGTERM)
    meet(nodes)
    assert copies(old)["handover"] is None
    webhook.add_users(old)
    webhook.check()
    retire(old, "leave", others)


def test_a_node_hands_over_to_the_previous_release(cluster, previous):
    nodes = cluster.unpack(previous)
    empty, old, upgraded = sorted(nodes, key=lambda node: len(stored_cdrs(node)))
    upgraded.binary = FIPPLE
    start_all(nodes)
    bakery = Bakery(upgraded, greetings=10)
    before = bakery.contents(old)
    wait_until_repaired(upgraded)
    silent = {empty.name, old.name} if is_d0ed2280(previous) else set()
    assert set(copies(upgraded)["not_counted"]) == silent
    assert not stored_cdrs(empty), "the copies on the previous release count"
    retire(upgraded, "leave", [old, empty])
    assert bakery.contents(empty) == before
    assert len(stored_cdrs(empty)) == 20
    assert all("malformed" not in node.log.read_text() for node in nodes)
