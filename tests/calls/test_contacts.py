"""Contacts name callers on phones and in emails, unless the number is withheld."""

import time

import pytest

from rig.hearing import hears, talk
from rig.mail import MailServer, use_mail_server
from rig.peer import RINGS
from rig.tenant import CUSTOMER, MOBILE, step
from rig.waiting import wait_for

NAME = "Jörg O'Roth"
URI = f"<sip:{CUSTOMER}@carrier.example>"
WITHHELD = [
    {"caller": "anonymous", "headers": [f"P-Asserted-Identity: {URI}", "Privacy: id"]},
    {"headers": [f"Remote-Party-ID: {URI};party=calling;privacy=uri"]},
]


@pytest.fixture
def office(tenant):
    office = tenant()
    others = "".join(f"Client {n},089 555{n:04}\n" for n in range(120))
    file = f"Name,Phone\n{NAME},(0160) 123-7777\n{others}"
    office.rest("POST", "contacts/raw", file.encode(), "text/csv")
    office.wait_until_applied()
    return office


def shown(office, number, **how):
    """The name with which 101 rings."""
    caller, called = office.call("customer", number, **how), office.phones["101"].gets_call(30)
    talk(caller, called)
    caller.hang_up()
    wait_for("the call ends", lambda: called.has_ended)
    return called.request.header("From").split('"')[1].replace("\u2019", "'")


def displayed(phone):
    """The last caller ID that a phone has got."""
    return "".join(phone.lines_with("^(P-Asserted-Identity|Remote-Party-ID)")[-1:])


def test_phones_ring_groups_and_queues(office):
    numbers = ["101", office.group(delay=15), office.queue("101")]
    for number in numbers:
        for way in WITHHELD:
            shown(office, number, **way)
    assert not office.phones["101"].lines_with("Roth")
    spellings = ["491601237777", "00491601237777", "01601237777"]
    for number, caller in zip(numbers, spellings, strict=True):
        assert shown(office, number, caller=caller).endswith(NAME)
        assert "Roth" in displayed(office.phones["101"])


def test_the_next_call_follows_each_change(office):
    assert shown(office, "101", caller=MOBILE) == MOBILE
    ann = office.add("contacts", name="Ann", company="Mill", number="030 5550111")
    office.change(f"contacts/{ann}", other_numbers=[MOBILE])
    assert shown(office, "101", caller=MOBILE) == "Ann"
    ben = office.add("contacts", name="Ben", number=MOBILE)
    office.change(f"contacts/{ben}", company="Mill")
    assert shown(office, "101", caller=MOBILE) == "Mill"
    office.rest("DELETE", f"contacts/{ben}")
    office.change(f"contacts/{ann}", other_numbers=[])
    assert shown(office, "101", caller=MOBILE) == MOBILE


def test_the_name_follows_the_call_but_not_to_a_trunk(office, provider):
    first, second, third = office.phones.values()
    first.script = [RINGS]
    customer = office.call("customer", "101")
    first.gets_call()
    time.sleep(1)
    talk(customer, picked := office.call("102", "**101"))
    wait_for("the pickup shows the name", lambda: "Roth" in displayed(second))
    picked.transfer("103")
    talk(customer, called := third.gets_call())
    assert "Roth" in called.request.header("From")
    called.transfer(MOBILE)
    talk(customer, provider.trunk.gets_call())
    office.call("customer", "109")
    provider.trunk.gets_call()
    assert not provider.trunk.lines_with("Roth")


def test_an_attended_transfer(office):
    customer, first = office.connect("customer", "101")
    consultation, second = office.connect("101", "103")
    first.connect(consultation)
    talk(customer, second)
    wait_for("the display has the name", lambda: "Roth" in displayed(office.phones["103"]))


def test_voicemail_emails(office, provider):
    mail = MailServer()
    use_mail_server(provider.cluster, mail.address)
    brief = dict.fromkeys(["skip_greeting", "skip_instructions"], True)
    box = office.add("vmboxes", mailbox="7", notify_email_addresses=["a@office.example"], **brief)
    number = office.flow(step("voicemail", id=box))
    for way in [{}, *WITHHELD]:
        call = office.call("customer", number, **way)
        hears(call, "beep", 0.2)
        time.sleep(4)
        call.hang_up()
    wait_for("the emails arrive", lambda: len(mail.emails) == 3, 60)
    named = [one["Subject"] for one in mail.emails if "Roth" in one.get_body().get_content()]
    assert named == [f"New message from {NAME} (0160 1237777)"]
