"""Calls to and from the public telephone network: refusals, ported numbers, limits."""

import time

from phones.account import ABROAD, MOBILE
from rig.hearing import talk
from rig.peer import Answer, refuses
from rig.waiting import wait_for

REASON = 'Reason: Q.850;cause=17;text="User busy"'


def declined(company):
    """Who declines a call is not called again through the second carrier."""
    company.carrier.script = refuses(603)
    caller = company.phone("101").call(MOBILE)
    wait_for("the call ends", lambda: caller.has_ended)
    assert not company.backup.received, "the second carrier called him again"


def next_carrier(company, *script):
    """A carrier does not take a call: the next one gets it."""
    company.carrier.script = script
    caller = company.phone("101").call(MOBILE)
    talk(caller, company.backup.gets_call())


def refused(company):
    """A carrier refuses a call."""
    next_carrier(company, Answer(0.1, 403))


def out_of_order(company):
    """A carrier is out of order."""
    next_carrier(company, Answer(0.1, 503))


def out_of_order_with_reason(company):
    """A carrier is out of order, and names the cause of a busy number."""
    next_carrier(company, Answer(0.1, 503, (REASON,)))


def out_of_order_after_sound(company):
    """A carrier is out of order after it has played a ringing tone."""
    next_carrier(company, Answer(0.1, 183, sound="announcement"), Answer(2, 503))


def ported_number(company):
    """A carrier calls a ported number, and adds where it belongs."""
    number = f"{company.account.number('desk')};npdi=yes;rn=+13125550001"
    uri = f"sip:{number}@{company.switch.external}"
    phone = company.phone("101")
    customer = company.backup.call(number, uri, caller="+491701111111", plays="customer")
    talk(customer, phone.gets_call())


def limit(company):
    """Two calls outside at a time: a third one has to wait until one of them ends."""
    company.account.ask("POST", "limits", {"resource_consuming_calls": 2})
    company.account.wait_until_applied()
    try:
        phones = [company.phone(name) for name in ["101", "102", "103"]]
        calls = []
        for phone in phones[:2]:
            calls.append(phone.call(MOBILE))
            talk(calls[-1], company.carrier.gets_call())
        third = phones[2].call(ABROAD)
        wait_for("the third call is refused", lambda: third.has_ended)
        assert not company.carrier.received + company.backup.received
        calls[0].hang_up()
        time.sleep(0.5)
        talk(phones[2].call(MOBILE), company.carrier.gets_call())
    finally:
        company.account.ask("POST", "limits", {})


OUTSIDE = {
    "declined": declined,
    "refused-by-carrier": refused,
    "carrier-out-of-order": out_of_order,
    "carrier-out-of-order-with-reason": out_of_order_with_reason,
    "carrier-out-of-order-after-sound": out_of_order_after_sound,
    "ported-number": ported_number,
    "limit": limit,
}
