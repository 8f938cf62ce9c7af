"""The active machine's keeper restarts while its switch does not answer."""

import contextlib
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from network.lab import ears, processes
from network.lab.books import Books, eventually_none
from network.lab.firm import MOBILE, connect
from network.lab.pair import Pair
from network.lab.pbx import Managed

# Long enough for the keepers to meet, and too short for a hang.
PAUSE_SECONDS = 2.5


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def pair(internet):
    with Pair(internet) as pair:
        yield pair.equip()


@pytest.fixture(scope="module")
def paid():
    """The trunk's side of each prepaid call so far."""
    return []


@contextlib.contextmanager
def prepaid_call(pair, phone, paid):
    sides = connect(phone.call(MOBILE), pair.carrier)
    paid.append(sides[1])
    ears.talk(*sides)
    yield sides
    sides[0].hang_up()


@contextlib.contextmanager
def new_keeper(pbx):
    """`fipple up` waits for the switch, so the block runs beside it."""
    with ThreadPoolExecutor(1) as pool:
        starting = pool.submit(pbx.sh, "fipple up")
        processes.find(pbx, "keeper")
        yield
        starting.result()


def balances(pbx):
    return pbx.sh(f"cat {pbx.data}/switch/storage/fipple_credit/*")


def test_a_slow_switch_does_not_get_the_standbys_older_files(pair, paid):
    term, switch = pair.term, processes.find(pair.pbx, "switch")
    first, second = pair.phone("101"), pair.phone("102")
    with prepaid_call(pair, first, paid) as sides:
        books = Books(pair)
        os.kill(processes.find(pair.pbx, "keeper"), signal.SIGKILL)
        with prepaid_call(pair, second, paid):
            pass
        pair.hang()
        own = balances(pair.pbx)
        assert own != balances(pair.standby)
        with new_keeper(pair.pbx):
            time.sleep(PAUSE_SECONDS)
            left = balances(pair.pbx)
            os.kill(switch, signal.SIGCONT)
        pair.settle()
        ears.talk(*sides)
    assert (left, pair.term) == (own, term)
    eventually_none(lambda: [*books.of_records(), *books.of_money(paid)])


def test_the_calls_of_a_hung_switch_come_back_from_the_standbys_copy(pair, paid):
    with prepaid_call(pair, pair.phone("103"), paid) as sides:
        books = Books(pair)
        os.kill(processes.find(pair.pbx, "keeper"), signal.SIGKILL)
        pair.hang()
        with new_keeper(pair.pbx):
            pair.settle(pair.term + 1)
        ears.talk(*sides)
    eventually_none(lambda: [*books.of_records(), *books.of_money(paid)])
