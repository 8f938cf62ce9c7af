"""A node that cannot store keeps only the work that no healthy member can do."""

import base64
import json
import signal
import subprocess
import time

import pytest

from rig.node import form
from rig.ports import free_address
from rig.waiting import eventually
from storage.subscriber import Subscriber

pytestmark = pytest.mark.root


@pytest.fixture
def switch(cluster):
    """The flags of a node that reaches it."""
    address = free_address()
    # With `--node` it writes CDRs. It has no phones to ask about.
    cluster.emulate_switch(address, "--node", address)
    return ["--switch", f"fs1={address}"]


def member(witness, node):
    return next(one for one in witness.run("members") if one["name"] == node.name)


def is_attached(node):
    return [one["link"] for one in member(node, node)["switches"]] == ["attached"]


def is_ready(node):
    return node.raw("GET", "/ready")[0] == 200


def notices(node):
    return [one["title"] for one in node.run("notices") if one["key"].startswith("storage/")]


def new_call(node):
    """Returns its UUID and its owner."""
    uuid = node.run("originate", "null/x")["uuid"]
    return uuid, eventually("an owner", lambda: node.ask("GET", f"/v2/channels/{uuid}")["owner"])


def knows_phone(node, user):
    headers = {"Authorization": "Basic " + base64.b64encode(b"fs1:ClueCon").decode()}
    form = f"section=directory&tag_name=domain&key_value=a.example&domain=a.example&user={user}"
    return b"a1-hash" in node.raw("POST", "/fetch", form, headers)[1]


@pytest.mark.simulator
def test_switch_and_new_calls_move_to_a_healthy_node(cluster, switch):
    full = cluster.node("full", *switch).small_disk().found()
    eventually("it attaches", lambda: is_attached(full))
    call, _ = new_call(full)
    healthy = cluster.node("healthy", *switch).join(full)

    full.fill_disk()
    eventually("the switch moves", lambda: is_attached(healthy), 20)
    assert not is_ready(full) and is_ready(healthy)
    assert "alive, disk full" in healthy.cli("members").stdout
    assert {new_call(full)[1] for _ in range(10)} == {member(healthy, healthy)["id"]}
    healthy.run("call", call, "hangup")
    eventually("the CDR arrives", lambda: call in healthy.cli("--json", "records").stdout)

    healthy.kill()
    eventually("alone, it works again", lambda: is_attached(full) and is_ready(full), 30)
    assert new_call(full)[1] == member(full, full)["id"]
    assert notices(full) and not full.run("status")["healthy"]


def test_a_peer_reports_the_lead_which_returns_by_itself(cluster):
    nodes = form([cluster.node(name).small_disk() for name in "ab"])
    lead, peer = sorted(nodes, key=lambda node: member(node, node)["id"])
    lead.fill_disk()
    expected = [f"Node {lead.name} cannot store: its disk is full"]
    assert eventually("the peer reports it", lambda: notices(peer)) == expected
    lead.free_disk()
    time.sleep(10)
    assert not is_ready(lead), "it is on probation"
    eventually("it returns", lambda: is_ready(lead))
    lead.run("docs", "put", "notes", "back", "{}")
    eventually("the notice is cleared", lambda: not notices(peer))


@pytest.mark.simulator
def test_the_only_node_that_reaches_a_switch_keeps_it_and_relays_lookups(cluster, switch):
    full, healthy = form([cluster.node("full", *switch).small_disk(), cluster.node("healthy")])
    healthy.run("account", "create", "Office", "--realm", "a.example")
    healthy.run("phone", "add", "Office", "101")
    eventually("it has the phone", lambda: knows_phone(full, "101") and is_attached(full))
    full.fill_disk()
    eventually("it steps back", lambda: not is_ready(full))
    # More than fits into the database's free pages.
    for number in range(20):
        healthy.run("docs", "put", "notes", number, json.dumps({"text": "x" * 50_000}))
    healthy.run("phone", "add", "Office", "102")
    eventually("the new phone can register", lambda: knows_phone(full, "102"), 10)
    assert is_attached(full)
    assert new_call(full)[1] == member(healthy, healthy)["id"]

    healthy.process.send_signal(signal.SIGSTOP)
    assert knows_phone(full, "101") and not knows_phone(full, "102")


def test_a_read_only_disk_counts(cluster):
    node, healthy = form([cluster.node("a").small_disk(), cluster.node("b")])
    crm = Subscriber(node)
    crm.change(node).expect_each_once()
    node.stop()
    subprocess.check_call(["mount", "-o", "remount,ro", node.dir])
    node.start()
    eventually("it steps back", lambda: member(healthy, node).get("disk") == "read-only")
    subprocess.check_call(["mount", "-o", "remount,rw", node.dir])
    eventually("it returns", lambda: "disk" not in member(healthy, node))
    healthy.stop()
    crm.change(node).expect_each_once()


@pytest.mark.simulator
def test_the_previous_release_takes_over_the_switch(cluster, switch, previous):
    full = cluster.node("full", *switch).small_disk().found()
    eventually("it attaches", lambda: is_attached(full))
    old = cluster.node("old", *switch, binary=previous).join(full)
    full.fill_disk()
    eventually("the switch moves", lambda: is_attached(old), 30)


def test_waiting_and_new_webhook_events_arrive_once(cluster):
    nodes = form([cluster.node(name).small_disk() for name in "ab"])
    crm = Subscriber(nodes[0], status=503)
    crm.change(nodes[0])
    eventually("an attempt fails", lambda: crm.requests)
    queued = json.loads(next(nodes[0].dir.glob("queue-*.jsonl")).read_text().splitlines()[0])
    other, sender = sorted(nodes, key=lambda node: member(node, node)["id"] == queued["node"])
    sender.fill_disk()
    eventually("it steps back", lambda: not is_ready(sender))
    crm.status = 204
    crm.change(other).expect_each_once()
    sender.free_disk()
    eventually("it returns", lambda: is_ready(sender))
    crm.change(sender).expect_each_once()


def test_what_was_sent_with_a_full_disk_is_not_repeated_after_a_restart(cluster):
    node = cluster.node("a").small_disk().found()
    crm = Subscriber(node, status=503).change(node)
    eventually("an attempt fails", lambda: crm.requests)
    node.fill_disk()
    crm.status = 204
    crm.expect_each_once()
    assert "cannot note what has been sent" in node.log.read_text()
    node.free_disk()
    crm.expect_each_once()
    node.kill()
    crm.change(node.start()).expect_each_once()
