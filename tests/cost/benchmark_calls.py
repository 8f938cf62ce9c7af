"""What a short call costs, on switches that take turns."""

import os
import statistics
import time

import pytest

from cost.contenders import KINDS, Previous, cpu_seconds
from cost.traffic import LOOP

# Calls a second on each switch. More would make four of them wait for two cores.
RATE = 2.5

# Nodes collect the CDRs within this time.
COLLECTED_SECONDS = 6


def used(switches, seconds):
    """Runs the traffic. Returns the share of a core that each switch's processes took."""

    def read():
        return [{name: cpu_seconds(it) for name, it in one.processes.items()} for one in switches]

    before, began = read(), time.monotonic()
    LOOP.run(seconds)
    took = time.monotonic() - began
    return [
        {name: (new[name] - old[name]) / took for name in old}
        for old, new in zip(before, read(), strict=True)
    ]


def warm_up(switches):
    LOOP.run(2)
    for one in switches:
        one.phones.offer("phone", RATE, 5)
        one.phones.offer("trunk", RATE, 5, delay=2)
    LOOP.run(4 + COLLECTED_SECONDS)


def measure(switches, kind, count, idle):
    """For each switch: its processes' CPU time for a call, and the time until it rings, in ms."""
    # A rate that is not quite round keeps calls from locking onto the switch's 20 ms timers.
    rate, results = RATE * 1.013, []
    offered = [
        one.phones.offer(kind, rate, count, delay=turn / len(switches) / rate)
        for turn, one in enumerate(switches)
    ]
    seconds = count / rate + COLLECTED_SECONDS
    for calls, busy, anyway in zip(offered, used(switches, seconds), idle, strict=True):
        assert all(call.is_complete for call in calls), {call.status for call in calls}
        costs = {name: 1000 * (busy[name] - anyway[name]) * seconds / count for name in busy}
        results.append(costs | {"rings": statistics.median(call.rings_ms for call in calls)})
    return results


def listed(result):
    return ", ".join(f"{name} {ms:.1f}" for name, ms in result.items())


def compare(switches, options):
    """Prints each switch's figures, and their ratio to the second one's."""
    count, base = options.calls or 150, switches[1].name
    warm_up(switches)
    idle = used(switches, 10)
    for kind in ("phone", "trunk") * options.runs:
        results = measure(switches, kind, count, idle)
        print(f"\n{count} calls to a {kind}, in ms, at a load of {os.getloadavg()[0]:.1f}")
        for one, result in zip(switches, results, strict=True):
            cpu, rings = (result[it] / results[1][it] for it in ("switch", "rings"))
            print(f"  {one.name:8} {listed(result)}; to {base}: CPU {cpu:.2f}, ringing {rings:.2f}")


def test_beside_stock(start, options):
    compare(start(*KINDS), options)


@pytest.mark.previous
def test_beside_previous(start, options):
    """The switch's CPU time is comparable across builds. The rest needs two release builds."""
    compare(start("fipple", "previous", previous=Previous), options)
