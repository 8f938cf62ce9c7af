"""The story that fipple tells of a call, from what a real switch writes into its records."""

import json
import time

from phones.account import RINGS_S
from phones.interrupted import rings
from rig.hearing import hears, talk
from rig.peer import RINGS
from rig.waiting import wait_for


def told(company, kinds):
    """The story of the call that has just ended, as soon as it has moments of these kinds."""
    began_ms, stories = 1000 * (time.time() - 2), [None]

    def is_complete():
        lines = company.cluster.text("records", "--account", company.account.id).splitlines()
        last = json.loads(lines[0]) if lines else None
        if not last or last["ended_at_ms"] < began_ms:
            return False
        stories.append(company.account.ask("GET", f"calls/{last['uuid']}/story"))
        return [moment["kind"] for moment in stories[-1]["moments"]] == kinds

    try:
        wait_for(f"the story has {kinds}", is_complete, 20)
    except AssertionError as error:
        raise AssertionError(f"{error}: {stories[-1]}") from None
    return stories[-1]


def chooses_and_talks(company, customer):
    """A customer presses 1 in the menu, and talks to 104."""
    phone = company.phone("104")
    wait_for("the switch answers", customer.is_up)
    time.sleep(1)
    customer.sound.press("1")
    desk = phone.gets_call()
    talk(customer, desk)
    return desk


def menu(company):
    """The story has the key that a caller presses, who hangs up, and that the sound is clear."""
    customer = company.customer_calls("menu")
    desk = chooses_and_talks(company, customer)
    time.sleep(5)
    desk.hang_up()
    story = told(company, ["calls", "step", "keys", "step", "rings", "answers", "hangs_up"])
    assert story["moments"][2]["keys"] == "1", story
    assert story["moments"][-1]["leg"] != story["call"], story
    assert [party["sound"] for party in story["sound"]] == ["clear", "clear"], story


def lost_packets(company):
    """A phone loses every fifth packet: the story says that it is hard to understand."""
    customer = company.customer_calls("menu")
    desk = chooses_and_talks(company, customer)
    desk.sound.loses_every = 5
    time.sleep(12)
    customer.hang_up()
    story = told(company, ["calls", "step", "keys", "step", "rings", "answers", "hangs_up"])
    assert story["moments"][-1]["leg"] == story["call"], story
    caller, phone = story["sound"]
    assert (caller["sound"], phone["sound"]) == ("clear", "hard_to_understand"), story
    assert 15 < phone["lost_percent"] < 23, story


def mailbox(company):
    """A call that ends in the mailbox is a missed call, although the switch has answered it."""
    company.phone("101").script = [RINGS]
    customer = company.customer_calls()
    hears(customer, "beep", 0.3, within=RINGS_S + 4)
    customer.hang_up()
    story = told(company, ["calls", "step", "rings", "no_answer", "step", "hangs_up"])
    missed = ["records", "--account", company.account.id, "--missed"]
    assert story["call"] in company.cluster.text(*missed), story


def owner_dies(company):
    """The owner of a call is killed, and later all nodes: the story has the steps before."""
    cluster = company.cluster
    company.victim = None
    customer = rings(company, "menu")
    desk = chooses_and_talks(company, customer)
    number = company.account.number("menu")
    owner = cluster.owner(number)
    cluster.kill(owner)
    wait_for("another node has the call", lambda: cluster.owner(number) not in [None, owner], 20)
    talk(customer, desk)
    customer.hang_up()
    kinds = ["calls", "step", "keys", "step", "rings", "answers", "takeover", "hangs_up"]
    story = told(company, kinds)
    cluster.kill(*list(cluster.nodes))
    cluster.settle()
    again = cluster.run("calls", "story", story["call"], node=owner)
    assert again["moments"] == story["moments"], again


STORIES = {
    "story-of-a-menu": menu,
    "story-with-lost-packets": lost_packets,
    "story-of-a-missed-call": mailbox,
}
