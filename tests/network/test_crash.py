"""FreeSWITCH crashes or hangs on one machine. The same calls live through all faults."""

import os
import signal
import time

import pytest

from network.lab import ears, processes, softphones
from network.lab.books import eventually_none
from network.lab.firm import Firm, connect
from network.lab.pbx import Managed
from network.lab.strict import reinvited
from network.lab.survivors import ACTIONS, PROBATION_SECONDS, Survivors
from rig.waiting import wait_for

# Generous, because other labs run meanwhile. A hang is noticed after five seconds.
SILENCE_SECONDS = {signal.SIGKILL: 20, signal.SIGSTOP: 25}


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def firm(internet):
    with Firm(internet, Managed(internet.host("pbx", 10))) as firm:
        firm.restored = 0
        yield firm.equip()


@pytest.fixture(scope="module")
def survivors(firm):
    return Survivors(firm, softphones.LAN)


def pass_probation(firm):
    time.sleep(max(0, firm.restored + PROBATION_SECONDS - time.monotonic()))


def strike(firm, how=signal.SIGKILL):
    """Returns when the fault began."""
    os.kill(processes.find(firm.pbx, "switch"), how)
    return time.monotonic()


def test_a_stuck_event_socket_causes_no_restart(firm, survivors):
    pbx, began = firm.pbx, time.monotonic()
    pid = processes.find(pbx, "switch")
    port = pbx.event_socket_port()
    pbx.host.sh(f"""nft 'table ip stuck {{
        chain inbound {{ type filter hook input priority 0; iif lo tcp dport {port} drop; }}
    }}'""")
    time.sleep(15)
    pbx.host.sh("nft delete table ip stuck")
    talking, _ = survivors.recover(began)
    assert processes.find(pbx, "switch") == pid and max(talking)[0] < 3
    wait_for("the node is back", lambda: "is ready" in pbx.api("status"), 60)


@pytest.mark.parametrize("how", SILENCE_SECONDS, ids=["crash", "hang"])
def test_answered_calls_come_back_and_ringing_ones_end(firm, survivors, how):
    pass_probation(firm)
    caller, callee = survivors.ring()
    time.sleep(1)
    began = strike(firm, how)
    talking, waiting = survivors.recover(began)
    firm.restored = time.monotonic()
    print(f"\ntalking: {ears.summary(talking)}; waiting: {ears.summary(waiting)}")
    assert max(talking + waiting)[0] < SILENCE_SECONDS[how]

    wait_for("the ringing ends", lambda: caller.has_ended and callee.has_ended, 10)
    assert (caller.status, callee.status) == (503, 487)

    first = {
        name: min(reinvited(call, began) or float("inf") for call in sides) - began
        for name, sides in survivors.calls.items()
    }
    # Each peer has a thread of its own, which may be a little late.
    assert first["emergency"] < min(first.values()) + 0.02, first


def test_calls_come_back_while_the_node_is_dead(firm, survivors):
    pass_probation(firm)
    with processes.without_node(firm.pbx):
        began = strike(firm)
        time.sleep(ears.STEADY_SECONDS)
        silent = ears.deaf(survivors.talking, SILENCE_SECONDS[signal.SIGKILL])
    firm.pbx.wait_until_attached()
    assert not silent
    talking, waiting = survivors.recover(began)
    firm.restored = time.monotonic()
    print(f"\ntalking: {ears.summary(talking)}; waiting: {ears.summary(waiting)}")


@pytest.mark.parametrize("action", ACTIONS, ids=lambda action: action.__name__)
def test_afterward(survivors, action):
    action(survivors)


@pytest.mark.parametrize("phones", softphones.LAN)
def test_softphones_send_dtmf_and_hang_up(survivors, phones):
    if "baresip" in phones:
        survivors.softphones.send_digits(phones)
    survivors.softphones.hang_up(phones)


def test_each_leg_has_one_cdr_and_one_booking(survivors):
    survivors.close()
    eventually_none(survivors.books.of_records)
    eventually_none(lambda: survivors.books.of_money(survivors.calls["prepaid"][1:]))
    assert not any(one.get("term") for one in survivors.books.records()), "only a pair has terms"


def test_the_recording_has_a_part_for_each_life_of_the_switch(survivors):
    eventually_none(lambda: survivors.books.of_recordings(4))


def test_a_crash_loop_ends_ordinary_calls_and_then_emergency_calls(firm):
    a, b = firm.phone("101"), firm.phone("103")
    ordinary, emergency = connect(a.call(b.user), b), connect(a.call("911"), firm.carrier)
    pass_probation(firm)
    ears.talk(*emergency)
    for restored in (ordinary + emergency, ordinary + emergency, emergency, ()):
        began = strike(firm)

        def is_settled(began=began):
            return all(one.has_ended or reinvited(one, began) for one in ordinary + emergency)

        wait_for("each leg is restored or ended", is_settled, 60)
        if restored:
            ears.talk(*emergency)
        ended = [one for one in ordinary + emergency if one not in restored]
        wait_for("the others get a BYE", lambda ended=ended: all(one.has_ended for one in ended), 5)
        assert all(one.is_up() for one in restored)
    firm.pbx.wait_until_attached()
    wait_for("SIP is back", firm.pbx.has_sip, 60)
    ears.talk(*connect(a.call(b.user), b))
