"""Phones and carriers act between two steps of a callflow at the moment when nodes die."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor

from phones.account import MOBILE, RINGS_S
from rig.hearing import accept, hears, talk
from rig.peer import RINGS, Answer, forwards
from rig.waiting import wait_for

# The longest time that a caller may wait for the next step, in seconds.
PATIENCE_S = 15

PICKS_UP = Answer(0, 200)


def rings(company, name="desk"):
    """A customer calls, and the node that is to be killed owns his call.

    Other companies may redial for longer than RINGS_S. A call that must still ring when the nodes
    die needs one of the long numbers.
    """
    number = company.account.number(name)
    for _ in range(30):
        customer = company.customer_calls(name)
        owner = wait_for("the call has an owner", lambda: company.cluster.owner(number))
        if company.victim in [None, owner]:
            return customer
        customer.hang_up()
        wait_for("the call ends", lambda: not company.cluster.owner(number))
        for peer in company.peers():
            peer.received = []
    raise AssertionError(f"{company.victim} owns no call")


def answered(company):
    """A customer talks to 101."""
    customer = rings(company)
    desk = company.phone("101").gets_call()
    desk.answer(PICKS_UP)
    talk(customer, desk)
    return customer, desk


def transfer_to_mobile(company, disturb):
    """101 transfers a customer to a mobile."""
    customer, desk = answered(company)
    company.carrier.script = [RINGS, Answer(2, 200)]
    disturb()
    desk.transfer(MOBILE)
    talk(customer, company.carrier.gets_call(PATIENCE_S))


def forward_to_mobile(company, disturb):
    """101 forwards a customer to a mobile."""
    customer = rings(company, "long desk")
    desk = company.phone("101").gets_call()
    company.carrier.script = [RINGS, Answer(2, 200)]
    disturb()
    desk.answer(forwards(MOBILE)[0])
    mobile = company.carrier.gets_call(PATIENCE_S)
    accept(mobile)
    talk(customer, mobile)


def transfer_to_ringing_phone(company, disturb):
    """101 transfers a customer to 103, which rings. Nobody answers: he reaches the mailbox."""
    customer, desk = answered(company)
    question = company.phone("101").call("103")
    company.phone("103").gets_call()
    wait_for("101 hears that it rings", lambda: 180 in question.progress)
    desk.connect(question)
    disturb()
    hears(customer, "beep", 0.3, within=RINGS_S + PATIENCE_S)


def two_phones_with_one_login(company, disturb):
    """Both ring in a group. Nobody answers: the customer reaches the mailbox."""
    first, second = company.phone("102"), company.another("102", "second 102")
    second.script = [RINGS]
    try:
        customer = rings(company, "group")
        first.gets_call()
        second.gets_call()
        disturb()
        hears(customer, "beep", 0.3, within=RINGS_S + PATIENCE_S)
    finally:
        second.leave()


def early_sound(company, disturb):
    """A carrier plays a ringing tone, and then refuses the call: the next one gets it."""
    company.carrier.script = [Answer(0.1, 183, sound="announcement")]
    customer = rings(company, "long mobile")
    call = company.carrier.gets_call()
    hears(customer, "announcement")
    disturb()
    call.answer(Answer(0, 503))
    talk(customer, company.backup.gets_call(PATIENCE_S))


SITUATIONS = [
    transfer_to_mobile,
    forward_to_mobile,
    transfer_to_ringing_phone,
    two_phones_with_one_login,
    early_sound,
]


def interrupted(cluster, companies, victim):
    """Every company is in another situation when the nodes die. Returns a future for each."""
    cluster.settle()
    attached = cluster.attached()
    owner = next(name for name in cluster.nodes if name != attached)
    names = {"nobody": [], "owner": [owner], "attached": [attached], "both": [owner, attached]}
    barrier = threading.Barrier(len(companies), lambda: cluster.kill(*names[victim]))
    outcomes = {}
    with ThreadPoolExecutor(len(companies)) as pool:
        for company, situation in zip(companies, SITUATIONS, strict=True):
            company.victim = owner if victim in ["owner", "both"] else None
            outcomes[situation] = pool.submit(attempt, company, situation, barrier.wait)
    cluster.settle()
    return outcomes


def attempt(company, situation, wait):
    """Tries one situation. Nobody waits for a company that fails before the nodes die."""
    waited = []

    def disturb():
        waited.append(time.monotonic())
        wait()

    for phone in map(company.phone, ["101", "102", "103"]):
        phone.script = [RINGS]
    try:
        situation(company, disturb)
    except AssertionError as error:
        raise AssertionError(f"{error}\n{company.story()}") from error
    finally:
        if not waited:
            wait()
        company.forget()
