"""Runs the installed FreeSWITCH with its files in a host's folder."""

import shlex
import time

from rig.freeswitch import FOLDERS, binary, command, give_keys
from rig.waiting import wait_for

from .hosts import USER, run

BINARY = binary()


def prepare(host):
    """Creates the folders that are missing, and hands all of them to the unprivileged user."""
    for name in FOLDERS:
        (host.folder / name).mkdir(exist_ok=True)
    give_keys(host.folder)
    run("chown", "-R", f"{USER}:{USER}", host.folder)


def start(host):
    """Starts the switch, and waits until it has started."""
    log = host.folder / "log/freeswitch.log"
    if log.exists():
        log.rename(f"{log}.{time.time_ns()}")
    host.start("switch", shlex.join([*command(host.folder), "-np"]), root=False)
    wait_for(
        f"FreeSWITCH starts on {host.name}",
        lambda: log.exists() and b"FreeSWITCH Started" in log.read_bytes(),
        120,
    )
