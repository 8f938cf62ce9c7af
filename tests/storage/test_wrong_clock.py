"""Nothing is deleted by a clock that neither other members nor the operator have confirmed."""

import datetime
import time

import pytest

from rig.installed import FAKETIME
from rig.node import form, meet, start_all
from rig.ports import free_address
from rig.waiting import eventually
from storage.bakery import Bakery
from storage.subscriber import Subscriber

pytestmark = pytest.mark.needs(FAKETIME)

# The archive's data has 90 days left, whenever the test runs.
KEPT_DAYS = (datetime.date.today() - datetime.date(2026, 12, 29)).days + 90
# Longer than a round of expiry.
ROUND_SECONDS = 75


def wait_for_state(node, state):
    eventually(f"the clock of {node.name} is {state}", lambda: node.run("clock")["state"] == state)


def has_notice(node):
    return any(one["key"].startswith("clock_unconfirmed/") for one in node.run("notices"))


def stored_bytes(node):
    return sum(file.stat().st_size for file in node.dir.glob("records-*.jsonl"))


@pytest.fixture
def nodes(cluster):
    nodes = start_all([node.set_clock(0) for node in cluster.unpack(record_days=KEPT_DAYS)])
    nodes[0].ask("PATCH", Bakery.path, {"recording_days": KEPT_DAYS})
    return nodes


def test_a_node_that_starts_first_and_a_year_ahead_deletes_nothing(nodes):
    alpha, beta, gamma = nodes
    bakery = Bakery(alpha)
    before, size = bakery.contents(beta), stored_bytes(alpha)
    assert size and bakery.recordings and all(before["audio"].values())
    for node in nodes:
        node.kill()

    wait_for_state(alpha.set_clock(365).start(), "unwitnessed")
    time.sleep(ROUND_SECONDS)
    beta.start()
    for node in (alpha, beta):
        wait_for_state(node, "disputed")
    assert "disagree" in alpha.cli("clock", "confirm").stderr
    meet([alpha, beta, gamma.start()])
    wait_for_state(alpha, "confirmed")
    assert "other members' time" in alpha.cli("clock").stdout
    time.sleep(ROUND_SECONDS)
    assert stored_bytes(alpha) >= size
    assert bakery.contents(beta) == before


@pytest.mark.parametrize("is_running", [True, False])
def test_a_lone_node_waits_after_a_jump_until_the_operator_confirms(nodes, is_running):
    alpha, bakery = nodes[0], Bakery(nodes[0])
    for other in nodes[1:]:
        eventually(f"{other.name} leaves", lambda other=other: other.run("leave"))
    before = bakery.contents(alpha)

    if is_running:
        alpha.set_clock(365)
    else:
        alpha.kill()
        alpha.set_clock(365).start()
    wait_for_state(alpha, "jumped")
    time.sleep(ROUND_SECONDS)
    eventually("a notice says so", lambda: has_notice(alpha))
    alpha.kill()
    wait_for_state(alpha.start(), "jumped")
    assert bakery.contents(alpha) == before

    assert alpha.run("clock", "confirm")["state"] == "confirmed"
    eventually("the CDRs expire", lambda: stored_bytes(alpha) == 0, 180)
    eventually("the recording expires", lambda: not Bakery(alpha).recordings, 180)
    eventually("the notice is cleared", lambda: not has_notice(alpha))


def test_a_weekend_off_and_a_corrected_jump_need_no_confirmation(cluster):
    node = cluster.node("office").set_clock(0).found()
    node.stop()
    assert node.set_clock(3).start().run("clock")["state"] == "confirmed"
    node.set_clock(400)
    eventually("the jump is reported", lambda: has_notice(node))
    wait_for_state(node.set_clock(3), "confirmed")
    assert not has_notice(node)


def test_webhooks_continue_after_a_clock_is_set_back(cluster):
    node = cluster.node("office").set_clock(0).found()
    crm = Subscriber(node)
    wait_for_state(node.set_clock(365), "jumped")
    crm.change(node).expect_each_once()
    node.stop()
    node.set_clock(0).start()
    crm.change(node).expect_each_once()


@pytest.mark.parametrize("was_confirmed", [False, True])
def test_a_node_that_once_started_in_the_future_takes_changes_again(cluster, was_confirmed):
    node = cluster.node("office").set_clock(0).found()
    for days in (365, 0):
        node.stop()
        node.set_clock(days).start()
        if was_confirmed:
            node.run("clock", "confirm")
    node.run("account", "create", "Office", "--realm", "a.example")
    other = cluster.node("other").join(node)
    eventually("a new member takes changes too", lambda: other.run("phone", "add", "Office", "101"))


def test_what_a_peer_said_before_a_jump_does_not_confirm_it(cluster):
    node, _ = form([cluster.node(name).set_clock(0) for name in "ab"])
    wait_for_state(node, "confirmed")
    node.set_clock(365)
    while (clock := node.ask("GET", "/v2/cluster/clock"))["clock_ms"] / 1000 < time.time() + 3600:
        time.sleep(0.02)
    assert clock["state"] == "disputed"


@pytest.mark.parametrize("days_behind", [200, time.time() // 86400], ids=["months", "1970"])
@pytest.mark.simulator
def test_cdrs_of_a_switch_that_is_far_behind_are_kept_for_their_whole_period(cluster, days_behind):
    address = free_address()
    node = cluster.node("office", "--switch", f"fs1={address}").set_clock(0).found()
    cluster.emulate_switch(
        address, "--node", node.api, env=cluster.node("router").set_clock(-days_behind).env
    )
    eventually("the node attaches", lambda: node.run("switches")[0]["state"] == "attached")
    node.run("call", node.run("originate", "null/x")["uuid"], "hangup")

    def records():
        return node.ask("GET", "/v2/records?since_ms=0")

    (record,) = eventually("the CDR arrives", records)
    # Only an impossible date is corrected.
    age_days = round((time.time() - record["ended_at_ms"] / 1000) / 86400)
    assert age_days == (200 if days_behind == 200 else 0)
    time.sleep(ROUND_SECONDS)
    assert records() == [record]
    wait_for_state(node.set_clock(100), "jumped")
    node.run("clock", "confirm")
    eventually("it expires", lambda: not records(), 180)
