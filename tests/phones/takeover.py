"""Many calls wait on a switch, while its node is killed or its CPU time is taken away."""

import contextlib
import os
import re
import subprocess
import sys
import time
from pathlib import Path

from rig.cluster import NODES
from rig.waiting import wait_for

# New calls a second while the switch fills up.
RATE = 100

# The time in which the callers of a dead node reach the fallback, in seconds.
FALLBACK = 45

# The time in which all calls get a living owner, in seconds.
TAKEOVER = 5

# For how long the switch is short of time, in seconds.
SHORTAGE = 60

# Takes 71 % of its core, before any other program. The switch then measures a third for itself.
HOG = f"""
import os, time
os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
for _ in range({SHORTAGE} * 5):
    end = time.monotonic() + 0.142
    while time.monotonic() < end:
        pass
    time.sleep(0.058)
"""


def takeover(cluster, calls):
    """The attached node is killed. Others take over all calls, and none goes to the fallback."""
    with waiting(cluster, calls):
        busy = cores_in_use(cluster.switch, lambda: time.sleep(3))
        began = time.monotonic()
        cluster.kill(cluster.attached())
        wait_for("another node attaches", lambda: total(cluster, "switch_attached"), FALLBACK)
        attached = time.monotonic() - began
        wait_for("all calls have owners", lambda: total(cluster, "calls_owned") == calls, FALLBACK)
        owned = time.monotonic() - began
        result = f"attached after {attached:.1f} s, all calls owned after {owned:.1f} s"
        result += f" (the calls keep {busy:.2f} cores busy)"
        assert owned <= TAKEOVER, result
        time.sleep(FALLBACK)
        assert parked(cluster.switch) == calls, "some calls went to the fallback"
    return result


def shortage(cluster, calls):
    """The switch has a third of a core. It keeps its calls, until all nodes are killed."""
    switch = cluster.switch
    with waiting(cluster, calls):
        needed = cores_in_use(switch, lambda: time.sleep(3))
        attachments = total(cluster, "switch_attachments_total")
        core = min(os.sched_getaffinity(0))
        hog = ["taskset", "-c", str(core), sys.executable, "-c", HOG]
        with on_core(switch, core):
            left = cores_in_use(switch, lambda: subprocess.run(hog, check=True))
        notices = [notice["key"] for notice in cluster.run("notices")]
        time.sleep(10)
        assert parked(switch) == calls, f"{calls - parked(switch)} callers went to the fallback"
        assert total(cluster, "switch_attachments_total") == attachments, "a node attached again"
        slow = total(cluster, "switch_slow_replies_total")
        result = f"the switch needed {needed:.2f} cores and had {left:.2f}; slow replies: {slow}"
        assert any(key.startswith("switch_busy/") for key in notices), f"no warning, but {result}"
        began = time.monotonic()
        cluster.kill(*NODES)
        wait_for("all callers are at the fallback", lambda: not parked(switch), FALLBACK)
        moved = time.monotonic() - began
    return f"{result}; without nodes, all callers were at the fallback after {moved:.0f} s"


@contextlib.contextmanager
def waiting(cluster, calls):
    """So many calls wait for commands, each with an owner."""
    switch = cluster.switch
    variables = "fipple_epoch=0,fipple_done=0,fipple_flow=park"
    script = (
        f"for _ = 1, {calls} do freeswitch.API():execute([[bgapi]], "
        f"[[originate {{{variables}}}null/waiting &park()]]) freeswitch.msleep({1000 // RATE}) end"
    )
    cluster.settle()
    limits = {name: switch.ask(f"fsctl {name}").split()[-1] for name in ["sps", "max_sessions"]}
    try:
        for name in limits:
            switch.ask(f"fsctl {name} {2 * calls}")
        # The limit counts from the next second on.
        time.sleep(2)
        switch.ask(f"luarun ~{script}")
        wait_for("the calls have owners", lambda: total(cluster, "calls_owned") == calls, 90)
        time.sleep(3)
        yield
    finally:
        for name, limit in limits.items():
            switch.ask(f"fsctl {name} {limit}")
        switch.ask("hupall", seconds=60)
        wait_for("all calls end", lambda: not parked(switch))


@contextlib.contextmanager
def on_core(switch, core):
    """Lets all threads of the switch run on one core only."""

    def allow(cores):
        for thread in Path(f"/proc/{switch.process}/task").iterdir():
            with contextlib.suppress(ProcessLookupError):
                os.sched_setaffinity(int(thread.name), cores)

    before = os.sched_getaffinity(switch.process)
    allow({core})
    try:
        yield
    finally:
        allow(before)


def cores_in_use(switch, meanwhile):
    """How many cores the switch keeps busy while a function runs."""
    began, before = time.monotonic(), switch.cpu_seconds()
    meanwhile()
    return (switch.cpu_seconds() - before) / (time.monotonic() - began)


def total(cluster, metric):
    """The sum of a metric on all living nodes."""
    texts = "".join(cluster.ask(node, "GET", "/metrics").decode() for node in cluster.nodes)
    return sum(map(int, re.findall(rf"^fipple_{metric}\b\S* (\d+)", texts, re.MULTILINE)))


def parked(switch):
    """How many calls wait for commands. A beep of the comfort tone replaces park in the list."""
    rows = switch.ask("show channels", seconds=30).splitlines()
    return sum(",park," in row or ",lua,fipple_beep.lua " in row for row in rows)
