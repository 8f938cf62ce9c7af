"""The PBX is in a cloud, behind 1:1 NAT. The phones are in homes, behind their own routers."""

import re
import socket
import time

import pytest

from network.lab.calls import call, connected, talk
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.phone import Phone
from rig.waiting import wait_for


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
    caller, callee = office.phone(home), office.phone(home)
    with connected(caller, callee.extension, callee):
        talk((caller, callee))
        caller.do("hangup")
        wait_for("the caller's BYE arrives", callee.is_idle, 10)
    call(caller, callee)


def test_a_home_is_behind_carrier_grade_nat(office, internet):
    home = Router(internet, "cgnat", 24, "100.64.7")
    call(office.phone(home, transport="tcp"), office.phone(home))


def test_a_webrtc_offer_comes_from_a_mobile_network(office, internet, ada):
    network = Router(internet, "cellular", 27, "100.64.8")
    call(office.phone(network, transport="tcp", medianat="ice", mediaenc="dtls_srtp"), ada)


def test_phones_use_ipv6(office, internet):
    home = Router(internet, "dual", 25, "192.168.1", ipv6=True)
    caller, callee = (office.phone(home, f"[{office.pbx.host.ip6}]") for _ in range(2))
    call(caller, callee)
    assert "Messages-Waiting: no" in callee.log
    device = callee.login["id"]
    office.rest("POST", f"devices/{device}/sync")
    wait_for("the phone is told to resync", lambda: "Event: check-sync" in callee.log)
    listing = "sofia status profile internal-ipv6 reg"
    assert device in office.pbx.api(listing)
    office.rest("PATCH", f"devices/{device}", {"enabled": False})
    wait_for("a disabled phone is logged out", lambda: device not in office.pbx.api(listing), 10)


def test_a_phone_without_rport_gets_answers(office, internet):
    host = Router(internet, "plain", 26, "192.168.1").host("old-phone", 7)
    request = [
        "REGISTER sip:office.example SIP/2.0",
        f"Via: SIP/2.0/UDP {host.ip}:5060;branch=z9hG4bK1",
        "From: <sip:101@office.example>;tag=1",
        "To: <sip:101@office.example>",
        f"Contact: <sip:101@{host.ip}>",
        "Call-ID: without-rport",
        "CSeq: 1 REGISTER",
        "Content-Length: 0",
    ]
    with host.inside(), socket.socket(type=socket.SOCK_DGRAM) as phone:
        phone.bind((host.ip, 5060))
        phone.settimeout(10)
        phone.sendto("\r\n".join([*request, "", ""]).encode(), ("203.0.113.10", 5060))
        assert phone.recv(1500).startswith(b"SIP/2.0 401")


def test_a_wrong_password_is_logged_with_its_address(office, internet):
    phone = office.person(internet)
    phone.login["password"] = "mistyped"
    assert phone.register("pbx.test") == 403
    line = re.compile(f"SIP auth failure .* from ip {phone.host.ip}".encode())
    wait_for("the log has the address", lambda: line.search(office.pbx.log.read_bytes()))


def test_the_sample_logins_and_extensions_are_gone(office, internet):
    guest = Phone(internet.host("guest", 70), {"password": "password", "realm": office.pbx.host.ip})
    for guest.login["username"] in ["default", "SEP001120AABBCC", "example.com"]:
        assert guest.register("pbx.test") == 403, guest.login
    guest.register("pbx.test:5080")
    for number in ["1000", "3500", "5551212"]:
        mark = len(guest.log)
        guest.do("dial", number)
        wait_for(f"the call to {number} ends", guest.is_idle, 10)
        assert re.search("session closed: (404|480)", guest.log[mark:]), number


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
