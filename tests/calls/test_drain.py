"""`fipple drain --machine` on nodes with self-managed switches, which count by their address."""

import json
import subprocess

import pytest

from rig.hearing import hang_up, talk
from rig.waiting import eventually, wait_for

NODES = ["a", "b"]


@pytest.fixture
def node(provider):
    """The attached node. The switch is on its loopback, so it belongs to its machine."""
    node = provider.cluster.at(provider.cluster.attached())
    yield node
    node.run("drain", "--machine", "--undo")


def drain(node, *flags):
    """The exit status and the report."""
    done = node.cli("--json", "drain", "--machine", *flags)
    assert done.stdout, done.stderr
    return done.returncode, json.loads(done.stdout)


def state(node):
    """Whether the node is drained, and whether the switch is."""
    [own] = [member for member in node.members() if member["local"]]
    [switch] = node.ask("GET", "/v2/cluster/switches")
    return own["state"] == "draining", switch["is_drained"]


def test_it_names_the_calls_at_its_deadline_and_returns_after_the_last(tenant, node):
    office = tenant()
    caller, called = office.connect("101", "102")
    done = node.cli("drain", "--machine", "--timeout", "2")
    assert done.returncode == 6 and "It has 2 call legs" in done.stderr, done.stderr
    legs = office.cluster.calls()
    assert len(legs) == 2 and all(leg["uuid"] in done.stdout for leg in legs), done.stdout
    assert state(node) == (True, True) and office.cluster.attached() != node.name
    talk(caller, called)

    again = office.cluster.spawn("drain", node.command("drain", "--machine"), node.env)
    with pytest.raises(subprocess.TimeoutExpired):
        again.wait(5)
    hang_up(caller, called)
    assert again.wait(20) == 0
    status, report = drain(node, "--timeout", "0")
    assert (status, report["is_idle"], report["switches"]) == (0, True, ["fs1"])


def test_it_is_undone_after_a_restart(provider, node):
    assert drain(node)[0] == 0
    provider.cluster.restart(node.name)
    provider.cluster.settle()
    assert state(node) == (False, True)
    for _ in range(2):
        node.run("drain", "--machine", "--undo")
        assert state(node) == (False, False)


def test_without_the_flag_only_the_node_is_drained(tenant, node):
    caller, called = tenant().connect("101", "102")
    assert node.cli("drain").stdout == "this node: draining\n"
    assert state(node) == (True, False)
    talk(caller, called)
    assert node.cli("drain", "--undo").stdout == "this node: alive\n"


def test_wrong_flags_drain_nothing(node):
    for flags, status in [
        ("--machine --switch typo", 3),
        ("--timeout 5", 2),
        ("--switch fs1", 2),
        ("--machine --undo --timeout 5", 2),
    ]:
        assert node.cli("drain", *flags.split()).returncode == status, flags
    assert state(node) == (False, False)


def test_a_switch_that_has_vanished_is_not_idle(provider, node):
    with provider.switch.dead():
        wait_for("no node is attached", lambda: not provider.cluster.attached(), 60)
        status, report = drain(node, "--timeout", "3")
        assert status == 6 and "fs1 may have calls" in str(report["obstacles"]), report
    eventually("a node attaches", provider.cluster.attached)
