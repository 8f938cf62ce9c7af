"""Machines join with the printed line, and leave again. All of them have the same host name."""

import re
import shutil
import time

import pytest

from network.lab import notices
from network.lab.calls import call
from network.lab.hosts import run
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.waiting import wait_for


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def router(internet):
    return Router(internet, "router", 30, "192.168.10")


@pytest.fixture(scope="module")
def uplink(internet):
    return Router(internet, "uplink", 31, "192.168.20")


@pytest.fixture(scope="module")
def office(router):
    return Office(Managed(router.host("first", 5)))


@pytest.fixture(scope="module")
def first(office, router):
    router.forward(office.pbx.host, "7400")
    office.pbx.fipple("switch set --codecs PCMA,PCMU --carrier-networks 203.0.113.50")
    return office.pbx


@pytest.fixture(scope="module")
def second(router):
    return Managed(router.host("second", 6))


@pytest.fixture(scope="module")
def third(router):
    return Managed(router.host("third", 7))


@pytest.fixture(scope="module")
def branch(first, uplink):
    """It joins before `second`, so the first peer of `first` sees its public address."""
    branch = Managed(uplink.host("branch", 5))
    branch.sh("mkdir data; echo 'weight = 50' >data/fipple.toml")
    return branch.join(first, "--role edge --zone east", "--name east")


def processes(pbx):
    return run("ip", "netns", "pids", pbx.host.namespace).stdout.split()


def has_limit(pbx, sessions):
    """FreeSWITCH's own limit leaves room for emergency calls."""
    has_own = f"\n{2 * sessions + 100} session(s) max" in pbx.api("status")
    return has_own and pbx.api("global_getvar fipple_max_sessions") == str(sessions)


def daemons(pbx):
    """The processes that last: scripts start shells for a moment."""
    before = set(processes(pbx))
    time.sleep(2)
    return before & set(processes(pbx))


def switches(pbx):
    return {switch["name"] for switch in pbx.json("switches")}


def settings(pbx, name=""):
    return pbx.json(f"switch show {name}")["settings"]


def test_a_branch_takes_its_zone_from_the_token(branch, router):
    assert f"--seed {router.ip}:7400 " in branch.line
    assert "an edge of the cluster, in zone east" in branch.printed
    assert settings(branch)["codecs"] == ["PCMA", "PCMU"]
    assert settings(branch)["carrier_networks"] == []


def test_mistakes_do_not_spend_the_token(first, second):
    line = second.join_line(first)
    assert f"--seed {first.host.ip}:7400 " in line
    for wrong, reason in [
        (f"{line} --name {first.name}", "already named"),
        (f"{line} --codecs MP3", "MP3"),
        (f"{line} --address 192.168.10.99", "does not have the address"),
        (re.sub(r"--seed \S+", "", line), "--seed"),
        (re.sub(r"--token \S+", "", line), "--token"),
        (line.replace(":7400", ":7401"), "UDP port 7401"),
    ]:
        assert reason in second.sh(wrong, check=False)
        assert not (second.data / "node.key").exists()
    second.fipple("init")
    assert "another cluster" in second.sh(line, check=False)
    assert "of its own" in second.sh(re.sub(r"--token \S+", "", line), check=False)
    shutil.rmtree(second.data)

    assert "Console:" not in second.sh(line.replace(":7400", ""))
    second.wait_until_attached()
    before = daemons(second)
    assert "a member already" in second.sh(line)
    assert daemons(second) == before


def test_the_second_machine_needs_no_setup(office, router, first, second):
    assert second.name == f"{first.name}-2"
    assert {member["name"] for member in first.json("members")} == switches(first)
    assert settings(second) == settings(first)
    call(*(office.phone(router, second.host.ip) for _ in range(2)), seconds=5)


def test_any_full_member_manages_any_switch(first, second, branch):
    for here, there in [(first, second), (second, branch)]:
        printed = here.fipple(f"switch set {there.name} --max-sessions 77")
        assert f"{there.host.ip}:5060" in printed
        assert has_limit(there, 77)
    assert [member["state"] for member in branch.json("members")] == ["alive"] * 3


def test_both_sides_edit_a_branch_that_is_cut_off(first, branch, uplink):
    uplink.cut()
    branch.power_off()
    branch.power_on()
    branch.fipple("switch set --max-sessions 88")
    assert has_limit(branch, 88)
    assert "no status" in first.fipple("switch set east --codecs PCMU")
    uplink.heal()
    wait_for("the edits merge", lambda: settings(first, "east") == settings(branch), 60)
    assert (settings(branch)["max_sessions"], settings(branch)["codecs"]) == (88, ["PCMU"])


def test_a_revoked_machine_stops(first, branch):
    first.fipple("revoke east")
    wait_for("everything stops", lambda: not processes(branch), 90)
    assert "for good" in branch.fipple("up", check=False)
    assert "east" not in switches(first)


def test_a_machine_keeps_only_its_node(first, second):
    remove = f"switch remove {second.name}"
    assert "own machine" in first.fipple(remove, check=False)
    wait_for("the switch is idle", lambda: "Removed" in second.fipple(remove, check=False), 60)
    wait_for("the switch is gone", lambda: switches(first) == {first.name}, 60)
    wait_for("the node and the keeper remain", lambda: len(processes(second)) == 2, 60)
    assert [member["state"] for member in second.json("members")] == ["alive"] * 2
    second.fipple(f"up --address {second.host.ip}")


def test_a_replacement_gets_the_name_and_the_settings(first, second, third):
    wait_for("it leaves", lambda: "this node: left" in second.fipple("leave", check=False), 60)
    wait_for("everything stops", lambda: not processes(second), 90)
    assert switches(first) == {first.name}

    third.host.start("up", f"{third.join_line(first)} --foreground", root=False)
    wait_for("it is up", lambda: "Data:" in (third.host.folder / "up.log").read_text(), 180)
    assert switches(first) == {first.name, second.name}
    assert (settings(third)["max_sessions"], settings(third)["address"]) == (77, "auto")


def test_a_dead_machine_is_removed_and_stays_out(first, second, third):
    third.power_off()
    notices.raised(first, "switch_down")
    first.fipple(f"members remove {second.name}")
    notices.cleared(first, "switch_down")
    # Probes are judged once a minute, so their notice clears later.
    gone = re.compile(rf"{second.name}|\beast\b")
    wait_for("no notice is left", lambda: not gone.search(first.fipple("notices")), 90)
    assert "for good" in third.fipple("up", check=False)
    wait_for("everything stops", lambda: not processes(third), 90)


def test_the_other_line_adds_only_a_node(router, first):
    spare = Managed(router.host("spare", 8))
    del spare.host.environment["FIPPLE_DATA_DIR"]
    spare.host.start("node", spare.join_line(first, command="node"), root=False)
    status = f"api {first.name} status"
    wait_for("it reaches the switch", lambda: "is ready" in spare.fipple(status, check=False))
    wait_for("it has the list of switches", lambda: switches(spare) == {first.name})
