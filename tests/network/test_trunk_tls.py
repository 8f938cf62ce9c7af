"""A trunk as large carriers have it: TLS, SRTP, an outbound proxy and a separate auth name.

The PBX is behind a NAT without forwarding. The proxy is Kamailio, and only it has a DNS name.
"""

import os
import shutil
import signal
import time
from pathlib import Path

import pytest

from network.lab import freeswitch
from network.lab.calls import call, connected, talk
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from network.lab.phone import Phone
from rig.waiting import wait_for

LAB = Path(__file__).with_name("lab")
ZONE = """_sips._tcp.edge.telco.test 60 IN SRV 0 0 5071 edge.telco.test
          edge.telco.test 60 IN A 203.0.113.51
          other.telco.test 60 IN A 203.0.113.51"""
DNS_TTL_SECONDS = 30
TRUNK = "--server voice.telco.test --transport tls --srtp --username line --auth-username trunk"
IDENTITY = "eyJhbGciOiJFUzI1NiJ9.e30.c2ln;info=<https://cr.test/a.pem>;alg=ES256;ppt=shaken"

pytestmark = pytest.mark.needs("kamailio", "/usr/lib/*/kamailio/modules/tls.so")


@pytest.fixture(scope="module")
def subject():
    return "edge.telco.test"


@pytest.fixture(scope="module")
def edge(internet, subject):
    host = internet.host("edge", 51)
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
    host.sh(f"""{new} -subj /CN=lab -keyout ca.key -out ca.pem
        {new} -subj '/CN={subject}' -CA ca.pem -CAkey ca.key -keyout edge.pem -out edge.pem \
            -addext 'subjectAltName=DNS:{subject}' -addext basicConstraints=CA:FALSE""")
    shutil.copy(LAB / "proxy.cfg", host.folder)
    host.start("proxy", f"kamailio -DD -E -f {host.folder}/proxy.cfg -w {host.folder} -Y .")
    internet.publish(ZONE)
    return host


@pytest.fixture(scope="module")
def telco(internet):
    """It demands SRTP on the trunk, and signs the calls that it sends."""
    host = internet.host("telco", 50)
    freeswitch.prepare(host)
    to_trunk = '<action application="bridge" data="'
    signed = IDENTITY.replace("<", "&lt;")
    xml = (LAB / "carrier.xml").read_text().replace("telco/trunk@", "telco/line@")
    xml = xml.replace(
        to_trunk,
        f"""<action application="export" data="nolocal:rtp_secure_media=mandatory"/>
        <action application="export" data="nolocal:sip_h_Identity={signed}"/>
        <action application="export" data="nolocal:sip_h_P-Attestation-Indicator=A"/>
        <action application="export" data="nolocal:sip_cid_type=none"/>
        <action application="export" data="nolocal:sip_h_P-Asserted-Identity=&lt;sip:+13125550177;\
verstat=TN-Validation-Passed@telco.test&gt;"/>
        {to_trunk}""",
    )
    (host.folder / "conf/freeswitch.xml").write_text(xml)
    freeswitch.start(host)
    return host


@pytest.fixture(scope="module")
def site(internet):
    return Router(internet, "office", 10, "192.168.1")


@pytest.fixture(scope="module")
def office(kind, site, edge, telco):
    host = site.host("pbx", 5)
    host.environment["SSL_CERT_FILE"] = os.fspath(edge.folder / "ca.pem")
    pbx = kind(host)
    pbx.flags += "" if kind is Managed else " --trunk-tls name"
    office = Office(pbx)
    add(pbx, "telco", "edge.telco.test")
    gateway = wait_for("the trunk registers", lambda: registered(pbx, "telco"), 60)
    pbx.set_emergency_gateway(gateway)
    wait_for(
        "the switch knows the emergency gateway",
        lambda: gateway in pbx.api("global_getvar fipple_emergency_gateway"),
    )
    return office


@pytest.fixture(scope="module")
def mobile(internet, telco):
    login = {"username": "mobile", "password": "secret", "realm": "telco.test"}
    return Phone(internet.host("mobile", 60), login).start(telco.ip)


@pytest.fixture(scope="module")
def desk(office, site):
    return office.phone(site, office.pbx.host.ip)


def add(pbx, name, proxy, flags="", password="secret"):
    command = f"fipple carrier add Office {name} {TRUNK} --outbound-proxy {proxy} {flags}"
    return pbx.sh(f"FIPPLE_CARRIER_PASSWORD={password} {command}", check=False)


def registered(pbx, name):
    own = (one for one in pbx.json("carriers") if one["carrier"] == name)
    return next((one["gateway"] for one in own if one["state"] == "registered"), None)


def log_of(telco):
    return (telco.folder / "log/freeswitch.log").read_text(errors="replace")


def steps(pbx, name, flags=""):
    found = pbx.json(f"carrier test Office {name} {flags}", check=False)
    return {one["step"]: (one["result"], one["detail"]) for one in found}


@pytest.mark.parametrize("number", ["13125550177", "911"])
def test_calls_go_out_encrypted(telco, desk, mobile, number):
    mark = len(log_of(telco))
    call(desk, mobile, number)
    seen = log_of(telco)[mark:]
    assert "Via: SIP/2.0/TLS" in seen
    assert "Activating audio Secure RTP RECV" in seen


def test_a_call_comes_in_encrypted_with_its_verification(office, telco, desk, mobile):
    mark = len(log_of(telco))
    call(mobile, desk, desk.did)
    assert "Activating audio Secure RTP RECV" in log_of(telco)[mark:]

    def verified():
        legs = [leg for one in office.rest("GET", "calls") for leg in one["legs"]]
        return [(leg["verstat"], leg["attestation"]) for leg in legs if leg["verstat"]]

    assert wait_for("the call is listed", verified, 30) == [("TN-Validation-Passed", "A")]


def test_either_side_can_hang_up(desk, mobile):
    with connected(desk, "13125550177", mobile):
        desk.do("hangup")
        wait_for("the BYE reaches the carrier", mobile.is_idle, 10)


def test_a_forwarded_call_has_the_identity_once(office, site, telco, mobile):
    away = office.person(site)
    forward = {"enabled": True, "number": "+13125550188", "require_keypress": False}
    office.rest("PATCH", f"devices/{away.login['id']}", {"call_forward": forward})
    mark = len(log_of(telco))
    mobile.do("dial", away.did)
    try:
        start = "INVITE sip:+13125550188@"
        wait_for("the call is forwarded", lambda: start in log_of(telco)[mark:])
        invite = log_of(telco)[mark:].split(start)[1].split("v=0")[0]
        assert [line.strip() for line in invite.splitlines()].count(f"Identity: {IDENTITY}") == 1
    finally:
        for _ in range(2):
            mobile.do("hangup")
        office.pbx.api("hupall")


def test_the_trunk_test_passes_each_step(office, mobile):
    found = steps(office.pbx, "telco", "--call +13125550177")
    assert [found[step][0] for step in ("dns", "connection", "registration", "call")] == ["ok"] * 4


def test_the_trunk_test_names_what_is_wrong(office, desk, mobile):
    pbx = office.pbx
    # Another port, because trunks with one address and port share a verified connection.
    add(pbx, "misnamed", "other.telco.test:5072", "--order 90")
    result, detail = steps(pbx, "misnamed")["connection"]
    assert result == "failed" and "other.telco.test" in detail
    assert not registered(pbx, "misnamed"), "the switch has accepted another name's certificate"
    add(pbx, "mistyped", "edge.telco.test:5071", "--order 90", password="wrong")
    result, detail = steps(pbx, "mistyped")["registration"]
    assert result == "failed" and "403" in detail
    with connected(desk, "13125550177", mobile):
        talk((desk, mobile), seconds=5)


def test_an_emergency_call_needs_no_dns(internet, office, desk, mobile):
    resolver = "lua fipple_resolver.lua list"
    wait_for("the switch has the address", lambda: ".51:5071" in office.pbx.api(resolver), 90)
    internet.dns.send_signal(signal.SIGSTOP)
    time.sleep(DNS_TTL_SECONDS + 1)
    call(desk, mobile, "911", seconds=5)
