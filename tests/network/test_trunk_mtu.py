"""INVITEs to a trunk fit one packet, on a path that drops IP fragments."""

import pytest

from network.lab import notices
from network.lab.calls import talk
from network.lab.emergency import Carrier, Site
from network.lab.linphone import Linphone
from rig.waiting import wait_for

NAME, MOBILE, DID = "acme-office.pstn.ashburn.telco.test", "+13125550177", "+13125550102"
BYTES_MAX = 1300
BULK = [f"Identity: {'e' * 400};info=<https://telco.test/a>", f"X-Trace: {'t' * 300}"]

DROPS_FRAGMENTS = """nft 'table ip mtu { chain fragments {
    type filter hook prerouting priority -450; ip frag-off & 0x3fff != 0 drop;
}; }'"""


@pytest.fixture(scope="module")
def site(kind, internet):
    with Site.open(kind, internet) as site:
        site.desk = site.phone("101", flags="--number +13125550101")
        site.change(site.office.id, caller_id={"external": {"number": "+13125550101"}})
        site.inbound = site.trunk("customer", rules=["^\\+1773"])
        person = site.office.person(site.router)
        site.linphone = Linphone(person.host, person.login).start(site.pbx.host.ip)
        site.telco = Carrier("mobile", internet.host("own", 51), NAME)
        site.telco.machine.sh(DROPS_FRAGMENTS)
        site.peers.append(site.telco)
        internet.publish(f"{NAME}. 30 IN A {site.telco.host}")
        site.path = site.tenants_trunk(NAME)
        yield site


def fits(invite):
    print(invite.size, invite.start, invite.contact)
    assert invite.size < BYTES_MAX
    return invite


def payloads(invite):
    return set(invite.body.split("RTP/AVP")[1].splitlines()[0].split())


def offer_of_linphone(site, number, trunk):
    site.linphone.do("dial", number)
    callee = trunk.gets_call()
    wait_for("the call is up", site.linphone.is_talking)
    callee.hang_up()
    wait_for("it ends", site.linphone.is_idle)
    return fits(callee.request)


@pytest.mark.parametrize("number", [MOBILE, "911"])
def test_a_phone_with_many_codecs(site, number):
    invite = offer_of_linphone(site, number, site.telco)
    assert invite.header("Proxy-Authorization") and {"0", "8"} <= payloads(invite)
    assert [invite.contact] == [it.split(";")[0] for it in site.telco.contacts.values()]
    assert f"<sip:3125550100@{NAME}>" in invite.header("From")


@pytest.mark.parametrize("number", [MOBILE, "911"])
def test_a_phone_with_large_headers(site, number):
    caller = site.desk.call(number, headers=BULK)
    fits(site.reaches(caller, site.telco))


def test_the_cdr_names_the_trunk_and_the_number(site):
    trunk = f"{site.office.id}-{site.path.split('/')[1]}-1"

    def legs():
        return [it for it in site.pbx.rest("GET", "records") if it.get("carrier") == trunk]

    wait_for("four calls have their CDRs", lambda: len(legs()) == 4)
    assert {it["callee_id_number"] for it in legs()} == {MOBILE, "911"}


def test_a_forwarded_call(site):
    phone = site.pbx.json(f"person add Office 'Desk Away' --number {DID}")["phone"]
    forward = {"enabled": True, "number": MOBILE, "require_keypress": False}
    site.office.rest("PATCH", f"devices/{phone['id']}", {"call_forward": forward})
    caller = site.inbound.call(DID, caller="+13125550166", headers=BULK)
    invite = fits(site.reaches(caller, site.telco))
    assert invite.header("Diversion").startswith(f"<sip:{DID}@")
    assert "D/" not in site.pbx.api("hash_dump db fipple_oversized")


def test_what_fits_is_passed_on(site):
    site.office.rest("PATCH", site.inbound.path, {"weight_cost": 1, "filter_headers": False})
    offer_of_linphone(site, "+17735550100", site.inbound)
    caller = site.desk.call("+17735550100", headers=[*BULK, "X-Ticket: 7"])
    assert fits(site.reaches(caller, site.inbound)).header("X-Ticket") == "7"


def test_an_emergency_call_keeps_the_trunks_settings_at_any_size(site):
    site.telco.machine.sh("nft delete table ip mtu")
    headers = {f"X-Location-{index}": "x" * 150 for index in range(4)}
    gateway = site.office.rest("GET", site.path)["gateways"][0]
    gateway |= {"custom_sip_headers": headers, "codecs": ["G722"]}
    site.office.rest("PATCH", site.path, {"gateways": [gateway]})
    site.pbx.wait_until_applied()
    invite = site.reaches(site.desk.call("911"), site.telco, within=10)
    assert {name: invite.header(name) for name in headers} == headers
    assert "+13125550101" in invite.header("P-Asserted-Identity")
    assert {"0", "8", "9"} <= payloads(invite)
    assert NAME in notices.raised(site.pbx, "trunk_oversized")["title"]


def test_linphone_is_heard_through_a_real_carrier(site, internet):
    site.office.rest("DELETE", site.path)
    site.office.rest("DELETE", site.inbound.path)
    mobile = site.office.connect_carrier(internet)
    next(host for host in internet.lab.hosts if host.name == "telco").sh(DROPS_FRAGMENTS)
    site.linphone.do("dial", "911")
    wait_for("the call is up", site.linphone.is_talking)
    talk((site.linphone, mobile))
