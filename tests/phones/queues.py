"""Callers who wait in a queue, at a parking place or in a menu."""

import time

from phones.account import PARKED_S
from phones.transfers import connected
from rig.hearing import talk
from rig.peer import RINGS, answers
from rig.waiting import wait_for


def log_in(agent):
    """An agent comes to work."""
    call = agent.call("701")
    wait_for("the agent's call ends", lambda: call.has_ended)


def agent_does_not_answer(company):
    """An agent has gone without logging out: the caller waits on, and another one comes."""
    gone, other = company.phone("102"), company.phone("103")
    log_in(gone)
    gone.script = [RINGS]
    customer = company.customer_calls("queue")
    for _ in range(4):
        gone.gets_call(within=20)
    log_in(other)
    talk(customer, other.gets_call(within=20))


def busy_agent(company):
    """An agent talks in an ordinary call: the queue does not ring him until that ends."""
    agent, caller = company.phone("102"), company.phone("101")
    log_in(agent)
    other = caller.call("102")
    talk(other, agent.gets_call())
    customer = company.customer_calls("queue")
    time.sleep(8)
    assert not agent.received, "the agent is rung while he talks"
    other.hang_up()
    talk(customer, agent.gets_call(within=20))


def parked_caller(company):
    """101 parks a customer and forgets him: 101 rings, and gets him back."""
    customer, desk = connected(company)
    company.phone("101").script = answers(after=1)
    desk.transfer("800")
    wait_for("101 has parked the customer", lambda: desk.has_ended)
    ask = company.account.ask
    slot = wait_for("slot 8 is taken", lambda: ask("GET", "parked_calls")["slots"].get("8"), 3)
    assert slot["cid_number"] == "+491701111111", slot
    customer.sound.press("#")
    talk(customer, company.phone("101").gets_call(within=PARKED_S + 5))


def star_code(company):
    """A customer enters the star code of a parking place in a menu: he reaches nobody there."""
    colleague = company.phone("104").call("*35")
    wait_for("the colleague is parked", colleague.is_up)
    customer = company.customer_calls("menu")
    wait_for("the menu answers", customer.is_up)
    time.sleep(1)
    customer.sound.press("*35#")
    time.sleep(3)
    assert not customer.sound.seconds("104"), "the customer talks to the colleague"


QUEUES = {
    "queue-agent-does-not-answer": agent_does_not_answer,
    "queue-busy-agent": busy_agent,
    "parked-caller": parked_caller,
    "star-code-in-menu": star_code,
}
