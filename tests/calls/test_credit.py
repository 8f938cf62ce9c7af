"""Prepaid credit is shared fairly, and never overspent."""

import re
import time
from pathlib import Path

import pytest

from rig.hearing import hears, talk
from rig.tenant import MOBILE, step
from rig.waiting import wait_for


def test_no_credit_before_any_payment(tenant):
    office = tenant(cents=0)
    call = office.call("101", MOBILE)
    wait_for("the prompt begins", lambda: {183, 402} & set(call.progress), 6)
    assert wait_for("the call ends", lambda: call.status) == 402


def test_second_call_gets_its_part_of_the_last_credit(tenant):
    office = tenant(cents=55)
    callers, mobiles = zip(*(office.connect(name, MOBILE) for name in ["101", "102"]), strict=True)
    seconds = office.check_money(*mobiles)
    assert min(seconds) >= 20 and sum(seconds) >= 49, seconds
    for caller in callers:
        hears(caller, "warning", 0.2, within=0)


def test_burst_does_not_overspend(tenant, provider):
    office = tenant(cents=40)
    calls = [office.call("101", MOBILE) for _ in range(8)]
    wait_for("all calls are decided", lambda: all(call.status for call in calls))
    assert len(office.check_money(*provider.trunk.received)) >= 3


def test_only_a_booking_needs_a_write_once_it_is_copied(tenant, provider):
    office, switch = tenant(cents=500), provider.switch
    file = Path(switch.ask("global_getvar storage_dir"), "fipple_credit", office.id)

    def is_copied(text):
        serial, stored = re.search(r"pot \d+ (\d+) (\d+)", text).groups()
        return serial == stored

    caller, mobile = office.connect("101", MOBILE)
    read = f"lua fipple_credit.lua read {office.id} copy"
    wait_for("a node has copied the hold", lambda: is_copied(switch.ask(read)))
    assert "\nhold " in file.read_text()
    assert not is_copied(file.read_text())
    caller.hang_up()
    office.check_money(mobile)
    wait_for("the file is up to date", lambda: is_copied(file.read_text()))
    assert "\nbooked " not in file.read_text()


def test_conference_is_warned(tenant):
    office = tenant(cents=28)
    room = office.add("conferences", member={"join_muted": False})
    number = office.flow(step("conference", id=room))
    member = office.call("102", number)
    caller, mobile = office.connect("101", MOBILE)
    caller.transfer(number)
    hears(member, "mobile")
    mobile.sound.is_muted = True
    office.check_money(mobile)
    hears(member, "warning", 0.2, within=0)


def test_call_waits_for_a_slow_node_to_open_the_balance(tenant, provider):
    office, switch = tenant(cents=500), provider.switch
    # While the test holds the lock, the commands of nodes do not finish.
    lock = f"fipplelock/credit.{office.id}"
    switch.ask(f"hash insert/{lock}/test")
    switch.ask(f"hash delete/fipple_open/{office.id}")
    caller = office.call("101", MOBILE)
    wait_for("the call asks for credit", provider.slots)
    time.sleep(5)
    assert not provider.trunk.received
    switch.ask(f"hash delete/{lock}")
    talk(caller, provider.trunk.gets_call())


@pytest.mark.parametrize("way", ["dialed", "ring group", "queue"])
def test_a_wait_for_credit_ends_when_the_caller_hangs_up(tenant, provider, way):
    office, switch, number = tenant(cents=500), provider.switch, MOBILE
    if way == "ring group":
        office.phones["101"].script, number = [], office.group()
    elif way == "queue":
        number = office.queue("101")
        forward = {"enabled": True, "number": MOBILE}
        office.change(f"users/{office.users['101']}", call_forward=forward)
    lock = f"fipplelock/credit.{office.id}"
    switch.ask(f"hash insert/{lock}/test")
    switch.ask(f"hash delete/fipple_open/{office.id}")
    caller = office.call("102", number)
    wait_for("the call asks for credit", provider.slots)
    time.sleep(1)
    caller.hang_up()
    try:
        wait_for("the slot is free", lambda: not provider.slots(), 2)
    finally:
        switch.ask(f"hash delete/{lock}")
    time.sleep(2)
    assert not provider.trunk.received


def test_restored_leg_keeps_no_timer_from_before_its_renewal(tenant, provider):
    """A standby sets timers when it starts, and gets later balances as files."""
    office, switch = tenant(cents=500), provider.switch
    office.connect("101", MOBILE)
    file = Path(switch.ask("global_getvar storage_dir"), "fipple_credit", office.id)
    leg = re.search(r"hold (\S+)", file.read_text())[1]

    def timers():
        return set(re.findall(rf"{office.id}-{leg}-(\d+)", switch.ask("show tasks")))

    wait_for("the leg has its timers", lambda: timers() == {"60"})
    # Until the nodes have their copy.
    time.sleep(3)
    switch.ask(f"uuid_setvar {leg} recovered true")
    file.write_text(re.sub(r"(hold \S+ \S+) 60 ", r"\1 120 ", file.read_text()))
    switch.ask("lua fipple_credit.lua sweep")
    wait_for("only the later ones are left", lambda: timers() == {"120"}, 5)
