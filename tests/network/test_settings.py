"""A managed switch follows its settings, its addresses and the console's certificate."""

import contextlib
import socket
import ssl

import pytest

from network.lab.calls import call, connected, talk
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.waiting import wait_for

SECURE_PORTS = [5061, 7443, 7444]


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
    return [office.phone(router, office.pbx.host.ip) for _ in range(3)]


def status(pbx):
    return pbx.json("switch show")["status"]


def is_restart_pending(pbx):
    return any(problem["key"] == "switch_restart" for problem in status(pbx)["problems"])


def upload_certificate(pbx, serial):
    """An ECDSA certificate from an intermediate authority, as ACME issues them."""
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 60"
    pbx.sh(f"""[ -e root.pem ] || {new} -subj /CN=root -keyout root.key -out root.pem
        {new} -subj /CN=ca{serial} -CA root.pem -CAkey root.key -keyout ca.key -out ca.pem
        {new} -subj /CN=pbx -CA ca.pem -CAkey ca.key -keyout pbx.key -out pbx.pem \\
            -set_serial {serial} -addext subjectAltName=DNS:pbx.test \\
            -addext basicConstraints=CA:false""")
    files = {"certificate": pbx.sh("cat pbx.pem ca.pem"), "private_key": pbx.sh("cat pbx.key")}
    pbx.rest("PUT", "https", {"name": "pbx.test", **files})


def serials(pbx):
    """What each TLS port presents to a client that trusts only the root; none if it fails."""
    context = ssl.create_default_context(cafile=pbx.host.folder / "root.pem")

    def serial(port):
        with pbx.host.inside(), contextlib.suppress(OSError):
            plain = socket.create_connection((pbx.host.ip, port), 5)
            with context.wrap_socket(plain, server_hostname="pbx.test") as link:
                return int(link.getpeercert()["serialNumber"], 16)

    return [serial(port) for port in SECURE_PORTS]


def test_codecs_change_during_a_call(office, desks):
    with connected(desks[0], desks[1].extension, desks[1]):
        office.pbx.fipple("switch set --codecs PCMA")
        talk(desks[:2])
    with connected(desks[0], desks[1].extension, desks[1]):
        assert "PCMU" not in office.pbx.api("show channels")
        assert "PCMA" in office.pbx.api("show channels")
    office.pbx.fipple("switch set --codecs default")


def test_a_mistyped_emergency_gateway_is_refused(office, mobile):
    before = office.pbx.json("switch show")["settings"]
    assert "no gateway tleco" in office.pbx.sh("! fipple switch set --emergency-gateway tleco")
    assert office.pbx.json("switch show")["settings"] == before
    assert office.pbx.json("switch set --emergency-gateway Telco")["settings"] == before


def test_a_restart_waits_for_calls_and_refuses_no_emergency_call(office, desks, mobile):
    pbx = office.pbx
    with connected(desks[0], desks[1].extension, desks[1]):
        upload_certificate(pbx, 1)
        wait_for("the change waits", lambda: is_restart_pending(pbx))
        with connected(desks[2], "911", mobile):
            talk(desks[:2], (desks[2], mobile))
    wait_for("TLS is on", lambda: serials(pbx) == [1, 1, 1])
    wait_for("nothing waits", lambda: not is_restart_pending(pbx))


def test_a_renewal_drops_no_call_over_tls(office, desks):
    pbx = office.pbx
    desks[2].start(f"{pbx.host.ip}:5061", transport="tls", mediaenc="srtp-mand")
    with connected(desks[2], desks[1].extension, desks[1]):
        upload_certificate(pbx, 2)
        talk(desks[1:])
        can_reload = "reloadcert" in pbx.api("show api")
        assert (serials(pbx) == [2, 2, 2], is_restart_pending(pbx)) == (can_reload, not can_reload)
    wait_for("all ports have it", lambda: serials(pbx) == [2, 2, 2])


def test_the_trunks_tls_port_can_be_closed_and_opened_again(office):
    pbx = office.pbx
    pbx.fipple("switch set --trunk-tls-port none")
    wait_for("it is closed", lambda: ":5081" not in pbx.sh("ss -ltn") and pbx.has_sip(), 60)
    pbx.fipple("switch set --trunk-tls-port default")
    wait_for("it is open", lambda: ":5081" in pbx.sh("ss -ltn") and pbx.has_sip(), 60)


def test_a_small_rtp_range_lowers_the_limit_of_legs(office):
    pbx = office.pbx
    assert "allows 7372 call legs" in pbx.fipple("switch set --max-sessions 9000 2>&1")
    assert pbx.findings()["max-sessions"]["detail"].startswith("7372 call legs")
    assert "warning" not in pbx.fipple("switch set --max-sessions default 2>&1")


def test_a_new_public_address_is_followed_without_a_restart(office, router, desks, mobile):
    pbx = office.pbx
    with connected(desks[0], desks[1].extension, desks[1]):
        router.renumber(31)
        talk(desks[:2])
        assert status(pbx)["public_address"] == router.ip
    gateways = pbx.api("sofia xmlstatus gateway")
    assert f"@{router.ip}:" in gateways and "203.0.113.30" not in gateways
    call(mobile, desks[0], desks[0].did)


def test_it_is_remembered_after_a_reboot_without_internet(office, router):
    router.cut()
    office.pbx.power_off()
    office.pbx.power_on()
    assert router.ip in office.pbx.api("sofia status profile external")
    router.heal()


def test_a_new_local_address_is_followed(office, router, desks):
    host = office.pbx.host
    for desk in desks:
        desk.stop()
    host.ip = f"{router.lan}.7"
    host.sh(f"""ip -4 addr flush eth0; ip addr add {host.ip}/24 dev eth0
                ip route replace default via {router.lan}.1""")
    wait_for("SIP moves", lambda: f"{host.ip}:5060" in office.pbx.api("sofia status"), 90)
    call(*(desk.start(host.ip) for desk in desks[:2]))


def test_a_backup_restores_the_settings_on_a_new_disk(office):
    pbx = office.pbx
    before = pbx.json("switch set --sip-port 5070")["settings"]
    pbx.fipple("backup backup --keys keys")
    pbx.power_off()
    pbx.sh("rm -r data; fipple up; fipple restore backup --keys keys --yes")
    wait_for("the port is back", lambda: ":5070" in pbx.api("sofia status"), 60)
    assert pbx.json("switch show")["settings"] == before
    assert before["emergency_gateway"] in pbx.api("global_getvar fipple_emergency_gateway")
