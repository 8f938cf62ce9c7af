"""Many calls at once, while nodes are killed or restarted. Each leg must have one record."""

import json
import random
import re
import subprocess
import time
from collections import Counter
from pathlib import Path

from rig.cluster import NODES
from rig.ports import free_port
from rig.waiting import wait_for

# How long each call lasts, in seconds.
TALK = 4

# Seconds between two kills. The killed node is back after half of that.
INTERVAL = 16


def killing(cluster, is_over):
    """Kills random nodes, and starts them again."""
    kills = 0
    while not is_over():
        time.sleep(INTERVAL / 2)
        if not is_over():
            cluster.kill(random.choice(NODES))
            kills += 1
        time.sleep(INTERVAL / 2)
        cluster.settle()
    return f"{kills} kills"


def restarting(cluster, is_over):
    """Restarts one node after the other, as for an upgrade."""
    restarts = 0
    while not is_over():
        cluster.restart(NODES[restarts % len(NODES)])
        restarts += 1
        cluster.settle()
        time.sleep(2)
    return f"{restarts} restarts"


def sipp(cluster, scenario, login, *arguments):
    """The command that runs a scenario of sipp as a phone."""
    command = ["sipp", cluster.switch.sip, "-sf", Path(__file__).parent / scenario]
    command += ["-i", "127.0.0.1", "-nostdin", "-key", "realm", login["realm"]]
    return [*command, "-au", login["username"], "-ap", login["password"], *map(str, arguments)]


def load(cluster, account, folder, calls, rate, disturb):
    """Bridges many calls between two phones."""
    cluster.settle()
    caller, called = (cluster.phone(account, name) for name in ["201", "202"])
    port = free_port()
    began = time.time()
    answering = subprocess.Popen(
        ["sipp", "-sn", "uas", "-i", "127.0.0.1", "-p", str(port), "-nostdin"],
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )
    try:
        register = sipp(cluster, "register.xml", called, "-s", called["username"], "-m", 1)
        register += ["-p", str(free_port()), "-key", "contact", str(port)]
        subprocess.run(register, capture_output=True, timeout=30, check=True)
        report = folder / "calls.log"
        command = sipp(cluster, "call.xml", caller, "-s", called["username"], "-p", free_port())
        command += ["-m", str(calls), "-r", str(rate), "-d", str(TALK * 1000)]
        calling = subprocess.Popen(command, stdout=report.open("wb"), stderr=subprocess.STDOUT)
        done = disturb(cluster, lambda: calling.poll() is not None)
    finally:
        answering.terminate()
        answering.wait()
    text = report.read_text(errors="replace")
    succeeded = re.findall(r"Successful call\s*\|\s*\d+\s*\|\s*(\d+)", text)
    succeeded = int(succeeded[-1]) if succeeded else 0
    assert succeeded == calls, f"{calls - succeeded} of {calls} calls failed"

    def records():
        since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(began))
        lines = cluster.text("records", "--account", account, "--since", since).splitlines()
        all_records = map(json.loads, lines)
        return [one for one in all_records if one["caller_id_number"] == caller["username"]]

    wait_for("each leg has a record", lambda: len(records()) >= 2 * calls, 60)
    time.sleep(10)
    count = Counter(record["uuid"] for record in records())
    repeated = sum(number > 1 for number in count.values())
    assert not repeated, f"{repeated} legs have more than one record"
    assert len(count) == 2 * calls, f"{len(count)} records for {2 * calls} legs"
    return f"{done}, {len(count)} records"
