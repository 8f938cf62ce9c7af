"""Callers who leave a queue, keep their place and are called back. fs1 is the home switch."""

import time

import pytest

from calls.test_queues import SETTLES_S, Center
from rig.hearing import hears
from rig.media import STUDIO
from rig.office import transfer
from rig.peer import Answer
from rig.ports import address
from rig.tenant import deny
from rig.waiting import wait_for

SWITCHES = 2


class Desk(Center):
    """Its only agent is paused at first."""

    def __init__(self, provider, agent="101"):
        super().__init__(provider, [agent], breakout={"dtmf": "1", "attempts": 2, "retry_delay": 5})
        self.agent = agent
        self.status(agent, "pause")

    def lines(self):
        reply = self.provider.switch.ask(f"lua fipple_queue.lua callers {self.id}-{self.queue}")
        return reply.splitlines()[1:]

    def callbacks(self):
        return [line for line in self.lines() if line.startswith("callback ")]

    def enter(self, who="customer"):
        before, caller = len(self.lines()), self.dial(who, "300")
        wait_for("it waits", lambda: len(self.lines()) > before and caller.is_up())
        time.sleep(1)
        return caller

    def ask_for_callback(self):
        caller = self.enter()
        caller.sound.press("1")
        wait_for("the queue hangs up", lambda: caller.has_ended, 20)
        assert len(self.callbacks()) == 1

    def attempt(self):
        """Returns the agent's leg, and the customer's while it rings."""
        agent = self.rung(self.agent, 30)
        assert self.customer in agent.request.header("From")
        return self.answer(agent), self.rung(self.customer)

    def failure(self):
        def titles():
            notices = self.rest("GET", "notices")
            return [it["title"] for it in notices if it["key"].startswith("callbacks_failed")]

        return wait_for("there is a notice", titles, 150, 2)[0]


@pytest.fixture
def desk(provider):
    yield lambda *agent: Desk(provider, *agent)
    provider.trunk.switch = provider.backup.switch
    provider.cluster.settle()
    provider.end_calls()


def test_a_callback_keeps_its_place_and_is_billed(desk):
    office = desk()
    ahead = office.enter("103")
    office.ask_for_callback()
    behind = office.enter("105")
    office.status("101", "resume")
    office.talk(ahead, office.answer(office.rung("101")))
    ahead.hang_up()
    agent, customer = office.attempt()
    assert f"{office.did}101" in customer.request.header("From")
    assert "Anonymous" not in customer.request.header("From")
    office.talk(agent, office.answer(customer))
    assert not office.callbacks()
    customer.hang_up()
    office.talk(behind, office.answer(office.rung("101")))
    office.hang_up()
    office.check_money(customer)
    billed = [it["destination_number"] for it in office.records() if it.get("rated_number")]
    assert billed == [office.customer]
    outcomes = ["answered"] * 3
    wait_for("none is missed", lambda: [it["outcome"] for it in office.calls()] == outcomes, 30)


def test_a_callback_crosses_switches_and_can_be_transferred(desk, provider):
    office = desk("102")
    provider.trunk.switch = address(provider.cluster.switches[1].external)
    office.ask_for_callback()
    provider.trunk.switch = provider.backup.switch
    office.status("102", "resume")
    agent, customer = office.attempt()
    assert not customer.request.header("X-fipple-phone")
    office.talk(agent, office.answer(customer))
    transfer(agent, "103")
    office.talk(customer, office.answer(office.rung("103")))


def test_a_callback_outlives_its_nodes(desk, provider):
    office, cluster = desk(), provider.cluster
    caller = office.enter()
    cluster.kill(cluster.attached())
    caller.sound.press("1")
    wait_for("the queue hangs up", lambda: caller.has_ended, 20)
    cluster.settle()
    office.status("101", "resume")
    agent, customer = office.attempt()
    cluster.kill(*cluster.nodes)
    office.talk(agent, office.answer(customer))
    agent.hang_up()
    cluster.settle()
    office.check_money(customer)
    assert not office.callbacks() and not office.ringing()


def test_only_a_caller_who_can_be_called_back_is_offered_it(desk, provider):
    office = desk()
    offer = office.add("media", prompt_id="breakout-offer")
    office.rest("POST", f"media/{offer}/raw", STUDIO.file("music", 3), "audio/wav")
    office.configure_queue(moh="silence_stream://-1")
    office.change("", call_restriction=deny("international"))
    withheld = office.call("customer", "300", headers=["Privacy: id"])
    others = [withheld, office.call("customer", "300", "+12125550177"), office.dial("103", "300")]
    wait_for("they wait", lambda: len(office.lines()) == 3)
    hears(office.enter(), "music", within=15)
    for caller in others:
        caller.sound.press("1")
    time.sleep(SETTLES_S)
    assert not any(it.has_ended or it.sound.seconds("music") for it in others)
    assert len(office.lines()) == 4 and not office.callbacks() and not provider.trunk.received


def test_a_callback_that_fails_or_is_barred_meanwhile_is_reported(desk, provider):
    barred, busy = desk(), desk()
    barred.ask_for_callback()
    barred.change("", call_restriction=deny("mobile"))
    wait_for("it is given up", lambda: not barred.callbacks())
    busy.ask_for_callback()
    for office in (barred, busy):
        office.status("101", "resume")
    for _ in range(2):
        _, customer = busy.attempt()
        customer.answer(Answer(0, 486))
    for office in (barred, busy):
        assert office.failure().endswith(office.customer)
        assert not office.callbacks() and not office.phones["101"].received
        wait_for("the call is missed", lambda office=office: office.calls("missed=true"), 30)
    assert not provider.trunk.received and not provider.backup.received


def test_a_caller_who_gets_through_meanwhile_is_not_called_back(desk):
    office = desk()
    office.ask_for_callback()
    office.ask_for_callback()
    office.configure_queue(vip_numbers=[office.customer])
    caller = office.enter()
    office.status("101", "resume")
    office.talk(caller, office.answer(office.rung("101")))
    assert not office.callbacks()


def test_a_callback_outlives_its_switch_and_fails_over_to_the_next_trunk(desk, provider):
    office = desk("102")
    office.ask_for_callback()
    with provider.switch.dead():
        wait_for("the node notices", lambda: not provider.cluster.attached(), 30)
    provider.cluster.settle()
    office.status("102", "resume")
    agent, refused = office.attempt()
    refused.answer(Answer(0, 503))
    office.talk(agent, provider.backup.gets_call())
