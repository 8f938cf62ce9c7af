"""A PBX with phones on its LAN and on an unrouted voice VLAN, and a line to a carrier."""

import os
import signal
import time

import pytest

from network.lab.calls import call, connected, leave_message, talk
from network.lab.internet import Gateway, Router
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.peer import Peer, refuses
from rig.waiting import wait_for

LAN, VOICE = "192.168.10.5", "10.20.0.5"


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
def voice(internet, office):
    network = Gateway(internet.lab, "voice", "10.20.0", None)
    network.wire(office.pbx.host, 5, "eth1")
    printed = office.pbx.fipple(f"switch set --extra-addresses {VOICE} --phone-address {VOICE}")
    assert f"{VOICE}:5060" in printed
    return network


@pytest.fixture(scope="module")
def desks(office, voice):
    return [office.phone(voice, VOICE) for _ in range(2)]


@pytest.fixture(scope="module")
def laptop(office, router):
    return office.phone(router, LAN)


def scripted_phone(office, network, server):
    person = office.person(network)
    login = {key: person.login[key] for key in ("realm", "password")}
    with person.host.inside():
        peer = Peer("101", person.login["username"], person.host.ip, (server, 5060), **login)
    peer.extension, peer.machine = person.extension, person.host
    return peer.register()


def notification(peer):
    request = peer.requests.get("NOTIFY")
    return request.header("Event") + request.body if request else ""


def test_phones_on_the_vlan_reach_the_lan_and_the_trunk(office, voice, desks, laptop, mobile):
    with connected(desks[0], "911", mobile), connected(laptop, desks[1].extension, desks[1]):
        talk((desks[0], mobile), (laptop, desks[1]))
    call(mobile, desks[0], desks[0].did, seconds=5)
    assert office.person(voice).login["server"] == f"{VOICE}:5060"


def test_blf_works_between_the_networks(office, router, voice, desks, laptop):
    watched = [(voice, VOICE, laptop), (router, LAN, desks[0])]
    peers = [(scripted_phone(office, *where), phone) for *where, phone in watched]

    def states(keys):
        return {key.lamp for key in keys}

    def subscribe(peer, phone):
        with peer.machine.inside():
            return peer.watch(phone.extension)

    keys = [subscribe(*pair) for pair in peers]
    with connected(desks[0], laptop.extension, laptop):
        wait_for("both keys light up", lambda: states(keys) == {"confirmed"}, 10)
        keys += [subscribe(*pair) for pair in peers]
        wait_for("new subscriptions see the call", lambda: states(keys) == {"confirmed"}, 10)
    wait_for("all go dark", lambda: states(keys) == {"terminated"}, 10)


def test_mwi_reaches_the_vlan(office, voice, laptop):
    peer = scripted_phone(office, voice, VOICE)
    peer.script = refuses(486)
    leave_message(laptop, peer.extension)
    wait_for("the MWI is on", lambda: "Messages-Waiting: yes" in notification(peer), 15)


def test_a_phone_on_the_vlan_is_resynced_and_logged_out(office, voice):
    before = {one["id"] for one in office.rest("GET", "devices")}
    peer = scripted_phone(office, voice, VOICE)
    [device] = {one["id"] for one in office.rest("GET", "devices")} - before
    time.sleep(3)
    office.rest("POST", f"devices/{device}/sync", {})
    wait_for("it is told", lambda: "check-sync" in notification(peer), 10)
    listing = "sofia status profile internal-2 reg"
    assert device in office.pbx.api(listing)
    office.rest("PATCH", f"devices/{device}", {"enabled": False})
    wait_for("it is logged out", lambda: device not in office.pbx.api(listing), 10)


def test_trunks_move_to_their_own_line_during_a_call(internet, office, desks, mobile):
    pbx = office.pbx
    line = internet.wire(pbx.host, 90, "eth2")
    # Only the carrier is behind it.
    pbx.host.sh("ip route add 203.0.113.1 via 192.168.10.1")
    assert f"leaves from {line}, but trunks use {LAN}" in pbx.sh(
        "fipple carrier test Office telco || true"
    )
    with connected(desks[0], desks[1].extension, desks[1]):
        pbx.fipple(f"switch set --trunk-address {line}")
        pbx.wait_for_trunk(line)
        talk(desks, seconds=5)
    assert "203.0.113.30" not in pbx.api("sofia xmlstatus gateway")
    for _ in range(2):
        call(desks[0], mobile, "911", seconds=5)
    call(mobile, desks[0], desks[0].did, seconds=5)
    pbx.fipple("switch set --trunk-public 203.0.113.91")
    assert "@203.0.113.91:" in pbx.api("sofia xmlstatus gateway")
    pbx.fipple("switch set --trunk-public default")
    pbx.wait_for_trunk(line)


def test_a_call_there_survives_a_crash_and_a_new_lease_on_the_lan(office, router, desks, mobile):
    pbx = office.pbx
    with connected(desks[0], "911", mobile):
        talk((desks[0], mobile), seconds=5)
        os.kill(pbx.json("up")["switch_pid"], signal.SIGKILL)
        wait_for("the switch is back", pbx.has_sip, 60)
        router.lease(pbx.host, 6)
        talk((desks[0], mobile), seconds=10)
    wait_for("the switch moves", lambda: pbx.addresses("phones") == [pbx.host.ip, VOICE], 90)
    wait_for("it is attached", pbx.has_sip)
    call(*desks, seconds=5)


def test_the_vlan_can_be_the_main_address(office, desks, mobile):
    pbx = office.pbx
    pbx.host.sh("ip link delete eth2", check=False)
    flags = f"--address {VOICE} --extra-addresses none --trunk-address {pbx.host.ip}"
    pbx.fipple(f"switch set {flags}")
    pbx.wait_for_trunk(pbx.host.ip)
    assert pbx.addresses("phones") == [VOICE]
    call(desks[0].start(VOICE), mobile, "911", seconds=5)
    pbx.fipple("switch set --public none")
    assert f"<ext-rtp-ip>{pbx.host.ip}<" in pbx.api("sofia xmlstatus profile external")


def test_mistakes_are_reported(office):
    pbx = office.pbx
    for flag in ["--extra-addresses", "--trunk-address"]:
        assert "not the IPv4 address" in pbx.sh(f"! fipple switch set {flag} eth1")
        printed = pbx.sh(f"! fipple switch set {flag} 10.20.0.6")
        assert f"does not have the address 10.20.0.6, but has {VOICE}" in printed
        assert flag in printed
    override = pbx.data / "switch/conf/sip_profiles/external.d/address.xml"
    override.write_text(f'<param name="rtp-ip" value="{LAN}"/>')
    wait_for("the override is reported", lambda: "one-way audio" in pbx.fipple("switch show"))
