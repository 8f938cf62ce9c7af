"""An office gains a managed switch beside its first one, and a phone registers with both."""

import re
import time

import pytest

from network.lab.calls import talk
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed, Stock
from network.lab.ties import both_ways, wait_for_line
from rig.waiting import wait_for

REFRESH_SECONDS = 6


@pytest.fixture(scope="module")
def office(internet, kind):
    router = Router(internet, "router", 10, "192.168.1")
    office = Office(kind(router.host("first", 10)))
    office.router, office.early = router, office.phone(router, office.pbx.host.ip)
    office.second = Managed(router.host("second", 11)).join(office.pbx, flags="--name second")
    wait_for_line(office.pbx, office.second)
    office.late = office.phone(router, office.second.host.ip)
    return office


@pytest.fixture(scope="module")
def dual(office):
    servers = {"server": office.pbx.host.ip, "backup": office.second.host.ip}
    phone = office.phone(office.router, regint=REFRESH_SECONDS, **servers)
    # Until it has refreshed, its backup may be the one that rings it.
    time.sleep(2 * REFRESH_SECONDS)
    return phone


def device_of(office, phone):
    devices = office.rest("GET", "devices")
    return next(it["id"] for it in devices if it["username"] == phone.login["username"])


def rings_once(caller, callee):
    mark = len(callee.log)
    caller.do("dial", callee.extension)
    wait_for("the phone answers", lambda: "ACK sip:" in callee.log[mark:], 4)
    # baresip shows only the calls of its current line.
    if callee.is_idle():
        callee.do("uanext")
    talk((caller, callee), seconds=5)
    callee.do("hangup")
    wait_for("the call ends", caller.is_idle)
    assert len(set(re.findall(r"INVITE sip:.*\n(?:.+\n)*?Call-ID: (.*)", callee.log[mark:]))) == 1


def test_a_phone_from_before_the_second_switch_is_reachable(office):
    both_ways(office.late, office.early)


def test_a_phone_at_both_switches_rings_once_and_causes_no_writes(office, dual):
    command = f"docs get account.{office.id} {device_of(office, dual)}"
    settled, mark = office.pbx.json(command), len(dual.log)
    assert settled["data"]["pvt_switch"] == office.pbx.name
    rings_once(office.early, dual)
    rings_once(office.late, dual)
    assert dual.log[mark:].count("REGISTER sip:") >= 2
    assert office.pbx.json(command)["revision"] == settled["revision"]


def test_it_rings_at_its_backup_when_the_primary_has_lost_it(office):
    phone = office.phone(office.router, office.pbx.host.ip, backup=office.second.host.ip)
    wait_for("both lines register", lambda: all(phone.lines()))
    name = f"{device_of(office, phone)}*{office.id}"
    office.pbx.api(f"sofia profile internal flush_inbound_reg {name}@{office.pbx.host.ip}")
    # As after a reboot, which nobody reports.
    time.sleep(2)
    places = {"pvt_switch": office.pbx.name, "pvt_switches": {office.pbx.name: True}}
    path = f"databases/account.{office.id}/documents/{device_of(office, phone)}"
    office.pbx.rest("PATCH", path, places)
    office.pbx.wait_until_applied()
    rings_once(office.early, phone)
    rings_once(office.late, phone)


def test_it_rings_while_the_primary_is_cut_off_and_afterward(office, dual):
    with office.router.unplugged(office.pbx.host):
        time.sleep(3)
        rings_once(office.late, dual)
    wait_for_line(office.pbx, office.second)
    rings_once(office.early, dual)
    rings_once(office.late, dual)


def test_a_line_that_is_up_works_after_the_peer_has_dropped_its_connections(office, kind):
    if kind is not Managed:
        pytest.skip("only managed switches use TLS")
    for pbx in office.pbx, office.second:
        pbx.api("sofia profile fipple_ties restart")
        time.sleep(2)
        wait_for_line(office.pbx, office.second)
        rings_once(office.early, office.late)
        rings_once(office.late, office.early)


def test_a_telephone_system_gets_the_called_number(office, dual):
    office.rest("PATCH", f"devices/{device_of(office, dual)}", {"sip": {"invite_format": "e164"}})
    office.pbx.wait_until_applied()
    for caller in (office.early, office.late):
        mark = len(dual.log)
        rings_once(caller, dual)
        assert f"INVITE sip:{dual.extension}@" in dual.log[mark:]


def test_an_address_alone_does_not_open_the_line(office):
    def call_echo(leg):
        return office.second.api(f"originate {leg} &hangup()")

    leg = office.second.api(f"lua fipple_ties.lua dial fipple~echo {office.pbx.name} a=b")
    assert "+OK" in call_echo(leg)
    assert "-ERR" in call_echo(re.sub(r"/\w+}", "/0}", leg))


def test_probes_use_the_line(office):
    wait_for("a probe succeeds", lambda: '"good"' in office.pbx.fipple("probes --json"), 90)


def test_scripts_without_tie_lines_exchange_calls_by_address(office, kind):
    if kind is not Stock:
        pytest.skip("a managed switch has the scripts of its node")

    def has_line():
        """Looks for its gateway. The profile fipple_ties runs without any."""
        return "::fipple_tie_" in office.second.api("sofia status")

    assert has_line()
    office.pbx.sh("sed -i '/^local FEATURES/,+1s/ ties / /' scripts/fipple_step.lua")
    wait_for("the line is gone", lambda: not has_line(), 90)
    office.pbx.sh("rm scripts/fipple_ties.lua")
    both_ways(office.late, office.early)
