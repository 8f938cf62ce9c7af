"""Headquarters has IPv4 and IPv6. One branch has only IPv4, and another only IPv6."""

from types import SimpleNamespace

import pytest

from network.lab import ipv6, notices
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
    office = Office(Managed(internet.host("hq", 10)))
    home = Router(internet, "home", 30, "192.168.1")
    phones = [office.phone(home) for _ in range(2)]
    return SimpleNamespace(office=office, pbx=office.pbx, phone=phones[0], other=phones[1])


@pytest.fixture(scope="module")
def carrier(internet, hq):
    host, mobile = ipv6.start_carrier(internet, hq.pbx.host)
    return SimpleNamespace(address=host.ip6, mobile=mobile)


@pytest.fixture(scope="module")
def four(internet, hq):
    router = Router(internet, "four-router", 20, "192.168.2")
    phone = hq.office.person(router)
    pbx = Managed(router.host("four", 10)).join(hq.pbx, "--role edge --zone four", "--name four")
    wait_for("the phone registers", lambda: phone.register(pbx.host.ip) == 200, 60)
    wait_for_line(hq.pbx, pbx)
    return SimpleNamespace(pbx=pbx, phone=phone)


def ipv4_sockets(pbx):
    """A profile that restarts gets new ones."""
    return sorted(pbx.host.sh("ss -H4ulne 'sport = :5060 or sport = :5080'").splitlines())


def test_the_first_ipv6_trunk_opens_the_port_and_restarts_nothing(hq, carrier):
    assert hq.pbx.addresses("trunks") == [hq.pbx.host.ip]
    assert not hq.pbx.host.sh("ss -H6uln sport = :5080")
    sockets = ipv4_sockets(hq.pbx)
    with connected(hq.phone, hq.other.extension, hq.other):
        assert "registered" in ipv6.add_trunk(hq.pbx, "six", f"--server '[{carrier.address}]:5060'")
        talk((hq.phone, hq.other), seconds=5)
    assert hq.pbx.addresses("trunks") == [hq.pbx.host.ip, "2001:db8::10"]
    call(hq.phone, carrier.mobile, MOBILE, seconds=5)
    call(carrier.mobile, hq.phone, hq.phone.did, seconds=5)
    assert ipv4_sockets(hq.pbx) == sockets


def test_a_name_with_only_an_aaaa_record_works_over_tcp(hq, carrier):
    hq.pbx.fipple(f"carrier change Office six --server {ipv6.NAME} --transport tcp")
    hq.pbx.wait_until_applied()
    ipv6.gateway_in("registered", hq.pbx, "six")
    call(hq.phone, carrier.mobile, MOBILE, seconds=5)


def test_a_trunk_moves_between_the_families(internet, hq, carrier):
    def gateways():
        rows = [line.split() for line in hq.pbx.api("sofia status").splitlines()]
        return [row[0].partition("::")[0] for row in rows if row and row[0].endswith("-1")]

    for server, profile in [("203.0.113.50", "external"), (ipv6.NAME, "external-ipv6")]:
        hq.pbx.fipple(f"carrier change Office six --server {server} --transport udp", check=False)
        wait_for(f"it is only in {profile}", lambda wanted=[profile]: gateways() == wanted)
    ipv6.gateway_in("registered", hq.pbx, "six")
    hq.pbx.fipple("carrier remove Office six")


def test_a_trunk_without_a_registration_is_known_by_its_address(hq, carrier):
    where = f"--server {carrier.address} --address {carrier.address}"
    ipv6.add_trunk(hq.pbx, "static", f"{where} --no-register --no-ping")
    hq.pbx.set_emergency_gateway("static")
    hq.pbx.wait_until_applied()
    ipv6.gateway_in("up", hq.pbx, "static")
    call(carrier.mobile, hq.phone, ipv6.BY_ADDRESS + hq.phone.did, seconds=5)
    for number in (MOBILE, "911"):
        call(hq.phone, carrier.mobile, number, seconds=5)


def test_a_switch_without_ipv6_shows_such_trunks_as_down(hq, four):
    ipv6.add_trunk(hq.pbx, "named", f"--server {ipv6.NAME} --no-register --no-ping", check=False)
    for trunk in ("static", "named"):
        assert "server has only IPv6" in ipv6.gateway_in("down", hq.pbx, trunk, four.pbx)["why"]
        ipv6.gateway_in("up", hq.pbx, trunk)
    assert "server has only IPv6" in str(notices.raised(hq.pbx, "carriers"))


def test_headquarters_connects_branches_without_a_common_family(internet, hq, four):
    router = Router(internet, "six-router", 21, "192.168.3", ipv6=True)
    router.block_inbound_ipv6()
    phone = hq.office.person(router)
    six = Managed(router.ipv6_host("branch", 10))
    six.prepare()
    line = six.join_line(hq.pbx, "--role edge --zone six")
    six.sh(line.replace(f"{hq.pbx.host.ip}:7400", f"'[{hq.pbx.host.ip6}]:7400' --name six"))
    six.wait_until_attached()
    wait_for("the phone registers", lambda: phone.register(f"[{six.host.ip6}]") == 200, 60)
    wait_for_line(hq.pbx, six)
    wait_for_line(four.pbx, six, "relayed")
    both_ways(phone, hq.phone)
    both_ways(phone, four.phone)

    hq.pbx.fipple(f"switch set {hq.pbx.name} --ipv6-address none")
    assert "Switch six has only IPv6" in notices.raised(hq.pbx, "tie_down")["remedy"]
    assert "server has only IPv6" in ipv6.gateway_in("down", hq.pbx, "named")["why"]
