"""What is broken shows as broken, and as healthy again once it is fixed."""

import socket
import time

import pytest

from network.lab import notices
from network.lab.calls import call
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.waiting import wait_for


@pytest.fixture(scope="module")
def router(internet):
    return Router(internet, "router", 30, "192.168.10")


@pytest.fixture(scope="module")
def office(kind, router):
    return Office(kind(router.host("pbx", 5)))


@pytest.fixture(scope="module")
def desks(office, router):
    return [office.phone(router, office.pbx.host.ip) for _ in range(2)]


def reason(pbx, phone):
    """Why `fipple phones` does not show a phone as registered."""
    time.sleep(2)
    rows = pbx.json("phones")
    return next(row["reason"] for row in rows if row["username"] == phone.login["username"])


def drop(host, packets):
    chain = f"chain inbound {{ type filter hook input priority 0; {packets} drop; }}"
    host.sh(f"nft 'table ip fault {{ {chain}; }}'")


def repair(host):
    host.sh("nft delete table ip fault")


def test_a_call_without_an_ack_shows_as_dropped(office, desks):
    pbx, (caller, callee) = office.pbx, desks
    # The ACK of the 200 names the switch's address. That of the 407 names the realm, and must pass.
    start = f"ACK sip:{callee.extension}@{pbx.host.ip}".encode()[:16]
    drop(pbx.host, f"udp dport 5060 @th,64,128 0x{start.hex()}")
    caller.do("dial", callee.extension)
    wait_for("the call is answered", callee.is_talking)
    wait_for("the call drops", callee.is_idle, 45)
    repair(pbx.host)
    wait_for("the record says so", lambda: "no ACK" in pbx.fipple("records"), 30)
    [leg] = [leg for leg in pbx.rest("GET", "records") if leg.get("ack_timeout")]
    assert "no ACK arrives" in pbx.rest("GET", f"calls/{leg['uuid']}/story")["summary"]
    notices.raised(pbx, "ack_timeout")
    call(caller, callee)
    notices.cleared(pbx, "ack_timeout")
    assert pbx.fipple("records").count("dropped") == 1


def test_a_phone_that_stops_answering_shows_as_unreachable(office, desks):
    pbx, (gone, other) = office.pbx, desks
    drop(pbx.host, f"ip saddr {gone.host.ip}")
    wait_for("it is unreachable", lambda: reason(pbx, gone) == "unreachable", 150)
    title = notices.raised(pbx, "phones_unreachable")["title"]
    assert title.count("(Office)") == 1
    assert reason(pbx, other) is None
    repair(pbx.host)
    wait_for("it is back", lambda: reason(pbx, gone) is None, 150)
    notices.cleared(pbx, "phones_unreachable")


def test_a_profile_that_cannot_start_is_reported_until_it_runs(office, desks, kind):
    pbx, key = office.pbx, "switch_port" if kind is Managed else "sip_down"
    pbx.api("sofia profile internal stop")
    with pbx.host.inside():
        squatter = socket.socket(type=socket.SOCK_DGRAM)
    with squatter:
        port = (pbx.host.ip, 5060)
        wait_for("the port is free", lambda: "{}:{}".format(*port) not in pbx.host.sh("ss -lun"))
        squatter.bind(port)
        assert notices.raised(pbx, key)["severity"] == "critical"
        assert "SIP down (internal" in pbx.fipple("switches")
        assert reason(pbx, desks[0]) is not None
    notices.cleared(pbx, key)
    call(*(desk.start(pbx.host.ip) for desk in desks), seconds=5)


def test_mod_sofia_is_loaded_again(office, desks):
    pbx = office.pbx
    assert "+OK" in pbx.api("unload mod_sofia")
    wait_for("SIP is back", lambda: "BIND-URL" in pbx.api("sofia status profile internal"), 90)
    wait_for("the switch shows it", lambda: "SIP down" not in pbx.fipple("switches"))
    call(*(desk.start(pbx.host.ip) for desk in desks), seconds=5)
