"""A firewall on a pair's standby stops a planned move, but never a failover."""

import shutil
from pathlib import Path

import pytest

from network.lab import ears, notices
from network.lab.firewall import BLOCKS, blocking
from network.lab.firm import connect
from network.lab.pair import Pair
from network.lab.pbx import Managed
from network.lab.what_if import doubts, predicts
from rig.installed import BROWSER, PREVIOUS
from rig.waiting import wait_for

TOPICS = ("calls", "phones", "trunks", "emergency")


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def pair(internet):
    with Pair(internet) as pair:
        caller, callee = pair.phone("101"), pair.phone("102")
        pair.sides = connect(caller.call(callee.user), callee)
        yield pair


def is_green(pair):
    predicts(pair.pbx, pair.pbx.host.name, **dict.fromkeys(TOPICS, "ok"))


def has_moved(pair):
    new = pair.standby
    pair.settle(pair.term + 1)
    assert pair.pbx is new
    ears.talk(*pair.sides)


@pytest.mark.parametrize("block", BLOCKS)
def test_a_move_is_refused_at_once(pair, block):
    is_green(pair)
    with blocking(pair.standby, block) as port:
        refusal = pair.pbx.fipple("switch move", check=False)
        assert port in refusal and "--force" in refusal, refusal
        assert ("Replies from" in refusal) == block.endswith("out")
        assert pair.pbx.has_address()
        doubts(pair.pbx, pair.pbx.host.name, port, TOPICS)


def test_a_notice_names_the_port_and_a_move_follows_the_repair_at_once(pair):
    is_green(pair)
    notices.cleared(pair.pbx, "port_blocked")
    with blocking(pair.standby, "rtp-in") as port:
        assert port in notices.raised(pair.pbx, "port_blocked")["title"]
    path = f"managed_switches/{pair.pbx.name}/move"
    assert pair.pbx.request("POST", path, b'{"data": {"force": "yes"}}')[0] == 400
    status, body = pair.pbx.request("POST", path)
    assert status == 200 and "untested" not in str(body)
    has_moved(pair)
    notices.cleared(pair.pbx, "port_blocked")


def test_a_move_can_be_forced_and_the_way_back_is_open(pair):
    with blocking(pair.standby, "trunks-in"):
        for flags in ("--force", ""):
            assert "warning" not in pair.pbx.fipple(f"switch move {flags}")
            has_moved(pair)
            predicts(pair.pbx, pair.pbx.host.name, calls="ok" if flags else "unknown")


@pytest.mark.needs(*BROWSER)
def test_the_console_can_force_it(pair):
    old, new = pair.pbx.host, pair.standby.host
    script, link = (
        Path(__file__).parents[1] / "console/move.mjs",
        pair.standby.json("console")["link"],
    )
    link = "http://127.0.0.1:8000/#" + link.partition("#")[2]
    with blocking(pair.standby, "trunks-in") as port:
        new.sh(f"node {script} '{link}' {old.name} {new.name} {port}")
    has_moved(pair)


def test_an_unknown_standby_takes_over_by_itself(pair):
    with blocking(pair.standby, "trunks-in") as port:
        doubts(pair.pbx, pair.pbx.host.name, port, TOPICS)
        pair.plug()
        wait_for("the standby has the address", pair.standby.has_address)
        ears.talk(*pair.sides)
    pair.pbx.power_on()
    has_moved(pair)


@pytest.mark.previous
def test_halves_of_two_releases_move_untested(pair):
    new, old = pair.pbx, pair.standby
    old.sh("fipple down")
    shutil.copy(PREVIOUS, old.host.folder / "fipple")
    old.host.environment["PATH"] = f"{old.host.folder}:{old.host.environment['PATH']}"
    old.power_on()
    for _ in range(2):
        doubts(new, pair.pbx.host.name, "have not been tested", TOPICS)
        assert "could not be tested" in new.fipple("switch move")
        has_moved(pair)
