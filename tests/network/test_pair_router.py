"""A pair whose machines see each other serves its site while the router is off."""

import pytest

from network.lab import ears
from network.lab.firm import connect
from network.lab.pair import Pair
from network.lab.pbx import Managed


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def pair(internet):
    with Pair(internet) as pair:
        pair.desks = pair.phone("101"), pair.phone("102")
        internet.sh("ip -4 addr flush dev lan")
        yield pair


def talk(caller, called):
    sides = connect(caller.call(called.user), called)
    ears.talk(*sides)
    return sides


@pytest.mark.parametrize("fault", ["crash", "move"])
def test_a_call_continues_on_the_other_machine(pair, fault):
    pair.pbx.wait_until_attached()
    sides = talk(*pair.desks)
    getattr(pair, fault)()
    pair.settle(pair.term + 1)
    ears.talk(*sides)
    sides[0].hang_up()


def test_desks_call_each_other_after_a_cold_start(pair):
    machines = pair.standby, pair.pbx
    for machine in machines:
        pair.pull_plug(machine)
    for machine in machines:
        machine.fipple("up", check=False)
    pair.settle(pair.term + 1)
    pair.pbx.wait_until_attached()
    talk(*(desk.register() for desk in pair.desks))
