"""Phones and carriers that send a party elsewhere with REFER, at every moment of a call."""

import time

from phones.account import ABROAD, MOBILE
from rig.hearing import hears, talk
from rig.peer import RINGS, Answer, answers
from rig.waiting import wait_for


def connected(company):
    """A customer talks to 101."""
    desk = company.phone("101")
    customer = company.customer_calls()
    call = desk.gets_call()
    talk(customer, call)
    return customer, call


def to_colleague(company):
    """101 transfers a customer to 104."""
    colleague = company.phone("104")
    customer, desk = connected(company)
    desk.transfer("104")
    talk(customer, colleague.gets_call())
    assert desk.has_ended, "101 is still in the call"


def by_caller(company):
    """Who has called a colleague transfers him."""
    caller, called, colleague = map(company.phone, ["101", "102", "104"])
    call = caller.call("102")
    other = called.gets_call()
    talk(call, other)
    call.transfer("104")
    talk(other, colleague.gets_call())


def to_mobile(company):
    """101 transfers a customer to a mobile."""
    customer, desk = connected(company)
    desk.transfer(MOBILE)
    mobile = company.carrier.gets_call()
    talk(customer, mobile)
    assert mobile.number.endswith(MOBILE), mobile.number


def by_barred_phone(company):
    """106 may not call outside, so it cannot transfer a colleague there either."""
    caller, barred = company.phone("101"), company.phone("106")
    call = caller.call("106")
    desk = barred.gets_call()
    talk(call, desk)
    desk.transfer(MOBILE)
    desk.answer_to("REFER")
    time.sleep(3)
    assert not company.carrier.received, "the mobile was called"


def by_carrier(company):
    """The called party wants to send the caller abroad: refused, and they go on talking."""
    caller = company.phone("101").call(MOBILE)
    mobile = company.carrier.gets_call()
    talk(caller, mobile)
    mobile.transfer(ABROAD)
    assert mobile.answer_to("REFER") >= 400
    time.sleep(1)
    talk(caller, mobile)
    assert not company.carrier.received, "the switch called abroad"


def to_stranger(company):
    """101 connects a customer with a call at another server: refused, and they go on talking."""
    customer, desk = connected(company)
    replaces = "?Replaces=nobody%3Bto-tag%3D1%3Bfrom-tag%3D2"
    desk.refer(f"sip:victim@{company.stranger.address}{replaces}")
    time.sleep(1)
    talk(customer, desk)
    assert not company.stranger.received, "the switch called a stranger's server"


def after_asking(company):
    """101 asks 104, and connects the customer with him."""
    colleague = company.phone("104")
    customer, desk = connected(company)
    question = company.phone("101").call("104")
    answer = colleague.gets_call()
    talk(question, answer)
    desk.connect(question)
    talk(customer, answer)


def while_ringing(company, script, number="103"):
    """101 connects a customer with a phone or mobile that still rings."""
    called = company.phone("103") if number == "103" else company.carrier
    customer, desk = connected(company)
    called.script = script
    question = company.phone("101").call(number)
    ringing = called.gets_call()
    wait_for("101 hears that it rings", lambda: {180, 183} & set(question.progress))
    time.sleep(1)
    desk.connect(question)
    return customer, ringing


def to_ringing_phone(company):
    """The phone that rings answers: the customer talks to it."""
    talk(*while_ringing(company, answers(after=4)))


def to_ringing_phone_without_answer(company):
    """Nobody answers: the customer reaches the mailbox at once."""
    customer, ringing = while_ringing(company, [RINGS])
    wait_for("103 stops ringing", lambda: ringing.has_ended)
    hears(customer, "beep", 0.3, within=4)


def to_ringing_mobile(company):
    """The mobile that rings answers: the customer talks to it."""
    talk(*while_ringing(company, answers(after=4), MOBILE))


def to_sounding_mobile(company):
    """The customer hears the carrier's sound until the mobile answers."""
    script = [Answer(0.1, 183, sound="announcement"), Answer(5, 200)]
    customer, mobile = while_ringing(company, script, MOBILE)
    hears(customer, "announcement")
    talk(customer, mobile)


TRANSFERS = {
    "transfer-to-colleague": to_colleague,
    "transfer-by-caller": by_caller,
    "transfer-to-mobile": to_mobile,
    "transfer-by-barred-phone": by_barred_phone,
    "transfer-by-carrier": by_carrier,
    "transfer-to-stranger": to_stranger,
    "transfer-after-asking": after_asking,
    "transfer-to-ringing-phone": to_ringing_phone,
    "transfer-to-ringing-phone-without-answer": to_ringing_phone_without_answer,
    "transfer-to-ringing-mobile": to_ringing_mobile,
    "transfer-to-sounding-mobile": to_sounding_mobile,
}
