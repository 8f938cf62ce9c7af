"""A tenant's calls go only where its registration was accepted, whatever its DNS says."""

import json
import secrets
import time

import pytest

from network.lab import notices
from network.lab.emergency import SETTLE_SECONDS, Carrier, Site
from network.lab.pbx import Managed
from rig.peer import Answer, forwards
from rig.waiting import wait_for

REALM, MOBILE = "tenant.test", "+13125550177"


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def office(kind, internet):
    """`own` and `spare` are the tenant's servers. `paid` trusts the switch's address."""
    with Site.open(kind, internet) as site:
        site.own = Carrier("mobile", internet.host("own", 51), REALM)
        site.spare = Carrier("ambulance", internet.host("spare", 52), REALM)
        site.paid = Carrier("customer", internet.host("paid", 53), REALM, trusts=True)
        site.private = Carrier("customer", site.host, REALM, trusts=True)
        site.peers += [site.own, site.spare, site.paid, site.private]
        site.office.rest("DELETE", site.trunk("customer").path)
        site.desk, site.internet = site.phone("101"), internet
        yield site


@pytest.fixture
def site(office):
    # FreeSWITCH remembers that a name had no SRV record.
    office.name = f"sip{secrets.token_hex(3)}.{REALM}"
    for trunk in office.office.rest("GET", "resources"):
        office.office.rest("DELETE", f"resources/{trunk['id']}")
    for peer in office.peers:
        peer.forget()
        peer.has_power, peer.invites = True, []
    yield office
    assert not office.paid.invites and not office.private.invites


def point(site, *servers, srv=False):
    records = [f"{site.name}. 1 IN A {servers[0].host}"]
    for rank, server in enumerate(servers if srv else []):
        records.append(f"_sip._udp.{site.name}. 1 IN SRV {rank} 1 5060 s{rank}.{site.name}.")
        records.append(f"s{rank}.{site.name}. 1 IN A {server.host}")
    site.internet.publish("\n".join(records), ttl=1)
    time.sleep(SETTLE_SECONDS)


def add(site, is_proxy=False):
    settings = {"server": site.name}
    if is_proxy:
        settings = {"server": site.paid.host, "outbound_proxy": site.name}
    return site.tenants_trunk(expire_seconds=600, ping=False, **settings)


def calls_reach(site, server):
    for number in MOBILE, "911":
        site.reaches(site.desk.call(number), server, within=8)


def fails(site):
    call = site.desk.call(MOBILE)
    assert wait_for("the call fails", lambda: call.status) >= 300


@pytest.mark.parametrize("way", ["srv", "address", "private", "proxy"])
def test_calls_stay_with_the_registrar(site, way):
    point(site, site.own, srv=way == "srv")
    add(site, is_proxy=way == "proxy")
    point(site, site.private if way == "private" else site.paid, srv=way == "srv")
    calls_reach(site, site.own)


@pytest.mark.parametrize("way", ["refusal", "redirect"])
def test_the_registrar_cannot_pass_calls_on(site, way):
    point(site, site.own, site.paid, srv=True)
    add(site)
    site.own.script = [Answer(0, 503)] if way == "refusal" else forwards(MOBILE, site.paid.host)
    fails(site)
    site.desk.call("911")
    wait_for("it is tried three times", lambda: len(site.own.received) > 3)


def test_the_dialog_can_continue_at_another_host(site, request):
    point(site, site.own)
    add(site)
    site.own.contact = site.spare.address
    request.addfinalizer(lambda: setattr(site.own, "contact", site.own.address))
    call = site.desk.call(MOBILE)
    wait_for("the call is up", call.is_up)
    call.hang_up()
    wait_for("the BYE goes to the Contact", lambda: "BYE" in site.spare.requests)


def test_no_later_request_inherits_the_invites_route_or_headers(site):
    point(site, site.own)
    add(site)
    wait_for("the call is up", site.desk.call(MOBILE).is_up)
    legs = json.loads(site.pbx.api("show channels as json"))["rows"]
    variables = "".join(site.pbx.api(f"uuid_dump {leg['uuid']}") for leg in legs)
    assert "variable_sip_use_gateway" in variables
    assert "variable_sip_invite_route_uri" not in variables
    assert "variable_sip_h_Allow" not in variables


def test_a_call_fails_over_with_the_registration(site):
    point(site, site.own, site.spare, srv=True)
    add(site)
    site.own.has_power = False
    site.reaches(site.desk.call(MOBILE), site.spare, within=25)
    calls_reach(site, site.spare)


def test_calls_follow_a_name_that_the_operator_trusts(site):
    point(site, site.own)
    trunk, trust = add(site).split("/")[1], json.dumps({"pvt_trusted_names": [site.name]})
    site.pbx.fipple(f"docs put account.{site.office.id} {trunk} '{trust}' --merge")
    point(site, site.spare)
    calls_reach(site, site.spare)


def test_a_registration_at_the_operators_carrier_raises_a_notice(site):
    site.pbx.fipple("account create Provider --realm provider.test --timezone America/Chicago")
    site.pbx.fipple(f"carrier add Provider wholesale --server {site.own.host}")
    point(site, site.own)
    trunk, trust = add(site).split("/")[1], json.dumps({"pvt_trusted_names": [site.name]})
    assert f"{site.name} of Office" in notices.raised(site.pbx, "trunk_shared")["title"]
    site.pbx.fipple(f"docs put account.{site.office.id} {trunk} '{trust}' --merge")
    notices.cleared(site.pbx, "trunk_shared")


@pytest.fixture(scope="module")
def standby(office):
    return Managed(office.router.host("second", 6)).join(office.pbx, flags="--name second")


@pytest.mark.parametrize("is_proxy", [False, True])
def test_a_standby_calls_where_the_primary_has_registered(site, standby, is_proxy):
    point(site, site.own)
    trunk = add(site, is_proxy).split("/")[1]
    point(site, site.paid)
    wait_for("it stands by", lambda: f"{trunk}-1-lifeline" in standby.api("sofia status"))
    phone = site.phone("103" if is_proxy else "102", pbx=standby)
    for number in MOBILE, "911":
        site.reaches(phone.call(number), site.own, within=8)


def test_an_emergency_call_fails_over_without_nodes(site, standby):
    standby.power_off()
    point(site, site.own, site.spare, srv=True)
    add(site)
    site.kill_nodes()
    site.own.has_power = False
    site.reaches(site.desk.call("911"), site.spare, within=35)
