"""What a call of eight steps costs the switch: with fipple, and in a plain dialplan.

Two switches work side by side, one with each kind of call, and then they change places. So whatever
else the machine does slows both kinds alike.
"""

import os
import time

from eight_steps import CALLFLOW, FLOW, PLAIN, Callers, callflow, numbers

TURNS = 4

# How long the calls of a turn come in, in seconds.
SECONDS = 10

# What the flow may cost, compared with the plain dialplan.
RATIO_MAX = 1.3


def cost(cluster, account, folder, rate):
    """Compares the CPU time of the switches."""
    cluster.settle()
    first, second = cluster.switches
    to_callflow = callflow(cluster, account)
    with numbers(first, to_callflow), numbers(second, to_callflow):
        idle = idle_shares(cluster.switches)
        flow = compare(cluster.switches, idle, FLOW, folder, rate)
        decided = compare(cluster.switches, idle, CALLFLOW, folder, rate)
    result = f"flow: {describe(*flow)}; callflow: {describe(*decided)}"
    result += f" ({rate} calls/s on each switch, load average {os.getloadavg()[0]:.1f})"
    assert flow[0] <= RATIO_MAX * flow[1], result
    return result


def describe(ours, plain):
    return f"{ours:.1f} ms against {plain:.1f} ms, {ours / plain:.2f} times"


def idle_shares(switches):
    """The share of a core that each switch uses without calls."""
    time.sleep(5)
    before = [switch.cpu_seconds() for switch in switches]
    time.sleep(5)
    return [(one.cpu_seconds() - used) / 5 for one, used in zip(switches, before, strict=True)]


def compare(switches, idle, number, folder, rate):
    """The milliseconds of CPU time for a call to this number, and for a plain one."""
    used = {number: 0, PLAIN: 0}
    for turn in range(TURNS):
        dialled = [number, PLAIN] if turn % 2 else [PLAIN, number]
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
