"""`fipple carrier test` takes the path of a real call."""

import pytest

from network.lab.emergency import Site
from network.lab.firewall import blocking
from network.lab.linphone import Linphone
from network.lab.pbx import Managed, Pbx
from rig.waiting import wait_for

MOBILE = "+13125550177"


@pytest.fixture(scope="module")
def site(kind, internet):
    with Site.open(kind, internet) as site:
        site.change(site.office.id, caller_id={"external": {"number": "+13125550101"}})
        site.telco = site.trunk("mobile", {"custom_sip_headers": {"X-Token": "t"}})
        site.telco.next_hop = lambda _message: site.telco.sender
        yield site


def step(pbx, name, flags=""):
    steps = pbx.json(f"carrier test Office mobile {flags}", check=False)
    found = next(f"{it['result']}: {it['detail']}" for it in steps if it["step"] == name)
    print(found)
    return found


def codecs(invite):
    return set(invite.body.split("RTP/AVP")[1].splitlines()[0].split())


def test_it_dials_only_when_asked_and_never_an_emergency_number(site):
    assert step(site.pbx, "call").startswith("skipped")
    for number in ("911", "112"):
        assert step(site.pbx, "call", f"--call {number}").startswith("failed")
    assert not site.telco.received


def test_its_invite_is_like_that_of_a_phone_with_many_codecs(site):
    assert step(site.pbx, "call", f"--call {MOBILE}").endswith("its audio arrives")
    test = site.telco.gets_call().request
    person = site.office.person(site.router)
    phone = Linphone(person.host, person.login).start(site.pbx.host.ip)
    phone.do("dial", MOBILE)
    callee = site.telco.gets_call()
    wait_for("the call is up", phone.is_talking)
    callee.hang_up()
    phone.process.kill()
    real = callee.request
    assert len(codecs(test)) >= len(codecs(real)) and ("opus" in test.body) == ("opus" in real.body)
    assert real.size - 50 < test.size < 1300
    for header in ("X-Token", "Contact", "Allow", "Supported", "User-Agent"):
        assert test.header(header) == real.header(header)


def test_without_a_main_number_it_presents_a_users(site):
    site.office.person(site.router)
    site.change(site.office.id, caller_id=None)
    step(site.pbx, "call", f"--call {MOBILE}")
    assert "+1312555011" in site.telco.gets_call().request.header("P-Asserted-Identity")


@pytest.mark.parametrize(("block", "words"), [("rtp-in", "no audio"), ("rtp-out", "cannot send")])
def test_it_fails_without_audio(site, block, words):
    with blocking(site.pbx, block):
        found = step(site.pbx, "call", f"--call {MOBILE}")
    assert found.startswith("failed") and words in found and f"{site.pbx.host.ip}:" in found


def test_the_nodes_ping_does_not_hide_a_blocked_trunk_port(site):
    with blocking(site.pbx, "trunks-out"):
        wait_for("it fails", lambda: "but not switch" in step(site.pbx, "connection"), 120, 5)
        site.telco.has_power = False
        assert step(site.pbx, "connection").startswith("failed"), "silent to both, and down"
        site.telco.has_power = True
    assert step(site.pbx, "connection").startswith("ok")


def test_a_carrier_that_admits_only_the_trunk_address_passes_on_any_node(site):
    pbx, line = site.pbx, site.pbx.host.ip
    if isinstance(pbx, Managed):
        line = "192.168.10.9"
        pbx.host.sh(f"ip addr add {line}/24 dev eth0")
        pbx.fipple(f"switch set --trunk-address {line}")
        wait_for("trunks use it", lambda: pbx.addresses("trunks") == [line], 60)
    site.host.sh(f"""nft 'table inet acl {{ chain packets {{
        type filter hook input priority 0; udp dport {site.telco.port} ip saddr != {line} drop;
    }}; }}'""")
    wait_for("it passes", lambda: "over UDP with 200" in step(pbx, "connection"), 40, 1)
    other = Pbx(site.router.host("other", 7))
    other.host.start("node", other.join_line(pbx, command="node"), root=False)
    line = "carrier test Office mobile"
    wait_for("it passes", lambda: "OPTIONS from switch" in other.fipple(line, check=False), 60, 2)
