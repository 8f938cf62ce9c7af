"""Ordinary calls on a trunk whose name has two addresses, also while DNS is silent."""

import signal
import time

import pytest

from network.lab.emergency import FAILOVER_SECONDS, SETTLE_SECONDS, Carrier, Site
from network.lab.pbx import Managed
from rig.hearing import hang_up, talk
from rig.peer import Peer
from rig.waiting import wait_for

NAME, MOBILE, DID = "sip.two.test", "+13125550177", "+13125550101"

# The node needs a moment to choose the next trunk.
NEXT_TRUNK_SECONDS = FAILOVER_SECONDS + 1


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def site(kind, internet):
    with Site.open(kind, internet) as site:
        site.first = Carrier("mobile", internet.host("first", 51), NAME)
        site.second = Carrier("ambulance", internet.host("second", 52), NAME)
        site.peers += [site.first, site.second]
        records = [f"lan.test 1 IN A {site.host.ip}"]
        for rank, server in enumerate([site.first, site.second]):
            records.append(f"_sip._udp.{NAME} 1 IN SRV {rank} 1 5060 s{rank}.{NAME}")
            records.append(f"s{rank}.{NAME} 1 IN A {server.host}")
        site.plain = [Carrier("mobile", internet.host(f"p{it}", it), NAME, True) for it in (53, 54)]
        site.peers += site.plain
        for rank, server in enumerate(reversed(site.plain)):
            records += [f"{name}.test 1 IN A {server.host}" for name in ("equal", f"p{rank}")]
            for weight in 0, 1:
                service = f"_sip._udp.ranked-{weight}.test"
                records.append(f"{service} 1 IN SRV {rank} {weight} 5060 p{rank}.test")
        site.extra = site.router.host("extra", 21)
        records.append("_sip._udp.own.test 1 IN SRV 1 1 5060 lan.test")
        records.append("_sip._udp.own.test 1 IN SRV 2 1 5060 extra.test")
        internet.publish("\n".join([*records, f"extra.test 1 IN A {site.extra.ip}"]), ttl=1)
        site.spare = site.trunk("customer")
        flags = f"--server {NAME} --username a --password b --order 2 --expires 600 --no-ping"
        site.gateway = site.pbx.json(f"carrier add Office telco {flags}")["gateways"][0]["gateway"]
        lifeline = f"{site.gateway}-lifeline"
        wait_for("it has a lifeline", lambda: lifeline in site.pbx.api("sofia status"))
        site.desk = site.phone("101", flags=f"--number {DID}")
        yield site


def fails_over(site):
    site.first.has_power = site.second.has_power = False
    site.reaches(site.desk.call(MOBILE), site.spare, within=NEXT_TRUNK_SECONDS)
    site.first.has_power = site.second.has_power = True


def test_a_call_can_come_from_any_address_of_the_registrar(site):
    switch = (site.pbx.host.ip, 5080)
    site.peers.append(Peer("mobile", "telco", site.host.ip, switch, 5060))
    trunk = site.tenants_trunk("own.test")
    with site.extra.inside():
        caller = Peer("mobile", "telco", site.extra.ip, switch).call(DID)
    called = site.desk.gets_call()
    talk(caller, called)
    hang_up(caller, called)
    site.office.rest("DELETE", trunk)


def test_two_silent_addresses_take_no_longer_than_one(site):
    site.reaches(site.desk.call(MOBILE), site.first)
    fails_over(site)
    site.reaches(site.desk.call(MOBILE), site.second)


@pytest.mark.parametrize("name", ["equal.test", "ranked-0.test", "ranked-1.test"])
def test_the_same_holds_without_a_registration(site, request, name):
    backup, best = site.plain
    flags = f"--server {name} --address {best.host} --order 1 --no-ping"
    site.pbx.fipple(f"carrier add Office plain {flags}")
    request.addfinalizer(lambda: site.pbx.fipple("carrier remove Office plain"))
    time.sleep(SETTLE_SECONDS)
    backup.has_power = best.has_power = True
    if name.startswith("ranked"):
        # The first call shows which address has priority.
        for _ in range(2):
            site.reaches(site.desk.call(MOBILE), best)
    backup.has_power = best.has_power = False
    site.reaches(site.desk.call(MOBILE), site.second, within=NEXT_TRUNK_SECONDS)


def test_calls_use_the_remembered_addresses(site, internet):
    internet.dns.send_signal(signal.SIGSTOP)
    time.sleep(SETTLE_SECONDS)
    assert f"@{NAME}" in site.reaches(site.desk.call(MOBILE), site.second).start
    fails_over(site)
    site.reaches(site.desk.call(MOBILE), site.first)


def test_calls_continue_after_the_registration_has_failed(site):
    site.pbx.api(f"sofia profile external register {site.gateway}")
    down = "sofia profile external gwlist down"
    wait_for("it is down", lambda: site.gateway in site.pbx.api(down).split(), 90)
    site.reaches(site.desk.call(MOBILE), site.first)
