"""The PBX and the desks share a LAN, behind a router that forwards nothing."""

import pytest

from network.lab.calls import call
from network.lab.internet import Router
from network.lab.office import Office


@pytest.fixture(scope="module")
def router(internet):
    return Router(internet, "router", 30, "192.168.10")


@pytest.fixture(scope="module")
def office(kind, router):
    return Office(kind(router.host("pbx", 5)))


@pytest.fixture(scope="module")
def mobile(office, internet):
    return office.connect_carrier(internet)


@pytest.fixture(scope="module")
def desks(office, router):
    return [office.phone(router, office.pbx.host.ip) for _ in range(2)]


def test_switch_check_passes(office, mobile):
    office.pbx.fipple(f"switch check {office.pbx.name}")
    findings = office.pbx.findings()
    assert [findings[one]["verdict"] for one in ("steps", "phones", "public address")] == ["ok"] * 3


def test_two_desks_talk(desks):
    call(*desks)


def test_desks_on_another_vlan_talk(office, router):
    vlan = router.vlan("voice", 2, "192.168.20")
    call(*(office.phone(vlan, office.pbx.host.ip) for _ in range(2)))


def test_an_emergency_call_lasts(desks, mobile):
    call(desks[0], mobile, "911")


def test_an_inbound_call_lasts(desks, mobile):
    call(mobile, desks[0], desks[0].did)


def test_desks_talk_after_a_reboot_without_internet(office, router, desks):
    router.cut()
    office.pbx.power_off()
    office.pbx.power_on()
    call(*(desk.start(office.pbx.host.ip) for desk in desks))
