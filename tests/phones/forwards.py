"""Phones and carriers that answer a call with 302: it should go elsewhere."""

import time

from phones.account import MOBILE
from rig.hearing import accept, hears, talk
from rig.peer import RINGS, answers, forwards, refuses

# How often phones may forward a call.
HOPS = 3


def to_colleague(company):
    """A customer calls 101, which forwards to 104."""
    company.phone("101").script = forwards("104")
    colleague = company.phone("104")
    customer = company.customer_calls()
    talk(customer, colleague.gets_call())


def in_group(company):
    """A phone of a group forwards, and another one answers: the call is his."""
    first, second, colleague = map(company.phone, ["102", "103", "104"])
    first.script, second.script = answers(after=3), forwards("104")
    customer = company.customer_calls("group")
    talk(customer, first.gets_call())
    assert not colleague.received, "the number was called although a phone of the group rang"


def in_silent_group(company):
    """A phone of a group forwards, and nobody else answers."""
    first, second, colleague = map(company.phone, ["102", "103", "104"])
    first.script, second.script = [RINGS], forwards("104")
    customer = company.customer_calls("group")
    talk(customer, colleague.gets_call(within=12))


def to_mobile(company):
    """A customer calls 101, which forwards to a mobile."""
    company.phone("101").script = forwards(MOBILE)
    customer = company.customer_calls()
    mobile = company.carrier.gets_call()
    accept(mobile)
    talk(customer, mobile)


def to_busy_mobile(company):
    """The mobile is busy: the customer reaches the mailbox."""
    company.phone("101").script = forwards(MOBILE)
    company.carrier.script = refuses(486)
    customer = company.customer_calls()
    hears(customer, "beep", 0.3)
    assert len(company.carrier.received) == 1


def in_circle(company):
    """Two phones forward to each other: the caller reaches the mailbox after three hops."""
    first, second, caller = map(company.phone, ["101", "102", "103"])
    first.script, second.script = forwards("102"), forwards("101")
    hears(caller.call("101"), "beep", 0.3)
    rang = len(first.received) + len(second.received)
    assert 1 < rang <= 1 + HOPS, f"the phones rang {rang} times"


def to_stranger(company):
    """A phone forwards to another server: the switch does not call it."""
    company.phone("101").script = forwards("victim", company.stranger.address)
    customer = company.customer_calls()
    hears(customer, "beep", 0.3)
    assert not company.stranger.received, "the switch called a stranger's server"


def for_program(company):
    """An application calls a phone that forwards to another server: the switch does not call it."""
    phone, other = company.phone("101"), company.phone("102")
    phone.script = forwards("victim", company.stranger.address)
    company.account.ask("GET", f"devices/{company.account.devices['101']}/quickcall/102")
    phone.gets_call()
    time.sleep(2)
    assert not company.stranger.received, "the switch called a stranger's server"
    assert not other.received, "102 rings although nobody has answered"


def by_carrier(company):
    """A carrier wants to send a call elsewhere: the next carrier gets it."""
    company.carrier.script = forwards("victim", company.stranger.address)
    caller = company.phone("101").call(MOBILE)
    talk(caller, company.backup.gets_call())
    assert not company.stranger.received, "the switch called a stranger's server"


FORWARDS = {
    "forward-to-colleague": to_colleague,
    "forward-in-group": in_group,
    "forward-in-silent-group": in_silent_group,
    "forward-to-mobile": to_mobile,
    "forward-to-busy-mobile": to_busy_mobile,
    "forward-in-circle": in_circle,
    "forward-to-stranger": to_stranger,
    "forward-for-program": for_program,
    "forward-by-carrier": by_carrier,
}
