"""`fipple up` of the previous release is upgraded as the manual says, with a call in each state."""

import time

import pytest

from network.lab import ears, processes
from network.lab.books import eventually_none
from network.lab.firm import Firm
from network.lab.pair import Pair, Paired
from network.lab.previous import Old
from network.lab.survivors import ACTIONS, Survivors

pytestmark = pytest.mark.previous

# The longest silence, as in test_pair.py: with the switch left alone, and with a move.
UNDISTURBED_SECONDS, MOVED_SECONDS = 3, 15


class OldPaired(Old, Paired):
    pass


@pytest.fixture(scope="module", params=[Old, OldPaired], ids=["alone", "pair"])
def kind(request):
    return request.param


@pytest.fixture(scope="module")
def firm(internet, kind):
    is_alone = kind is Old
    with Firm(internet, Old(internet.host("pbx", 10))) if is_alone else Pair(internet, kind) as it:
        yield it.equip()


@pytest.fixture(scope="module")
def survivors(firm):
    return Survivors(firm, [])


def test_no_call_is_lost(firm, survivors, kind):
    def survives(step, seconds):
        began = time.monotonic()
        step()
        talking, waiting = survivors.recover(began)
        print(f"\n{step.__name__}: {ears.summary(talking + waiting)}")
        assert max(talking + waiting)[0] < seconds

    if kind is Old:
        switch = processes.find(firm.pbx, "switch")
        survives(firm.pbx.upgrade, UNDISTURBED_SECONDS)
        assert processes.find(firm.pbx, "switch") == switch
        return
    first, second = firm.pbx, firm.standby
    survives(second.upgrade, UNDISTURBED_SECONDS)
    firm.settle()
    survivors.end_emergency_call()
    survives(firm.move, MOVED_SECONDS)
    firm.settle(firm.term + 1)
    survivors.make_emergency_call()
    survives(first.upgrade, UNDISTURBED_SECONDS)
    firm.settle()
    assert firm.pbx is second


@pytest.mark.parametrize("action", ACTIONS, ids=lambda action: action.__name__)
def test_afterward(survivors, action):
    action(survivors)


def test_each_leg_has_one_cdr_and_one_booking(survivors):
    survivors.close()
    eventually_none(survivors.books.of_records)
    eventually_none(lambda: survivors.books.of_money(survivors.calls["prepaid"][1:]))
