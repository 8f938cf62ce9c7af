"""Ordinary names and Contacts arrive whole, although their punctuation is syntax to the switch."""

import re
import time
from pathlib import Path
from urllib.parse import quote
from xml.etree import ElementTree

import pytest

from rig.dialog import Dialog
from rig.hearing import hang_up, talk
from rig.injection import Stranger
from rig.office import transfer
from rig.provider import TRUNK_HOST
from rig.tenant import CUSTOMER, step
from rig.waiting import eventually, wait_for

NODES = ["a"]

NAMES = [
    "Hansen A/S",
    "100% Café",
    "100%Cafe",
    'Inns "Rose" and "Crown"',
    "O'Brien, Conan",
    "24/7: Smith & Sons @ home",
]


def quoted(name):
    return '"' + name.replace('"', '\\"') + '"'


def shows(leg, name):
    """The INVITE has the name, and so has each display update."""
    updates = [one for one in leg.peer.messages if one.start.startswith("UPDATE")]
    headers = [
        one.header("P-Asserted-Identity") for one in updates if one.header("Call-ID") == leg.id
    ]
    for header in [leg.request.header("From"), *headers[-1:]]:
        assert header.startswith(f"{quoted(name)} <"), header


def call_in(office, name, number="101"):
    trunk, call = office.provider.trunk, Dialog(office.provider.trunk)
    call.number = office.did + number
    call.target = f"sip:{call.number}@{trunk.domain}"
    call.local = f"{quoted(name)} <sip:{CUSTOMER}@{TRUNK_HOST}>;tag={call.tag}"
    call.remote, call.sound.plays = f"<{call.target}>", "customer"
    trunk.dialogs[call.id] = call
    call.send("INVITE", body=call.first_body())
    return call


@pytest.mark.parametrize("name", NAMES)
def test_a_callers_name_survives_a_transfer_parking_and_a_queue(tenant, name):
    office = tenant()
    queue, phones = office.queue("103"), office.phones
    office.flow(step("park", slot="1", default_ringback_timeout=2000), "400")
    customer = call_in(office, name)
    for phone, shown, target in [
        ("101", name, "102"),
        ("102", name, "400"),
        ("102", f"Parked 1 {name}", queue),
    ]:
        talk(customer, leg := phones[phone].gets_call(15))
        assert leg.request.header("From").startswith(f"{quoted(shown)} <")
        transfer(leg, target)
    talk(customer, agent := phones["103"].gets_call(15))
    time.sleep(1.5)
    shows(agent, name)
    assert name in [channel["caller_id_name"] for channel in office.rest("GET", "channels")]
    hang_up(customer, agent)
    wait_for("each leg has a CDR", lambda: len(office.records()) >= 6)
    names = {record["caller_id_name"] for record in office.records()}
    (own,) = [it for it in office.records() if it["direction"] == "inbound" and "carrier" in it]
    assert own["caller_id_name"] == name
    assert not [one for one in names if re.search("%2[257C]", one)]


@pytest.mark.parametrize("name", NAMES)
def test_a_name_from_a_document_arrives_whole(tenant, provider, name):
    for trunk in provider.rest("GET", path := f"accounts/{provider.id}/resources"):
        provider.rest("PATCH", f"{path}/{trunk['id']}", {"emergency": True})
    office = tenant()
    office.add("contacts", name=name, number=CUSTOMER)
    office.change(f"users/{office.users['102']}", caller_id={"internal": {"name": name}})
    office.change("", caller_id={"external": {"name": name}})
    for who in ("customer", "102"):
        caller, called = office.connect(who, "101")
        shows(called, name)
        hang_up(caller, called)
    caller, called = office.connect("101", "102")
    assert [line for line in caller.peer.lines_with("^Remote-Party-ID") if quoted(name) in line]
    hang_up(caller, called)
    office.rest("GET", f"devices/{office.devices['101']}/quickcall/103?cid-name={quote(name, '')}")
    caller = office.phones["101"].gets_call()
    assert caller.request.header("From").startswith(quoted(name))
    wait_for("it is answered", (called := office.phones["103"].gets_call()).is_up)
    hang_up(caller, called)
    caller = office.call("102", "112")
    wait_for("it is answered", (psap := provider.trunk.gets_call(20)).is_up)
    assert psap.number == "112"
    shows(psap, name)
    hang_up(caller, psap)


def test_a_percent_encoded_name_is_decoded(tenant):
    office = tenant()
    call_in(office, "M%C3%BCller%20GmbH")
    shows(office.phones["101"].gets_call(), "Müller GmbH")


def test_an_applications_data_stays_as_it_is(tenant):
    office, data = tenant(), {"a": "ARRAY::x|:y", "b": '{"to": "a:_:b", "sum": "${5}"}'}
    wish = {"to": "101", "flow": step("echo"), "custom_application_vars": data}
    office.rest("POST", "calls", wish)
    wait_for("it is answered", (leg := office.phones["101"].gets_call()).is_up)
    leg.hang_up()
    wait_for(
        "a CDR has it",
        lambda: data in [it.get("custom_application_vars") for it in office.records()],
    )


@pytest.mark.parametrize(
    "uri",
    [
        "sip:102@PHONE;transport=udp;ob",
        "sip:102@PHONE;rinstance=5f1c0a8d;line=a-b_c.d",
        "sip:102@PHONE;pn-provider=apns.dev;pn-prid=00AB:voip&00CD:remote;pn-param=A.org.b.voip",
        "sip:102-0x7f3a@PHONE;x-reg=3E3F/1;x-id=a%20b",
        # Behind a NAT, with an address that the switch cannot reach.
        "sip:102@phone.invalid:5060;transport=udp",
    ],
)
def test_a_contact_keeps_its_parameters(tenant, uri):
    office = tenant()
    office.phones["102"].register(0)
    phone = Stranger(office.phones["102"], f"Contact: <{uri}>")
    office.provider.phones.append(phone)
    office.call("101", "102")
    invite = phone.gets_call().request
    assert uri.replace("PHONE", phone.address) in invite.start + invite.header("Route")


def test_a_switch_starts_again_with_a_file_of_an_earlier_release(tenant, provider):
    office, switch = tenant(), provider.switch
    office.add("devices", sip={"username": "x-pre-process", "password": office.password})
    file = Path(switch.ask("global_getvar storage_dir"), f"fipple_phones.{office.id}.xml")
    eventually("the switch has the phone", lambda: "process" in file.read_text())
    assert switch.ask("reloadxml") == "+OK [Success]"
    file.write_text(file.read_text().replace("&#45;", "-"))
    assert switch.ask("reloadxml") != "+OK [Success]"
    provider.cluster.kill("a")
    with switch.dead():
        pass
    assert switch.ask(f"user_exists id x-pre-process {office.realm}") == "true"
    provider.cluster.settle()


@pytest.mark.parametrize("model", ["snomD785-000413000001.htm", "000413000001-directory.xml"])
def test_a_desk_phones_xml_is_well_formed(tenant, model):
    office = tenant()
    office.add("contacts", name='Acme\uffff <"&>', number="+49305550199")
    brand = {"endpoint_brand": "snom" if "snom" in model else "polycom"}
    device = {"mac_address": "000413000001", "provision": brand}
    office.rest("PATCH", f"devices/{office.devices['101']}", device)
    office.change("", provision={"url": "https://pbx.example", "secret": "site-key"})
    file = office.cluster.at().fetch("GET", f"/provision/{office.id}/site-key/{model}")
    assert "Acme" in ElementTree.tostring(ElementTree.fromstring(file), "unicode")
    office.rest("DELETE", f"devices/{office.devices['101']}")
