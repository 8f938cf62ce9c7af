"""Inbound calls on registered trunks, in the forms that carriers use. Tenants share a carrier."""

import itertools
from urllib.parse import quote

import pytest

from rig.hearing import hang_up, talk
from rig.ports import address
from rig.provider import Endpoint
from rig.rest import Failed
from rig.tenant import CUSTOMER, MOBILE, step
from rig.waiting import wait_for
from rig.webhooks import Receiver

NODES = ["a"]
HOSTS = (f"127.0.63.{last}" for last in itertools.count(1))
UNASSIGNED = "+4940999000"


class Telco(Endpoint):
    """A carrier at an address of its own, which accepts any login."""

    def __init__(self, provider):
        super().__init__("customer", "telco", next(HOSTS), address(provider.switch.external))
        self.provider = provider

    def add(self, office, login, *flags):
        where = ["--server", self.address, "--username", login, "--password", "secret"]
        carrier("add", office, *where, *flags)
        noted = f"hash select/fipple_servers/{self.host}"
        wait_for("it is registered", lambda: self.address in self.provider.switch.ask(noted))
        return self.contacts[login]

    def sends(self, uri, to=None, *headers, caller=CUSTOMER):
        """`uri` can be just its user part."""
        whole = uri if uri.startswith("sip:") else f"sip:{uri}@{self.domain}"
        return self.call(to or uri, whole, caller, headers=headers)


@pytest.fixture
def telco(provider, tenant):
    peer = Telco(provider)
    yield peer
    peer.forget()


def carrier(verb, office, *flags):
    return office.cluster.run("carrier", verb, office.id, "telco", *flags)


def rings(call, office, extension):
    called = office.phones[extension].gets_call()
    talk(call, called)
    hang_up(call, called)
    return called.request


def is_refused(call, status=404):
    return wait_for("the call gets a final response", lambda: call.status) == status


def refusals(office):
    return [(one["number"], one["reason"]) for one in carrier("refused", office)]


def test_the_did_is_found_wherever_the_carrier_puts_it(tenant, telco):
    office = tenant()
    main, did = office.did + "101", office.did + "102"
    contact, called = telco.add(office, main), f"P-Called-Party-ID: <sip:{did}@telco.example>"
    forms = [
        (contact, did),
        (f"sip:{did}@{contact.partition('@')[2]}", UNASSIGNED),
        (did,),
        (f"{did};npdi=yes", did),
        (main, did),
        (contact, main, called),
        (contact, UNASSIGNED, f"p-called-party-id: <tel:{did}>"),
    ]
    for form in forms:
        rings(telco.sends(*form), office, "102")
    wait_for("each leg has a CDR", lambda: len(office.records()) == 2 * len(forms))
    assert {one["destination_number"].partition(";")[0] for one in office.records()} == {did}
    rings(telco.sends(main), office, "101")
    rings(telco.sends(did.replace("+49", "0")), office, "102")


def test_a_did_source_overrides_the_usual_places(tenant, telco):
    office = tenant()
    telco.add(office, "k1", "--did-source", "X-DID")
    main, did = office.did + "101", office.did + "102"
    rings(telco.sends(main, main, f"X-DID: {did}"), office, "102")
    assert is_refused(telco.sends(main))
    assert refusals(office) == [(main, "no_did")]
    carrier("change", office, "--did-source", "to")
    rings(telco.sends(main, did), office, "102")
    carrier("change", office, "--unset", "did-source")
    rings(telco.sends(main, did), office, "101")


def test_the_default_destination_needs_a_call_that_names_the_trunk(tenant, telco):
    office = tenant()
    contact = telco.add(office, "k1", "--default-destination", "103")
    rings(telco.sends(contact, UNASSIGNED), office, "103")
    rings(telco.sends("k1"), office, "103")
    rings(telco.sends("k1", office.did + "102"), office, "102")
    assert is_refused(telco.sends(UNASSIGNED))
    assert refusals(office) == [(UNASSIGNED, "unknown_number")]


def test_naming_another_tenants_carrier_captures_nothing(tenant, telco):
    other, owner = tenant(), tenant()
    did, everything = owner.did + "102", step("user", id=other.users["101"])
    other.add("callflows", numbers=[did], patterns=["^(.+)$"], flow=everything)
    telco.add(other, did, "--default-destination", "101")
    # The owner has no trunk there yet, and a realm opens no door.
    for form in [(did,), ("k1", did), (f"sip:102@{owner.realm}", did)]:
        assert is_refused(telco.sends(*form))
    telco.add(owner, "k1", "--default-destination", "103")
    rings(telco.sends(did), owner, "102")
    rings(telco.sends("k1", did), owner, "102")
    rings(telco.sends(did, other.did + "101"), owner, "102")
    rings(telco.sends("k1"), owner, "103")
    assert is_refused(telco.sends(UNASSIGNED))
    assert not refusals(other)
    carrier("change", other, "--username", "k1")
    assert is_refused(telco.sends("k1"))
    assert refusals(owner) == [("k1", "ambiguous")]
    assert not other.phones["101"].received
    rings(telco.sends(other.did + "102"), other, "102")


def test_a_removed_trunk_takes_no_calls(tenant, telco):
    office = tenant()
    telco.add(office, "k1")
    carrier("remove", office)
    assert is_refused(telco.sends(office.did + "101"))
    assert is_refused(telco.sends(f"sip:101@{office.realm}", "101"))


def test_srtp_is_required_of_the_registrars_calls_too(tenant, telco):
    office = tenant()
    telco.add(office, "k1", "--srtp")
    assert is_refused(telco.sends(office.did + "101"), 488)


def test_unknown_sources_cannot_flood_the_list(provider, tenant, telco):
    office = tenant()
    telco.add(office, "k1")
    assert is_refused(telco.sends(UNASSIGNED))
    did, unknown = office.did + "101", [Telco(provider) for _ in range(8)]
    for peer, number in itertools.product(unknown, [did, did, "100", "900441234567"]):
        assert is_refused(peer.sends(number))
    expected = [(did, "unknown_source")] * 5 + [(UNASSIGNED, "unknown_number")]
    wait_for("they are listed", lambda: refusals(office) == expected)
    assert carrier("refused", office)[-1]["source"] == telco.host
    carrier("change", office, "--address", unknown[0].host)
    office.wait_until_applied()
    rings(unknown[0].sends(did), office, "101")


def test_the_caller_is_normalized_and_records_keep_the_carriers_format(tenant, telco):
    office, raw, hook = tenant(), "33612345678", Receiver()
    telco.add(office, "k1", "--format", "strip_plus")
    office.cluster.run("account", "allow", office.id, hook.address)
    office.add("webhooks", hook="channel_answer", uri=hook.url, http_verb="post", format="json")
    known = office.add("lists")
    office.rest("PUT", f"lists/{known}/entries", {"pattern": "^336"})
    match = {"children": {"match": step("user", id=office.users["101"])}}
    call = telco.sends(office.did + office.flow(step("cidlistmatch", id=known) | match), caller=raw)
    first = office.phones["101"].gets_call()
    talk(call, first)
    first.transfer("102")
    for invite in first.request, rings(call, office, "102"):
        assert f"<sip:+{raw}@" in invite.header("From")
    wait_for("each leg is reported", lambda: len(office.records()) == len(hook.events) == 3)
    assert {one["caller_id_number"] for one in office.records() + hook.events} == {raw}

    office.rest("PUT", f"blocked_callers/{quote('+491715550123')}", {})
    for caller in "+491715550123", "01715550123", "00491715550123", "491715550123":
        assert is_refused(telco.sends(office.did + "101", caller=caller), 603)


def test_the_login_can_be_in_the_contact(tenant, telco):
    office = tenant()
    telco.add(office, "k1")
    carrier("change", office, "--login-in-contact")
    wait_for("it registers again", lambda: telco.contacts["k1"].startswith("sip:k1@"))
    rings(telco.sends(telco.contacts["k1"], office.did + "102"), office, "102")
    caller, called = office.call("101", MOBILE), telco.gets_call()
    talk(caller, called)
    assert called.request.contact.startswith("sip:k1@")


def test_a_change_keeps_the_other_settings(provider, tenant, telco, monkeypatch):
    office = tenant()
    telco.add(office, "k1", "--prefix", "9", "--calls", "4", "--order", "7")

    def has_password(password):
        xml = provider.switch.ask("xml_locate configuration configuration name sofia.conf")
        return f'"{password}"' in xml

    monkeypatch.setitem(office.cluster.at().env, "FIPPLE_CARRIER_PASSWORD", "renewed")
    assert carrier("change", office)["gateways"][0]["state"] == "registered"
    monkeypatch.setitem(office.cluster.at().env, "FIPPLE_CARRIER_PASSWORD", "leftover")
    changed = carrier("change", office, "--unset", "prefix", "--unset", "calls", "--no-ping")
    assert has_password("renewed") and not has_password("leftover")
    monkeypatch.delitem(office.cluster.at().env, "FIPPLE_CARRIER_PASSWORD")
    for flags, why in [
        ("", "nothing to change"),
        ("--default-destination 999", "not an extension"),
        ("--did-source Via", "cannot have the DID"),
        ("--username a@b --login-in-contact", "needs a username"),
        ("--no-register", "name it with --server"),
        ("--gateway 2 --srtp", "--gateway"),
        ("--address nowhere", "not an address"),
    ]:
        with pytest.raises(Failed, match=why):
            carrier("change", office, *flags.split())
    trunk = office.rest("GET", f"resources/{changed['id']}")
    assert (trunk["weight_cost"], trunk.get("calls")) == (7, None)
    assert set(trunk["gateways"][0]) == {"server", "port", "username", "password", "ping"}
    moved = Telco(provider)
    carrier("change", office, "--server", moved.address, "--unset", "username")
    talk(office.call("101", MOBILE), moved.gets_call())
    rings(moved.sends(office.did + "102"), office, "102")
