"""`fipple drain --machine` on each machine of a pair. Each test leaves it to the next."""

import pytest

from network.lab import ears
from network.lab.firm import MOBILE, connect
from network.lab.pair import Pair
from network.lab.pbx import Managed


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def pair(internet):
    with Pair(internet) as pair:
        yield pair.equip()


def drain(machine, seconds):
    """What the command says, with its exit status last."""
    return machine.fipple(f"drain --machine --timeout {seconds} && echo status 0 || echo status $?")


def test_the_standby_is_idle_and_then_keeps_the_other_from_draining(pair):
    sides = connect(pair.phone("101").call(MOBILE), pair.carrier)
    assert drain(pair.standby, 20).endswith("status 0")
    said = drain(pair.pbx, 2)
    assert "is drained too" in said and said.endswith("status 6"), said
    assert pair.pbx.has_address()
    ears.talk(*sides)
    for machine in (pair.pbx, pair.standby):
        machine.fipple("drain --machine --undo")
    sides[0].hang_up()


def test_the_switch_moves_with_its_calls_but_not_during_an_emergency_call(pair):
    pair.settle()
    old, new = pair.pbx, pair.standby
    sides = connect(pair.phone("102").call(MOBILE), pair.carrier)
    emergency = connect(pair.phone("103").call("911"), pair.carrier)
    ears.talk(*emergency)
    said = drain(old, 3)
    assert "has an emergency call" in said and said.endswith("status 6"), said
    assert old.has_address()
    ears.talk(*emergency)
    emergency[0].hang_up()

    for _ in range(2):
        said = drain(old, 60)
        assert said.endswith("status 0") and new.has_address(), said
    assert not any(switch["is_drained"] for switch in new.json("switches"))
    pair.pull_plug(old)
    ears.talk(*sides)
    old.power_on()
    old.fipple("drain --machine --undo")
    pair.settle(pair.term + 1)
    ears.talk(*sides)
