"""Two switches cannot silently share a name, and one switch may be configured on many nodes."""

import time

import pytest

from rig.ports import HOST, free_address
from rig.waiting import eventually

pytestmark = pytest.mark.simulator

# Longer than a problem must last before it is a notice.
QUIET_SECONDS = 45


def new_switch(machines):
    address = free_address(HOST)
    machines.emulate_switch(address)
    return address


def namesakes(node):
    notices = node.ask("GET", "/v2/notices")
    return [notice for notice in notices if notice["key"].startswith("switch_namesake/")]


def states(node):
    return {one["name"]: one["state"] for one in node.ask("GET", "/v2/cluster/switches")}


@pytest.mark.parametrize(
    ("role", "zone"), [("edge", "shop"), ("edge", "default"), ("full", "shop")]
)
def test_a_second_site_names_its_switch_like_the_first(machines, role, zone):
    main = machines.node("main", "--switch", f"fs1={new_switch(machines)}").found()
    address = new_switch(machines)
    site = machines.node("site", "--switch", f"fs1={address}")
    site.join(main, "--role", role, "--zone", zone)
    [notice] = eventually("there is a notice", lambda: namesakes(main))
    assert (notice["title"], notice["severity"]) == ("Two switches are named fs1", "critical")
    assert notice["remedy"].startswith("Node site reaches a different switch"), notice

    site.stop()
    site.flags = ["--switch", f"shop={address}"]
    site.start()
    eventually("both are listed", lambda: states(main) == {"fs1": "attached", "shop": "attached"})
    eventually("the notice clears", lambda: not namesakes(main))


def test_nodes_reach_one_switch_at_different_addresses(machines):
    port = free_address(HOST).rpartition(":")[2]
    machines.emulate_switch(f"127.0.0.1:{port}")
    first = machines.node("first", "--switch", f"fs1=127.0.0.1:{port}").found()
    machines.node("second", "--switch", f"fs1=localhost:{port}").join(first)
    switches = "GET", "/v2/cluster/switches"
    eventually("both reach it", lambda: len(first.ask(*switches)[0]["reachable_from"]) == 2)
    time.sleep(QUIET_SECONDS)
    assert not namesakes(first)
