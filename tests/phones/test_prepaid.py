"""Prepaid credit and the fraud alarm: what the carrier sees, and what the account pays."""

import json
import math
import time
from decimal import Decimal

import pytest

from phones.account import ABROAD, MOBILE
from phones.company import Company
from rig.hearing import hears, talk
from rig.waiting import wait_for

pytestmark = [pytest.mark.freeswitch, pytest.mark.group("prepaid")]

# A second costs a cent, so the credit is so many seconds.
CENTS = 150

# How much earlier than its money a call may end, in seconds.
EARLY_S = 3


@pytest.fixture(scope="module")
def company(cluster):
    company = Company(cluster, 1)
    own, file = company.account.id, cluster.folder / "prices.csv"
    file.write_text("Prefix,Rate USD,Increment\n1312,0.60,1/1\n53,0.60,1/1\n")
    user = ["--account", own, "--for", own]
    cluster.run("rates", "import", str(file), "--deck", "retail", "--yes", *user)
    cluster.run("credit", "enable", own)
    yield company
    cluster.settle()
    company.account.remove_carriers()


@pytest.fixture(autouse=True)
def _reset(company):
    company.forget()
    company.cluster.settle()


def balance(company):
    """In cents."""
    return Decimal(company.account.ask("GET", "credit")["balance"]) * 100


def fill_up(company, cents):
    """Pays in until the account has so much."""
    amount = str((cents - balance(company)) / 100)
    company.cluster.run("credit", "pay", company.account.id, amount, "--id", str(time.time()))
    time.sleep(1)


def two_calls(company):
    """Returns the callers, and their calls at the carrier."""
    callers, mobiles = [], []
    for name in ["101", "102"]:
        callers.append(company.phone(name).call(MOBILE))
        mobile = company.carrier.gets_call()
        talk(callers[-1], mobile)
        mobiles.append(mobile)
    return callers, mobiles


def charged_seconds(mobiles):
    """Waits until the switch hangs up, and returns what the carrier charges for each call."""
    wait_for("the switch ends both calls", lambda: all(one.has_ended for one in mobiles), CENTS)
    return [math.ceil(one.sound.ended - one.answered) for one in mobiles]


def booked_cents(company, count):
    """What the ledger has for the last calls."""
    entries = company.account.ask("GET", "ledgers/per-minute-voip")
    return {one["id"]: round(-100 * one["amount"]) for one in entries[:count]}


def test_no_credit(company):
    """Without credit, an outside call is refused, and one to an extension is not."""
    caller = company.phone("101").call(MOBILE)
    wait_for("the call is refused", lambda: caller.has_ended)
    assert caller.status == 402, caller.progress
    assert not company.carrier.received + company.backup.received
    other = company.phone("102")
    talk(company.phone("101").call("102"), other.gets_call())


def test_last_money(company, measured):
    """Two calls share the last money while their node is killed, and end within it."""
    fill_up(company, CENTS)
    callers, mobiles = two_calls(company)
    company.cluster.kill(company.cluster.attached())
    seconds = charged_seconds(mobiles)
    assert CENTS - 2 * EARLY_S <= sum(seconds) <= CENTS, seconds
    for caller in callers:
        hears(caller, "warning", seconds=0.2, within=0)
    company.cluster.settle()
    wait_for("both are booked", lambda: len(booked_cents(company, 2)) == 2)
    booked = booked_cents(company, 2)
    assert abs(sum(booked.values()) - sum(seconds)) <= 2, (booked, seconds)
    assert balance(company) == CENTS - sum(booked.values())

    def prices():
        lines = company.cluster.text("records", "--account", company.account.id).splitlines()
        records = [one for one in map(json.loads, lines) if one["uuid"] in booked]
        return {one["uuid"]: Decimal(one["price"]) * 100 for one in records}

    wait_for("the records have the booked prices", lambda: prices() == booked)
    measured(f"{seconds} s of {CENTS}")


def test_after_crash(company, measured):
    """The same after `kill -9` of the switch and `sofia recover`, with no node running."""
    cluster, switch = company.cluster, company.switch
    fill_up(company, CENTS)
    with switch.tracking_calls():
        callers, mobiles = two_calls(company)
        held = Decimal(company.account.ask("GET", "credit")["reserved"]) * 100
        time.sleep(2)
        cluster.kill(*list(cluster.nodes))
        switch.crash()
        assert "Recovered" in switch.ask("sofia recover", 30), "the switch has recovered no call"
        for caller, mobile in zip(callers, mobiles, strict=True):
            talk(caller, mobile)
        seconds = charged_seconds(mobiles)
    # Without a node the pot stays closed, so the calls get no more than they hold.
    assert held - 2 * EARLY_S <= sum(seconds) <= held <= CENTS, (seconds, held)
    cluster.settle()
    wait_for("both are booked", lambda: abs(CENTS - sum(seconds) - balance(company)) <= 2)
    measured(f"{seconds} s of the {held:.0f} that they held")


def test_fraud(company):
    """Too many calls abroad raise an alarm, which stops such calls until it is cleared."""
    account, cluster = company.account, company.cluster
    fill_up(company, 10 * CENTS)
    account.ask("PATCH", "limits", {"fraud": {"calls_abroad": 2, "stop": True}})
    account.wait_until_applied()
    phone = company.phone("101")
    at_home = phone.call(MOBILE)
    talk(at_home, company.carrier.gets_call())
    calls = [phone.call(ABROAD) for _ in range(3)]
    wait_for("the calls are answered", lambda: all(call.status == 200 for call in calls))
    wait_for("the alarm ends them", lambda: all(call.has_ended for call in calls))
    assert at_home.is_up()
    title = "3 calls abroad at once"
    wait_for("a notice says so", lambda: title in json.dumps(account.ask("GET", "notices")), 60)
    company.forget()
    refused = phone.call(ABROAD)
    wait_for("the next call is refused", lambda: refused.has_ended)
    assert not company.carrier.received + company.backup.received
    cluster.run("fraud", "clear", account.id)
    account.wait_until_applied()
    talk(phone.call(ABROAD), company.carrier.gets_call())
