"""How many conversations and new calls a switch carries. The phones share its machine."""

import itertools
import os
import shlex
import signal
import statistics
import subprocess
import time
from collections import Counter
from contextlib import ExitStack

import pytest

from cost.benchmark_calls import used, warm_up
from cost.traffic import LOOP, PACKET_SECONDS
from rig.waiting import wait_for

# A call fails unless it is answered this soon, and audio if less than this share of it arrives.
ANSWERED_MS, HEARD_SHARE = 2000, 0.99

STEP_SECONDS, FOREVER = 8, 3600

# The fallback answers with 200 too.
FALLBACK_MS = 10_000

# The busy loops that starve a switch.
RIVALS = 4


def heard(switch, calls, seconds):
    """Runs the traffic. Returns the share of these calls' audio that arrives, and the CPU load."""
    switch.phones.packets.clear()
    [busy] = used([switch], seconds)
    packets = statistics.mean(switch.phones.packets[call.port] for call in calls)
    return packets * PACKET_SECONDS / seconds, busy["switch"]


def notices_of(pbx):
    LOOP.run(2)
    return pbx.node.cli("--json", "notices").stdout


def is_prompt(call):
    return call.status == 200 and call.final_ms < ANSWERED_MS


@pytest.mark.parametrize("name", ["fipple", "tuned"])
def test_conversations(start, name):
    [switch] = start(name)
    warm_up([switch])
    listeners = switch.phones.offer("phone", 20, 10, FOREVER, "heard")
    for count in itertools.count(50, 50):
        calls = switch.phones.offer("phone", 12.5, min(50, count - 10), FOREVER)
        LOOP.run(5)
        share, cores = heard(switch, listeners, 4)
        print(f"\n{name}: {count} conversations take {cores:.2f} cores, {share:.1%} heard", end="")
        if share < HEARD_SHARE or any(call.status != 200 for call in calls):
            break


@pytest.mark.parametrize("name", ["fipple", "tuned"])
def test_calls_per_second(start, name):
    [switch] = start(name)
    warm_up([switch])
    talkers = switch.phones.offer("phone", 20, 10, FOREVER, "heard")
    for rate in itertools.count(20, 5):
        calls = switch.phones.offer("phone", rate, rate * STEP_SECONDS)
        LOOP.run(STEP_SECONDS + ANSWERED_MS / 1000)
        if not all(map(is_prompt, calls)):
            break
    failed = Counter(call.status for call in calls if not is_prompt(call))
    print(f"\n{name}: the first call fails at {rate} calls/s. Late or refused: {dict(failed)}")
    LOOP.run(10)
    calls = switch.phones.offer("phone", 2 * rate, 2 * rate * 20)
    urgent = switch.phones.offer("911", 0.5, 10 * (name == "fipple"))
    share, _ = heard(switch, talkers, 20)
    LOOP.run(10)
    print(f"  at {2 * rate} calls/s, calls in progress hear {share:.1%}")
    for status, count in sorted(Counter(call.status for call in calls).items()):
        times = sorted(call.final_ms or 0 for call in calls if call.status == status)
        median, most = statistics.median(times), times[-1]
        print(f"  {count} get {status or 'nothing'} after {median:.0f} ms, {most:.0f} at most")
    if name == "fipple":
        assert all(call.status == 200 and not call.was_dropped for call in talkers)
        assert all(call.status == 200 for call in urgent)
        assert {call.status for call in calls} <= {200, 503}
        assert max(call.final_ms for call in calls) < FALLBACK_MS
        later = switch.phones.offer("phone", 10, 50)
        LOOP.run(STEP_SECONDS)
        assert all(map(is_prompt, later))
        wait_for("a notice", lambda: "switch_overloaded" in notices_of(switch), 120)


def start_rival(pbx, stack, shares_group):
    """A busy loop on the first core. Linux schedules by cgroup or session first, then by thread."""
    busy = "taskset 1 timeout 300 sh -c 'while :; do :; done'"
    if shares_group:
        script = pbx.folder / "rival.lua"
        script.write_text(f'stream:write(io.popen("{busy} >/dev/null & echo $!"):read())')
        stack.callback(os.kill, int(pbx.switch.ask(f"lua {script}", 60)), signal.SIGTERM)
    else:
        stack.callback(subprocess.Popen(shlex.split(busy), start_new_session=True).terminate)


@pytest.mark.parametrize("shares_group", [False, True])
def test_an_attach_to_a_starved_switch(start, shares_group):
    """FreeSWITCH yields the CPU after each byte of a command, and later commands wait for it."""
    [pbx] = start("fipple")
    warm_up([pbx])

    def report(what):
        calls = pbx.phones.offer("phone", 0.25, 5)
        LOOP.run(30)
        print(f"{what}: {[f'{call.status} after {call.final_ms or 0:.0f} ms' for call in calls]}")
        assert shares_group or all(call.status == 200 for call in calls)

    with ExitStack() as stack:
        for _ in range(RIVALS):
            start_rival(pbx, stack, shares_group)
        pin = ["taskset", "--all-tasks", "--pid", "1", str(pbx.processes["switch"])]
        subprocess.run(pin, check=True, capture_output=True)
        for size in (50, 500):
            began = time.monotonic()
            pbx.switch.ask("md5 " + "x" * size, 120)
            print(f"\n{size} bytes take {time.monotonic() - began:.2f} s")
        report("calls alone")
        os.kill(pbx.processes["node"], signal.SIGKILL)
        report("calls while a node attaches")
