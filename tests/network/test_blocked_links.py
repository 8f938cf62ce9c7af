"""A firewall separates some full members. They use a relay, or a notice says that there is none."""

import re
import subprocess
import time

import pytest

from rig.waiting import eventually

pytestmark = [pytest.mark.root, pytest.mark.needs("nft")]


@pytest.fixture
def separate():
    """Blocks exactly the links between these pairs of nodes."""

    def block(*pairs):
        rules = ""
        for pair in pairs:
            ports = "{ " + ", ".join(node.listen.rpartition(":")[2] for node in pair) + " }"
            rules += f"udp sport {ports} udp dport {ports} drop; "
        chain = f"chain input {{ type filter hook input priority 0; {rules}}}"
        script = f"table inet apart\ndelete table inet apart\ntable inet apart {{ {chain}; }}\n"
        subprocess.run(["nft", "-f", "-"], input=script, text=True, check=True)

    yield block
    block()


def shows_paths(node, *expected):
    """Waits until `fipple members` lists these rows below the members, and no others."""

    def matches():
        table = node.cli("members").stdout.partition("\nBETWEEN")[2].partition("\n\n")[0]
        return [" ".join(row.split()) for row in table.splitlines()[1:]] == list(expected)

    eventually(f"{node.name} shows {expected}", matches)


def exports(node):
    """Whether it reads every member's CDRs. It would do without those of one that is down."""
    is_whole = all(member["state"] == "alive" for member in node.members())
    return is_whole and node.cli("records", "--csv").returncode == 0


def test_two_offices_are_relayed_from_the_start_and_go_direct_when_they_can(machines, separate):
    cloud, north, south = (machines.node(name) for name in ["cloud", "north", "south"])
    separate((north, south))
    cloud.found()
    north.join(cloud)
    south.join(cloud)
    for node in (cloud, north, south):
        shows_paths(node, "north south relayed via cloud")
        assert exports(node)
    assert re.search(f"(?m)^south .* {south.listen} via cloud ", north.cli("members").stdout)

    # Only north can redeem this token, and south has to ask it.
    flags = north.invitation()
    east = machines.node("east").start("--seed", south.listen, *flags[2:])
    eventually("east has joined", lambda: east.sees(cloud, north, south))

    separate()
    shows_paths(cloud)
    assert not next(one for one in north.members() if one["name"] == "south")["via"]


def test_a_member_that_reaches_only_one_other_stays_calm_and_complete(machines, separate):
    a, b, c, d = nodes = machines.start("abcd")
    separate((b, d), (c, d))
    end = time.monotonic() + 45
    while time.monotonic() < end:
        assert all(node.sees(*nodes) for node in nodes)
        time.sleep(0.5)
    shows_paths(b, "b d relayed via a", "c d relayed via a")
    assert all(exports(node) for node in nodes)
    assert not [notice for notice in a.run("notices") if notice["key"].startswith("no")]


def test_a_notice_names_two_members_without_a_path(machines, separate):
    a, b, c, d = machines.start("abcd")
    separate((a, c), (a, d), (b, d))
    shows_paths(b, "a c relayed via b", "a d none", "b d relayed via c")

    def notice():
        return next((one for one in b.ask("GET", "/v2/notices") if one["key"] == "no_path"), None)

    found = eventually("there is a notice", notice, 120)
    for node in (a, d):
        assert f"{node.name} (port {node.listen.rpartition(':')[2]}/udp)" in found["remedy"]
    assert a.sees(d) and not exports(a)

    separate((a, d))
    eventually("it clears", lambda: not notice(), 120)
    assert exports(a)


def test_one_upgraded_end_is_enough(machines, separate, previous):
    cloud, north, south = machines.start(["cloud", "north", "south"], binary=previous)
    new = machines.node("new")
    separate((north, south), (new, north))
    new.join(cloud)
    shows_paths(new, "new north relayed")
    assert exports(new)
    assert re.search("until they are upgraded: .*north", new.cli("members").stdout)

    south.stop()
    south.binary = new.binary
    south.start()
    shows_paths(new, "new north relayed", "north south relayed")
    assert exports(north) and exports(south)
