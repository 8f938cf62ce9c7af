"""What call recovery does under load, and what it costs. pytest runs it only if it is named.

LAB_CALLS, LAB_BUSY_SECONDS and LAB_SRTP_SECONDS shorten it.
"""

import contextlib
import os
import resource
import statistics
import time

import pytest

from network.lab import ears, processes
from network.lab.crowd import BATCH, crowd, place
from network.lab.firm import Firm
from network.lab.pair import Pair
from network.lab.pbx import Managed
from network.lab.softphones import Softphones
from network.lab.survivors import LOST_SECONDS
from rig.waiting import wait_for

CALLS = int(os.environ.get("LAB_CALLS", 200))
BUSY_SECONDS = int(os.environ.get("LAB_BUSY_SECONDS", 600))

# SRTP's sequence number rolls over within 22 minutes.
SRTP_SECONDS = int(os.environ.get("LAB_SRTP_SECONDS", 1500))

# The cost of a call is measured so often, with so many calls each time.
TURNS, SHORT_CALLS = 3, 50


@pytest.fixture(scope="module", params=["one machine", "pair"])
def machines(request):
    return request.param


@pytest.fixture(scope="module")
def kind(machines):
    """It depends on `machines`, so that each value gets a lab of its own."""
    return Managed


@pytest.fixture(scope="module")
def firm(internet, machines):
    # Each scripted call has a socket.
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    made = (
        Pair(internet) if machines == "pair" else Firm(internet, Managed(internet.host("pbx", 10)))
    )
    with made:
        yield made.equip()


@pytest.fixture
def pair(firm):
    if not isinstance(firm, Pair):
        pytest.skip("it needs a pair")
    firm.settle()
    return firm


@contextlib.contextmanager
def after_plug(pair):
    """Yields when the plug was pulled."""
    pair.settle()
    old, began = pair.pbx, time.monotonic()
    pair.plug()
    try:
        yield began
    finally:
        old.power_on()
        pair.settle(pair.term + 1)


def cost(firm, phone):
    """The CPU time of each process for a short call, in milliseconds."""
    machines = {"": firm.pbx} | ({"standby's ": firm.standby} if isinstance(firm, Pair) else {})
    pids = {
        f"{whose}{name}": processes.find(machine, name)
        for whose, machine in machines.items()
        for name in ("switch", "keeper")
    }
    before = {name: processes.cpu_seconds(pid) for name, pid in pids.items()}
    for _ in range(SHORT_CALLS // BATCH):
        began = time.monotonic()
        place(firm, phone, BATCH)
        time.sleep(max(0.5, began + 2 - time.monotonic()))
        firm.carrier.forget()
    time.sleep(2)
    used = {name: processes.cpu_seconds(pid) - before[name] for name, pid in pids.items()}
    return {name: 1000 * seconds / SHORT_CALLS for name, seconds in used.items()}


def test_the_cost_of_a_short_call(firm, machines):
    phone, costs = firm.phone("101"), {"false": [], "true": []}
    for _ in range(TURNS):
        for setting, turns in costs.items():
            firm.pbx.fipple(f"switch set --call-recovery {setting}")
            time.sleep(3)
            turns.append(cost(firm, phone))
    print(f"\n{machines}, at a load of {os.getloadavg()[0]:.1f}")
    for setting, turns in costs.items():
        medians = {name: statistics.median(one[name] for one in turns) for name in turns[0]}
        listed = ", ".join(f"{name} {ms:.1f} ms" for name, ms in medians.items())
        print(f"  --call-recovery {setting}: {listed}")


def test_a_crowd_comes_back_after_a_plug(pair):
    with crowd(pair, CALLS) as calls:
        assert not ears.deaf(calls, 30), "before the plug"
        with after_plug(pair) as began:
            time.sleep(ears.STEADY_SECONDS)
            lost = ears.deaf(calls, LOST_SECONDS)
            silences = [(ear.silence(began), name) for name in calls for ear in calls[name]]
            print(f"\n{CALLS} calls, {len(lost)} lost: {ears.summary(silences)}")
            print(f"  at a load of {os.getloadavg()[0]:.1f}")
    assert not lost


def test_full_cpu_causes_no_restart_or_takeover(firm):
    def state():
        if not isinstance(firm, Pair):
            return processes.find(firm.pbx, "switch")
        firm.settle()
        switches = [processes.find(one, "switch") for one in (firm.pbx, firm.standby)]
        return firm.pbx.host.name, firm.term, switches

    with crowd(firm, 20) as calls:
        before, began = state(), time.monotonic()
        loop = "sh -c 'while :; do :; done'"
        hogs = [firm.host.start("hog", loop) for _ in range(8 * os.cpu_count())]
        try:
            time.sleep(BUSY_SECONDS)
            print(f"\n{BUSY_SECONDS} s at a load of {os.getloadavg()[0]:.1f}")
        finally:
            for hog in hogs:
                hog.kill()
        assert not ears.deaf(calls, 15)
        assert state() == before
        print(ears.summary([(ear.silence(began), name) for name in calls for ear in calls[name]]))


def test_a_long_srtp_call_is_heard_again_or_ended(pair):
    phones = Softphones(pair, ["baresip udp srtp", "linphone udp srtp"], SRTP_SECONDS + 300)
    time.sleep(SRTP_SECONDS)
    assert not ears.deaf(phones.ears, 15), "before the plug"
    outcomes = {}

    def is_decided():
        seconds = time.monotonic() - began
        for name in phones.pairs.keys() - outcomes.keys():
            if all(ear.hears() for ear in phones.ears[name]):
                longest = max(ear.silence(began) for ear in phones.ears[name])
                outcomes[name] = f"heard again after {longest:.1f} s"
            elif all(phone.is_idle() for phone in phones.pairs[name]):
                outcomes[name] = f"ended after {seconds:.0f} s"
        return len(outcomes) == len(phones.pairs)

    with after_plug(pair) as began:
        time.sleep(ears.STEADY_SECONDS)
        try:
            wait_for("each call is heard or ended", is_decided, LOST_SECONDS - ears.STEADY_SECONDS)
        finally:
            print(f"\nafter {SRTP_SECONDS} s of SRTP: {outcomes}")
            phones.close()
