"""Routine work on two machines. Each test runs the commands that fipple advises."""

import re
import shutil

import pytest

from network.lab import notices
from network.lab.calls import call, connected, talk
from network.lab.internet import Gateway, Router
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.installed import PREVIOUS
from rig.waiting import wait_for


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def router(internet):
    return Router(internet, "router", 30, "192.168.10")


@pytest.fixture(scope="module")
def office(router):
    return Office(Managed(router.host("pbx", 5)))


@pytest.fixture(scope="module")
def second(office, router):
    return Managed(router.host("second", 6)).join(office.pbx, flags="--name beta")


def commands(text):
    return re.findall("`(fipple [^`]*)`", text)


def members(pbx):
    return {one["name"]: one["state"] for one in pbx.json("members")}


def test_a_deleted_admin_key_is_replaced_during_a_call(office, router):
    pbx, key = office.pbx, office.pbx.data / "admin.key"
    desks = [office.phone(router, pbx.host.ip) for _ in range(2)]
    with connected(desks[0], desks[1].extension, desks[1]):
        old = key.read_text()
        key.unlink()
        advice = pbx.sh("! fipple status")
        assert "admin.key: it is missing" in advice and "no node" not in advice
        pbx.sh(re.search("Run: +(.*)", advice)[1])
        talk(desks, seconds=5)
    assert members(pbx) == {pbx.name: "alive"}
    assert pbx.request("GET", "accounts", headers={"X-Auth-Token": old.strip()})[0] == 401


def test_a_tie_line_does_not_depend_on_the_trunks_address(internet, office, router, second):
    for pbx, lan in [(office.pbx, "10.31.0"), (second, "10.32.0")]:
        line = Gateway(internet.lab, f"line{lan}", lan, None).wire(pbx.host, 5, "eth1")
        pbx.fipple(f"switch set --trunk-address {line}")
    desks = [office.phone(router, pbx.host.ip) for pbx in (office.pbx, second)]
    wait_for("it is up", lambda: "beta up" in office.pbx.api("lua fipple_ties.lua check"), 60)
    call(*desks, seconds=10)


def test_a_reinstalled_primary_gets_its_role_back(office, router, second):
    pbx, name = office.pbx, office.pbx.name
    settings = second.json(f"switch set {name} --max-sessions 77")["settings"]
    servers = second.json("account switches Office")["zones"][0]
    pbx.power_off()
    pbx.sh("rm -r data")
    pbx.join(second)
    remove, rename = commands(pbx.printed.partition(f"has joined as {name}-2")[2])

    def is_advised():
        notice = notices.find(second, "switch_down")
        return notice and commands(notice["remedy"]) == [remove, rename]

    wait_for("the notice has the same advice", is_advised, notices.NOTICE_SECONDS)
    second.sh(remove)
    pbx.sh(rename)
    pbx.wait_until_attached()
    assert members(second) == {name: "alive", "beta": "alive"}
    assert pbx.json("switch show")["settings"] == settings
    now = second.json("account switches Office")["zones"][0]
    assert (now["primary"], now["backup"]) == (servers["primary"], servers["backup"])
    call(*(office.phone(router, pbx.host.ip) for _ in range(2)), seconds=5)


def test_two_renumbered_machines_find_each_other(office, router, second):
    machines = [office.pbx, second]
    for number, pbx in enumerate(machines, 15):
        pbx.power_off()
        router.lease(pbx.host, number)
    for pbx in machines:
        pbx.power_on()
    command = commands(notices.raised(office.pbx, "switch_down/beta")["remedy"])[-1]
    assert command == f"fipple up --seed {office.pbx.host.ip}:7400"
    second.sh(command)
    wait_for("they meet", lambda: all({*members(pbx).values()} == {"alive"} for pbx in machines))


@pytest.mark.previous
def test_a_member_of_the_previous_release_blocks_the_new_settings(office, router):
    pbx, old = office.pbx, Managed(router.host("old", 8))
    shutil.copy(PREVIOUS, old.host.folder / "fipple")
    old.host.start("node", f"./{old.join_line(pbx, command='node')} --name old", root=False)
    wait_for("it joins", lambda: members(pbx).get("old") == "alive")
    for flag in ["--prack on", "--extra-addresses 10.31.0.5", "--trunk-public none"]:
        assert "upgrade node old" in pbx.sh(f"! fipple switch set {flag}")
    pbx.fipple("switch set --prack off --trunk-address auto")
