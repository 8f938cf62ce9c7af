"""A VPN client or DHCP changes the PBX's network. Its phones know only one address."""

import time

import pytest

from network.lab import notices
from network.lab.calls import call, connected, talk
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.waiting import wait_for

OLD, NEW, TUNNEL = "192.168.10.5", "192.168.10.77", "10.8.0.2"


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
def mobile(office, internet):
    return office.connect_carrier(internet)


@pytest.fixture(scope="module")
def desks(office, router):
    # None of these changes may wait for it.
    office.pbx.fipple(f"switch set --restart-hour {(time.localtime().tm_hour + 12) % 24}")
    return [office.phone(router, OLD) for _ in range(3)]


def test_a_vpn_takes_the_trunks_along_and_leaves_the_phones(internet, office, desks, mobile):
    pbx = office.pbx
    with connected(desks[0], desks[1].extension, desks[1]):
        Router(internet, "vpn", 70, "10.8.0").wire(pbx.host, 2, "tun0")
        pbx.host.sh("ip route add 0.0.0.0/1 via 10.8.0.1; ip route add 128.0.0.0/1 via 10.8.0.1")
        pbx.wait_for_trunk(TUNNEL)
        with connected(desks[2], "911", mobile):
            talk(desks[:2], (desks[2], mobile))
    call(mobile, desks[0], desks[0].did, seconds=5)
    call(*desks[:2], seconds=5)


def test_that_lasts_through_a_reboot_and_ends_with_the_vpn(office, desks, mobile):
    pbx = office.pbx
    pbx.power_off()
    pbx.power_on()
    assert (pbx.addresses("phones"), pbx.addresses("trunks")) == ([OLD], [TUNNEL])
    for desk in desks:
        desk.start(OLD)
    pbx.host.sh("ip link delete tun0")
    began = time.monotonic()
    pbx.wait_for_trunk(OLD)
    print(f"the trunk was back after {time.monotonic() - began:.0f} s")
    call(desks[0], mobile, "911", seconds=5)


def test_a_new_lease_is_critical_within_a_minute(office, router, desks):
    pbx, began = office.pbx, time.monotonic()
    assert desks[0].host.ip in pbx.api("show registrations")
    router.lease(pbx.host, 77)
    notice = wait_for("the notice appears", lambda: notices.find(pbx, "switch_moved"), 60)
    print(f"the notice took {time.monotonic() - began:.0f} s")
    assert notice["severity"] == "critical" and f"from {OLD} to {NEW}" in notice["title"]
    assert f"--address {NEW}`" in notice["remedy"]
    assert not pbx.json("status", check=False)["healthy"]
    wait_for("no phone is listed", lambda: pbx.api("show registrations count") == "0 total.")


def test_the_switch_returns_with_the_address(office, router, desks, mobile):
    pbx = office.pbx
    pbx.host.sh(f"ip addr add {OLD}/24 dev eth0")
    pbx.wait_for_trunk(OLD)
    assert "has changed" not in pbx.fipple("switch show")
    call(desks[0], mobile, "911", seconds=5)


def test_a_new_lease_at_boot_is_reported_until_most_phones_follow(office, router, desks):
    pbx = office.pbx
    for desk in desks:
        desk.stop()
    pbx.power_off()
    router.lease(pbx.host, 77)
    assert f"critical: The machine's address has changed from {OLD} to {NEW}" in pbx.fipple("up")
    desks[0].start(NEW)
    time.sleep(12)
    assert "has changed" in pbx.fipple("switch show")
    call(desks[0], desks[1].start(NEW), seconds=5)
    wait_for("the problem is gone", lambda: "has changed" not in pbx.fipple("switch show"))


def test_a_fixed_address_that_is_gone_names_its_successor(office, router):
    pbx = office.pbx
    pbx.fipple(f"switch set --address {NEW}")
    router.lease(pbx.host, 5)
    problem = f"critical: The machine does not have the address {NEW}, but has {OLD}"
    wait_for("both are named", lambda: problem in pbx.fipple("switch show"))
    assert "critical" not in pbx.fipple(f"switch set --address {OLD}")
