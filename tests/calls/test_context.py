"""A call keeps its context when it is forwarded, transferred or refused."""

import re
import time

import pytest

from rig.hearing import hears, talk
from rig.media import STUDIO
from rig.peer import RINGS, answers
from rig.ports import address
from rig.provider import Endpoint
from rig.tenant import CUSTOMER, MOBILE, deny, step
from rig.waiting import wait_for

NODES = ["a"]

BRANDS = [
    "Yealink SIP-T46U 108.86.0.20",
    "Cisco-CP-8841-3PCC/11.3.7",
    "Grandstream GRP2614 1.0.11.23",
    "MicroSIP/3.21.3",
]


@pytest.fixture
def trunked(tenant, monkeypatch):
    """An office, and its own trunk, which registers."""
    office = tenant()
    trunk = Endpoint("mobile", "login", "127.0.63.1", address(office.cluster.switch.external))
    monkeypatch.setitem(office.cluster.at().env, "FIPPLE_CARRIER_PASSWORD", "trunk-secret")
    where = ["--server", trunk.address, "--username", "login", "--no-ping"]
    office.cluster.run("carrier", "add", office.id, "own", *where)
    wait_for("the switch registers", lambda: trunk.contacts)
    time.sleep(1)
    yield office, trunk
    trunk.forget()


def numbers_in(request):
    """The identity headers without their display names, which the PSTN does not carry."""
    names = ["From", "P-Asserted-Identity", "P-Preferred-Identity", "Remote-Party-ID"]
    return " ".join(request.header(name).rpartition("<")[2] for name in names)


def hold_customer(office):
    customer, reception = office.connect("customer", "101")
    reception.hold(True)
    assert reception.answer_to("INVITE") == 200
    return customer, reception


def test_a_forwarded_call_shows_the_callers_number(trunked):
    office, trunk = trunked
    office.call("customer", "109")
    assert CUSTOMER in numbers_in(trunk.gets_call().request)


def test_a_transferred_call_shows_the_callers_number(trunked):
    office, trunk = trunked
    _, reception = office.connect("customer", "101")
    reception.transfer(MOBILE)
    assert CUSTOMER in numbers_in(trunk.gets_call().request)


def test_a_withheld_number_is_not_passed_on(trunked):
    office, trunk = trunked
    office.call("customer", "109", headers=["Privacy: id"])
    assert CUSTOMER not in numbers_in(trunk.gets_call().request)


def test_an_existing_trunk_keeps_its_headers_and_the_route_test_says_so(trunked):
    office, trunk = trunked
    [stored] = office.rest("GET", "resources")
    office.change(f"resources/{stored['id']}", pass_caller_id=None)
    office.call("customer", "109")
    sent = numbers_in(trunk.gets_call().request)
    shown = office.cluster.run("route", office.id, CUSTOMER, f"{office.did}109")
    (leg,) = shown["legs"]
    assert CUSTOMER not in sent
    assert f"sip:{leg['trunks'][0]['caller_id']}@" in sent, shown


def test_a_caller_who_is_transferred_to_a_menu_option_skips_the_menu(tenant):
    office = tenant()
    office.add_music()
    greeting = office.add("media")
    office.rest("POST", f"media/{greeting}/raw", STUDIO.file("announcement", 4), "audio/wav")
    office.queue("103")
    queue = office.rest("GET", "queues")[0]["id"]
    menu = step("menu", id=office.add("menus", media={"greeting": greeting}))
    menu["children"] = {"2": step("acdc_member", id=queue)}
    main = office.flow(menu)
    agent = office.phones["103"]
    agent.script = [RINGS]

    customer, reception = hold_customer(office)
    consultation = office.call("101", main)
    hears(consultation, "announcement")
    consultation.sound.press("2")
    agent.gets_call()
    hears(consultation, "music")
    agent.script = answers()
    reception.connect(consultation)
    time.sleep(4)

    assert not customer.sound.seconds("announcement"), customer.sound.story()
    talk(customer, agent.gets_call(30))


def test_a_caller_who_is_parked_by_attended_transfer_hears_the_offices_music(tenant):
    office = tenant()
    office.add_music()
    slot = office.flow(step("park", action="park"))
    customer, reception = hold_customer(office)
    consultation = office.call("101", slot)
    hears(consultation, "music", within=30)
    reception.connect(consultation)
    wait_for("the parker is released", lambda: consultation.has_ended)
    hears(customer, "music", seconds=customer.sound.seconds("music") + 3)


@pytest.mark.parametrize("brand", BRANDS)
def test_after_an_attended_transfer_the_display_shows_the_caller(tenant, brand):
    office = tenant()
    phone = office.phones["102"]
    phone.brand = brand
    phone.register()
    customer, reception = hold_customer(office)
    consultation, colleague = office.connect("101", "102")
    reception.connect(consultation)
    talk(customer, colleague)
    wait_for("the phone is told who calls", lambda: phone.lines_with(CUSTOMER[3:]), 8)


def test_the_address_in_mwi_opens_the_mailbox(tenant):
    office = tenant()
    office.add("vmboxes", mailbox="102", owner_id=office.users["102"])
    office.wait_until_applied()
    caller = office.call("101", "*99102")
    hears(caller, "beep", seconds=0.2, within=40)
    hears(caller, "silence", seconds=caller.sound.seconds("silence") + 3)
    caller.hang_up()

    phone = office.phones["102"]
    notice = wait_for("the lamp is lit", lambda: phone.lines_with("Messages-Waiting: yes"))[-1]
    uri, user = re.search(r"Message-Account: (sip:([^@]+)@\S+)", notice).groups()
    call = phone.call(user, uri)
    assert wait_for("the switch answers", lambda: call.status) == 200, uri
    stranger = office.phones["103"].call(user, uri)
    assert wait_for("the switch refuses", lambda: stranger.status) == 404


def test_a_barred_caller_hears_why_and_gets_403(tenant):
    office = tenant()
    office.change(f"users/{office.users['101']}", call_restriction=deny("international"))
    call = office.call("101", "+442079460123")
    wait_for("the call ends", lambda: call.has_ended, 30)
    assert call.status == 403
    assert call.sound.story(), "no early media"
    assert not office.provider.trunk.received


def test_the_target_of_a_forward_can_ring_who_forwards(tenant):
    office = tenant()
    office.change(f"users/{office.users['101']}", call_forward={"enabled": True, "number": "102"})
    office.connect("102", "101")
    talk(office.call("103", "101"), office.phones["102"].gets_call())
