"""Text messages between a scripted phone and baresip."""

import time

import pytest

from phones.company import Company
from rig.softphone import LocalPhone
from rig.waiting import wait_for

pytestmark = [pytest.mark.freeswitch, pytest.mark.group("texts"), pytest.mark.needs("baresip")]

# How many messages each phone writes, and after how many a node is killed.
COUNT, BETWEEN_KILLS = 30, 10


@pytest.fixture(scope="module")
def company(cluster):
    company = Company(cluster, 1)
    yield company
    cluster.settle()
    company.account.remove_carriers()


@pytest.fixture(scope="module")
def softphone(cluster, company):
    account = company.account
    login = {"username": "102", "realm": account.realm, "password": account.passwords["102"]}
    softphone = LocalPhone(cluster.folder / "softphone", login, cluster.switch, 1000, contact="101")
    yield softphone
    softphone.stop()


@pytest.fixture(autouse=True)
def _reset(company):
    company.cluster.settle()
    company.phone("101").texts.clear()


def gets(phone, sender, text, seconds=10):
    """Waits until a phone has a message."""
    wait_for(f"{phone.name} gets {text!r}", lambda: (sender, text) in phone.texts, seconds)


def baresip_writes(softphone, desk, text):
    """Resends after a 500, as its user would. That is a race in FreeSWITCH: see assumptions.md."""

    def arrives():
        mark = len(softphone.log)
        softphone.write(text)
        wait_for(
            f"{desk.name} gets {text!r}",
            lambda: ("102", text) in desk.texts or "500 Internal" in softphone.log[mark:],
            10,
        )
        return ("102", text) in desk.texts

    assert any(arrives() for _ in range(5)), "the switch keeps answering 500"


def states(company):
    """The state of each message of the account, by its text."""
    return {one["body"]: one["state"] for one in company.account.ask("GET", "sms?page_size=500")}


def test_both_ways(company, softphone):
    """Two kinds of phones write to each other, and a program to both."""
    desk, text = company.phone("101"), "Grüße: 5 € ${domain} 'x' 😀"
    assert desk.write("102", text) == 202
    gets(softphone, "101", text)
    baresip_writes(softphone, desk, "Thanks")
    number = company.account.number("desk")
    company.account.ask("PUT", f"phone_numbers/{number}", {})
    company.account.ask("PUT", "sms", {"from": number, "to": "101", "body": "From a program"})
    gets(desk, number, "From a program")
    wait_for("all are delivered", lambda: set(states(company).values()) == {"delivered"})


def test_switched_off(company):
    """Messages for a phone that is off arrive when it registers, in their order."""
    for text in ["First", "Second"]:
        company.phone("101").write("104", text)
    wait_for("they wait", lambda: states(company).get("Second") == "queued")
    time.sleep(3)
    late = company.phone("104")
    gets(late, "101", "Second", 45)
    assert late.texts == [("101", "First"), ("101", "Second")], late.texts


def test_under_another_name(company, softphone):
    """Nobody writes under the name of another phone."""
    company.phone("103").write("102", "Forged", sender="101")
    company.phone("103").write("102", "Honest")
    gets(softphone, "103", "Honest")
    assert "Forged" not in [text for _, text in softphone.texts] + list(states(company))


def test_to_nobody(company):
    """A phone is told when its message cannot be delivered."""
    desk = company.phone("101")
    desk.write("999", "Anybody?")
    wait_for("the phone is told", lambda: desk.texts)
    assert "was not delivered" in desk.texts[0][1], desk.texts
    assert states(company)["Anybody?"] == "failed"


def test_no_node(company, softphone):
    """A message that is written while no node is running arrives later."""
    company.cluster.kill(*list(company.cluster.nodes))
    assert company.phone("101").write("102", "In the dark") == 202
    company.cluster.settle()
    gets(softphone, "101", "In the dark", 60)


def test_kills(company, softphone, measured):
    """Every message arrives once and in order while each node is killed in turn."""
    cluster, desk = company.cluster, company.phone("101")
    victims, wanted = iter(sorted(cluster.nodes)), [f"Number {one}" for one in range(COUNT)]
    for number, text in enumerate(wanted):
        assert desk.write("102", text) == 202
        assert company.phone("103").write("101", text) == 202
        if number % BETWEEN_KILLS == 2:
            cluster.settle()
            cluster.kill(next(victims))
        time.sleep(1)
    cluster.settle()
    for phone, sender in [(desk, "103"), (softphone, "101")]:
        for text in wanted:
            gets(phone, sender, text, 90)
        got = [text for _, text in phone.texts if text in wanted]
        assert got == wanted, f"{phone.name} got {got}"
    measured(f"{2 * COUNT} messages")
