"""What a call of eight steps costs the switch: with fipple, and in a plain dialplan.

Two switches work side by side, one with each kind of call, and then they change places. So whatever
else the machine does slows both kinds alike.
"""

import contextlib
import os
import time

from phones.eight_steps import (
    CALLFLOW,
    DECIDING,
    FLOW,
    MENUS,
    PLAIN,
    Callers,
    add_callflows,
    numbers,
)

TURNS = 4

# How long the calls of a turn come in, in seconds.
SECONDS = 10

# How long the idle switches are measured, in seconds: several rounds of their periodic work.
IDLE_SECONDS = 30

KINDS = {"flow": FLOW, "callflow": CALLFLOW, "callflow with decisions": DECIDING, "menus": MENUS}

# What a call may cost, compared with the plain dialplan.
RATIO_MAX = 1.3

# Calls per second on each switch. The limit was set at this load.
RATE = 15


def cost(cluster, folder, rate):
    """Compares the CPU time of the switches."""
    cluster.settle()
    first, second = cluster.switches
    add_callflows(cluster)
    with numbers(first), numbers(second), without_probes(cluster):
        idle = idle_shares(cluster.switches)
        costs = {
            kind: compare(cluster.switches, idle, number, folder, rate)
            for kind, number in KINDS.items()
        }
    result = "; ".join(f"{kind}: {describe(*both)}" for kind, both in costs.items())
    result += f" ({rate} calls/s on each switch, load average {os.getloadavg()[0]:.1f})"
    assert all(ours <= RATIO_MAX * plain for ours, plain in costs.values()), result
    return result


@contextlib.contextmanager
def without_probes(cluster):
    """A test call between the switches would count for whatever is being measured at the time."""
    cluster.run("probes", "remove", "probe-switches")
    try:
        yield
    finally:
        cluster.run("probes", "add", "*")


def describe(ours, plain):
    return f"{ours:.1f} ms against {plain:.1f} ms, {ours / plain:.2f} times"


def idle_shares(switches):
    """The share of a core that each switch uses without calls."""
    # A test call may still be running.
    time.sleep(10)
    before = [switch.cpu_seconds() for switch in switches]
    time.sleep(IDLE_SECONDS)
    pairs = zip(switches, before, strict=True)
    return [(one.cpu_seconds() - used) / IDLE_SECONDS for one, used in pairs]


def compare(switches, idle, number, folder, rate):
    """The milliseconds of CPU time for a call to this number, and for a plain one like it."""
    plain = PLAIN[number]
    used = {number: 0, plain: 0}
    for turn in range(TURNS):
        dialled = [number, plain] if turn % 2 else [plain, number]
        began, before = time.monotonic(), [switch.cpu_seconds() for switch in switches]
        pairs = list(zip(switches, dialled, strict=True))
        for callers in [Callers(*pair, folder, rate, rate * SECONDS) for pair in pairs]:
            callers.finish()
        # The switches write their last events.
        time.sleep(0.5)
        for index, (switch, kind) in enumerate(pairs):
            anyway = idle[index] * (time.monotonic() - began)
            used[kind] += switch.cpu_seconds() - before[index] - anyway
    return [1000 * seconds / (TURNS * SECONDS * rate) for seconds in used.values()]
