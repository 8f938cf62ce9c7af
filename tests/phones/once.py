"""Calls of eight steps, while nodes are killed, frozen or restarted. Each step runs once."""

import os
import random
import signal
import time

from phones.eight_steps import (
    CALLFLOW,
    CALLFLOW_STEPS,
    DECIDING,
    FLOW,
    STEPS,
    Callers,
    add_callflows,
    numbers,
)
from phones.steps import Steps
from rig.cluster import NODES

# The longest time that a caller may wait for a step during a rolling restart, in seconds.
SILENCE_MAX = 5


def kills(cluster, folder, count):
    """Random kills and freezes, with two calls a second to the flow and two to each callflow."""

    def disturb():
        for _ in range(count):
            # Every second one hits the attached node, through which all steps go.
            name = random.choice([*NODES, cluster.attached() or NODES[0]])
            if random.random() < 0.5:
                cluster.kill(name)
                time.sleep(random.uniform(0, 2))
                cluster.start_node(name)
            else:
                cluster.nodes[name].process.send_signal(signal.SIGSTOP)
                time.sleep(random.uniform(0.2, 3))
                cluster.nodes[name].process.send_signal(signal.SIGCONT)
            time.sleep(random.uniform(0, 1))

    # The switch has no event for a pause, but it has one for playing silence.
    silence = ("playback", "silence_stream://500")
    add_callflows(cluster, [silence if step[0] == "sleep" else step for step in CALLFLOW_STEPS])
    return describe(during(disturb, cluster, folder, {FLOW: 2, CALLFLOW: 2, DECIDING: 2}))


def rolling_restart(cluster, folder, rate):
    """Restarts each node twice, one after the other, as for an upgrade."""

    def disturb():
        for name in 2 * NODES:
            cluster.restart(name)
            cluster.settle()
            time.sleep(2)

    silences = during(disturb, cluster, folder, {FLOW: rate})
    assert silences[-1] <= SILENCE_MAX, describe(silences)
    return describe(silences)


def during(disturb, cluster, folder, rates):
    """Calls numbers at these rates while nodes are disturbed. Returns the callers' silences."""
    cluster.settle()
    with numbers(cluster.switch), Steps(cluster.switch) as steps:
        callers = [Callers(cluster.switch, number, folder, rate) for number, rate in rates.items()]
        try:
            time.sleep(5)
            disturb()
            cluster.settle()
        finally:
            # sipp makes no more calls, and waits for the end of the others.
            for one in callers:
                one.sipp.send_signal(signal.SIGUSR1)
            for one in callers:
                one.finish()
        time.sleep(1)
    return steps.check(len(STEPS))


def describe(silences):
    median, longest = silences[len(silences) // 2], silences[-1]
    return (
        f"{len(silences)} calls; a call's longest silence was {median:.2f} s at the median and "
        f"{longest:.1f} s at most (load average {os.getloadavg()[0]:.1f})"
    )
