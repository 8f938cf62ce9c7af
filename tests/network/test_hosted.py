"""The PBX is in a cloud, behind 1:1 NAT. The phones are in homes, behind their own routers."""

import time

import pytest

from lab.calls import call, connected, talk
from lab.internet import Router
from lab.office import Office


@pytest.fixture(scope="module")
def office(kind, internet):
    cloud = Router(internet, "cloud", 10, "10.0.0", exposes=5, ipv6=True)
    return Office(kind(cloud.host("pbx", 5), public=cloud.ip))


@pytest.fixture(scope="module")
def ada(office, internet):
    return office.phone(Router(internet, "home", 21, "192.168.1"))


def test_phones_are_told_the_public_address(ada):
    assert ada.login["server"].startswith("203.0.113.10")


def test_two_homes_have_the_same_range(office, internet, ada):
    call(ada, office.phone(Router(internet, "twin", 22, "192.168.1")))


def test_a_home_has_the_range_of_the_cloud(office, internet):
    home = Router(internet, "overlap", 23, "10.0.0")
    call(office.phone(home), office.phone(home))


def test_a_home_is_behind_carrier_grade_nat(office, internet):
    home = Router(internet, "cgnat", 24, "100.64.7")
    call(office.phone(home, transport="tcp"), office.phone(home))


def test_phones_use_ipv6(office, internet):
    home = Router(internet, "dual", 25, "192.168.1", ipv6=True)
    call(*(office.phone(home, f"[{office.pbx.host.ip6}]") for _ in range(2)))


def test_phones_ring_after_trouble_with_their_routers(office, internet):
    """Three cases at once, because each takes two minutes of waiting."""
    names = ["callers", "outage", "forgetful", "renumbered"]
    homes = [Router(internet, name, 31 + index, "192.168.1") for index, name in enumerate(names)]
    callers, outage, forgetful, renumbered = homes
    forgetful.forgets_after(30)
    pairs = [(office.phone(callers), office.phone(home)) for home in homes[1:]]
    renumbered.renumber(39)
    outage.cut()
    time.sleep(75)
    outage.heal()
    time.sleep(50)
    first, second, third = (connected(a, b.extension, b) for a, b in pairs)
    with first, second, third:
        talk(*pairs)
