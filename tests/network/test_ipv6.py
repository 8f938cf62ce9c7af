"""Two sites and a carrier, none of which has IPv4. The branch's router lets nothing in."""

import json
import os
import signal
from types import SimpleNamespace

import pytest

from network.lab import ipv6, notices, processes
from network.lab.calls import call, connected, talk
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from network.lab.ties import both_ways, wait_for_line
from rig.waiting import wait_for

MOBILE = "13125550177"


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def hq(internet):
    router = Router(internet, "hq-router", 10, "192.168.1", ipv6=True)
    office = Office(Managed(router.ipv6_host("hq", 10)))
    phone = office.person(router)
    return SimpleNamespace(router=router, office=office, pbx=office.pbx, phone=phone)


@pytest.fixture(scope="module")
def branch(internet, hq):
    router = Router(internet, "branch-router", 20, "192.168.2", ipv6=True)
    router.block_inbound_ipv6()
    phone = hq.office.person(router)
    pbx = Managed(router.ipv6_host("branch", 10))
    pbx.join(hq.pbx, "--role edge --zone branch", "--name branch")
    wait_for("the phone registers", lambda: phone.register(f"[{pbx.host.ip6}]") == 200, 60)
    wait_for("TLS works", (pbx.data / "switch/storage/fipple_ties.proven").exists, 60)
    wait_for_line(hq.pbx, pbx)
    return SimpleNamespace(pbx=pbx, phone=phone)


@pytest.fixture(scope="module")
def mobile(internet, hq):
    _, mobile = ipv6.start_carrier(internet, hq.pbx.host)
    assert "registered" in ipv6.add_trunk(hq.pbx, "six", f"--server {ipv6.NAME}")
    hq.pbx.set_emergency_gateway("six")
    hq.pbx.wait_until_applied()
    return mobile


def test_every_instruction_has_the_ipv6_address(hq):
    own = f"[{hq.pbx.host.ip6}]"
    assert f"{own}:5060" in hq.office.printed
    assert hq.phone.login["server"] == f"{own}:5060"
    hq.phone.start(hq.phone.login["server"])
    shown = hq.pbx.fipple("switch show")
    join = hq.pbx.fipple("token create")
    assert f"{own}:5080" in shown and f"--seed '{own}:7400'" in join
    for text in (shown, join, json.dumps(hq.phone.login), hq.pbx.fipple("notices")):
        assert "127.0.0.1" not in text and "public address" not in text


def test_the_sites_call_each_other_with_encryption(hq, branch):
    with connected(branch.phone, hq.phone.extension, hq.phone):
        assert any(leg.startswith("sofia/fipple_ties-ipv6/") for leg in hq.pbx.legs())
        talk((branch.phone, hq.phone))
    call(hq.phone, branch.phone, seconds=5)


def test_both_sites_use_a_trunk_whose_name_has_only_an_aaaa_record(hq, branch, mobile):
    hq.pbx.fipple("switch set branch --emergency-gateway six")
    call(hq.phone, mobile, MOBILE)
    call(mobile, hq.phone, hq.phone.did, seconds=5)
    call(mobile, branch.phone, branch.phone.did, seconds=5)
    call(branch.phone, mobile, MOBILE, seconds=5)
    for phone in (hq.phone, branch.phone):
        call(phone, mobile, "911", seconds=5)


def test_a_trunk_call_survives_a_crash(hq, mobile):
    with connected(hq.phone, MOBILE, mobile):
        talk((hq.phone, mobile), seconds=5)
        mark = len(hq.phone.log)
        os.kill(processes.find(hq.pbx, "switch"), signal.SIGKILL)
        wait_for("the switch sends a re-INVITE", lambda: "\nINVITE " in hq.phone.log[mark:], 60)
        talk((hq.phone, mobile), seconds=10)
    ipv6.gateway_in("registered", hq.pbx, "six")


def test_the_trunk_passes_its_test(hq, mobile):
    steps = {step["step"]: step for step in hq.pbx.json("carrier test Office six")}
    assert [steps[name]["result"] for name in ("dns", "connection", "registration")] == ["ok"] * 3


def test_a_trunk_with_only_ipv4_is_down_even_without_pings(hq):
    flags = "--server 203.0.113.50 --address 203.0.113.50 --no-register --no-ping"
    ipv6.add_trunk(hq.pbx, "four", flags, check=False)
    assert "switch has only IPv6" in ipv6.gateway_in("down", hq.pbx, "four")["why"]
    assert "switch has only IPv6" in hq.pbx.fipple("carrier test Office four", check=False)
    hq.pbx.fipple("carrier remove Office four")


def test_a_closed_firewall_is_named_with_the_ipv6_address(hq, branch):
    rule = "type filter hook forward priority 0; meta l4proto { tcp, udp } th dport 5080-5082 drop;"
    hq.router.sh(f"nft 'table ip6 block {{ chain uplink {{ {rule} }}; }}'")
    try:
        remedy = notices.raised(hq.pbx, "tie_down")["remedy"]
    finally:
        hq.router.sh("nft delete table ip6 block")
    assert "allow UDP port 5080" in remedy and remedy.endswith(f"to {hq.pbx.host.ip6}.")
    wait_for_line(hq.pbx, branch.pbx)
    both_ways(hq.phone, branch.phone)


def test_an_emergency_call_needs_neither_a_node_nor_dns_after_a_restart(internet, hq, mobile):
    internet.dns.terminate()
    hq.pbx.power_off()
    hq.pbx.host.start("keeper", f"fipple switch run --folder {hq.pbx.data}/switch", root=False)
    server = hq.phone.login["server"]
    wait_for("SIP is back", lambda: hq.pbx.host.sh("ss -H6uln sport = :5080"), 120)
    wait_for("the phone registers", lambda: hq.phone.register(server) == 200, 60)
    call(hq.phone, mobile, "911", seconds=5)
