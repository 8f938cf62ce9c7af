"""Two machines share a switch's address. The same calls live through each fault.

LAB_FAULTS selects faults, such as `plug,move`, and LAB_ROUNDS says how often each one strikes.
"""

import os
import socket
import time

import pytest

from network.lab import ears, notices, processes, softphones
from network.lab.books import eventually_none
from network.lab.firm import ADDRESS, REGISTER_SECONDS, connect
from network.lab.pair import Pair
from network.lab.pbx import Managed
from network.lab.survivors import ACTIONS, PROBATION_SECONDS, Survivors
from rig.waiting import eventually

pytestmark = pytest.mark.heavy

# The longest silence that each fault may cause. It is generous, because other labs run meanwhile.
SILENCE_SECONDS = {
    "plug": 15,
    "crash": 15,
    "hang": 20,
    "move": 15,
    "cut": 15,
    "freeze": 15,
    "split": 15,
    "cut_standby": 3,
    "cut_both": 25,
}
FAULTS = os.environ.get("LAB_FAULTS", ",".join(SILENCE_SECONDS)).replace("-", "_").split(",")
ROUNDS = int(os.environ.get("LAB_ROUNDS", 1))

# The faults after which the other machine must be active.
MOVES = [fault for fault in FAULTS if not fault.startswith("cut_")]


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def pair(internet):
    with Pair(internet) as pair:
        yield pair.equip()


@pytest.fixture(scope="module")
def survivors(pair):
    seconds = 600 + 40 * ROUNDS * len(FAULTS)
    return Survivors(pair, softphones.LAN + softphones.NAT, seconds)


def strike(pair, survivors, fault):
    """Returns the silences of talkers and of waiting callers."""
    pair.settle()
    if fault in ("crash", "hang"):
        time.sleep(max(0, pair.took_over + PROBATION_SECONDS - time.monotonic()))
    old, new, term, began = pair.pbx, pair.standby, pair.term, time.monotonic()
    moves = fault in MOVES
    getattr(pair, fault)()
    try:
        survivors.recover(began)
    finally:
        pair.took_over = time.monotonic()
        if fault == "plug":
            old.power_on()
        pair.settle(term + moves)
    if fault == "cut_both":
        survivors.softphones.wait_for_tcp(pair.pbx.host)
    else:
        assert pair.pbx is (new if moves else old), f"{pair.pbx.host.name} is active"
        assert moves or pair.term == term
    # The return of a machine must not cost audio either.
    return survivors.recover(began)


@pytest.mark.parametrize("fault", FAULTS)
def test_no_call_is_lost(pair, survivors, fault):
    talking, waiting = [], []
    if fault != FAULTS[0]:
        survivors.renew_srtp_call()
    if fault == "move":
        refusal = pair.pbx.fipple("switch move", check=False)
        assert "has an emergency call" in refusal, refusal
        survivors.end_emergency_call()
    for _ in range(ROUNDS):
        silences = strike(pair, survivors, fault)
        talking += silences[0]
        waiting += silences[1]
    if fault == "move":
        survivors.make_emergency_call()
    print(f"\n{fault}, {ROUNDS} times, at a load of {os.getloadavg()[0]:.1f}")
    print(f"  talking: {ears.summary(talking)}\n  waiting: {ears.summary(waiting)}")
    assert max(talking + waiting)[0] < SILENCE_SECONDS[fault]


@pytest.mark.parametrize("action", ACTIONS, ids=lambda action: action.__name__)
def test_afterward(survivors, action):
    action(survivors)


@pytest.mark.parametrize("phones", softphones.LAN + softphones.NAT)
def test_softphones_send_dtmf_and_hang_up(survivors, phones):
    if "baresip" in phones:
        survivors.softphones.send_digits(phones)
    # Behind NAT, the BYE has to wait for the phone's next REGISTER. Linphone sends that at once,
    # which is too early after a crash, and then a minute later.
    is_late = phones == "baresip tls nat" or (phones, MOVES[-1:]) == ("linphone tcp nat", ["crash"])
    survivors.softphones.hang_up(phones, 10 + is_late * REGISTER_SECONDS)


def test_each_leg_has_one_cdr_and_one_booking(survivors):
    survivors.close()
    eventually_none(survivors.books.of_records)
    eventually_none(lambda: survivors.books.of_money(survivors.calls["prepaid"][1:]))
    if MOVES:
        eventually_none(survivors.books.of_terms, 0)


def test_the_recording_has_parts_from_both_machines(survivors):
    eventually_none(lambda: survivors.books.of_recordings(2 if MOVES else 1))


def test_the_event_socket_is_not_reachable_from_the_network(pair):
    for machine in (pair.pbx, pair.standby):
        port = machine.event_socket_port()
        for address in (ADDRESS, machine.host.ip):
            with pair.host.inside(), pytest.raises(ConnectionRefusedError):
                socket.create_connection((address, port), 3).close()


def test_a_missing_standby_raises_a_notice(pair):
    pair.settle()
    assert pair.pbx.pair_status()["address"] == ADDRESS
    assert pair.standby.pair_status()["role"] == "standby"
    notices.cleared(pair.pbx, "switch_pair")
    pair.pull_plug(pair.standby)
    try:
        began = time.monotonic()
        notices.raised(pair.pbx, "switch_pair")
        print(f"\nthe notice came after {time.monotonic() - began:.0f} s")
        assert pair.pbx.pair_status()["standby"] == "missing"
    finally:
        pair.standby.power_on()
    pair.settle()
    notices.cleared(pair.pbx, "switch_pair")


def test_a_standby_without_a_node_takes_an_emergency_call_right_after_a_plug(pair):
    phone = pair.phone("101")
    pair.settle()
    copy = pair.standby.data / f"switch/storage/fipple_phones.{pair.office.id}.xml"
    eventually("the standby has the new phone", lambda: phone.device["id"] in copy.read_text())
    with processes.without_node(pair.standby):
        began = time.monotonic()
        pair.plug()
        sides = connect(phone.call("911"), pair.carrier)
        print(f"\n911 answered {time.monotonic() - began:.1f} s after the plug")
        ears.talk(*sides)
