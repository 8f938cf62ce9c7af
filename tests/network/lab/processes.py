"""Finds and signals the processes of a PBX without asking fipple, which may be down."""

import contextlib
import os
import signal
from pathlib import Path

from rig.waiting import wait_for

from .hosts import run


def pids(pbx):
    return [int(pid) for pid in run("ip", "netns", "pids", pbx.host.namespace).stdout.split()]


def role(pid):
    with contextlib.suppress(OSError):
        name = Path(f"/proc/{pid}/exe").readlink().name
        words = Path(f"/proc/{pid}/cmdline").read_text().split("\0")
        if name == "freeswitch":
            return "switch"
        if name == "fipple" and "node" in words:
            return "node"
        if name == "fipple" and "switch" in words and "run" in words:
            return "keeper"
    return None


def find(pbx, name):
    """The ID of its `switch`, `node` or `keeper`."""
    found = wait_for(f"the {name} runs", lambda: [pid for pid in pids(pbx) if role(pid) == name])
    return found[0]


def signal_all(pbx, how):
    for pid in pids(pbx):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, how)


def cpu_seconds(pid):
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


@contextlib.contextmanager
def without_node(pbx):
    """The node stays down during the block, because it cannot read its key when it restarts."""
    pid = find(pbx, "node")
    (pbx.data / "node.key").chmod(0)
    os.kill(pid, signal.SIGKILL)
    try:
        yield
    finally:
        (pbx.data / "node.key").chmod(0o600)
