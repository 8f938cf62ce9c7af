"""Runs the installed FreeSWITCH with its files in a host's folder."""

import os
import shutil
from pathlib import Path

from waiting import wait_for

from .hosts import USER, run

BINARY = Path(os.environ["LAB_FREESWITCH"]).resolve()
FOLDERS = ["conf", "certs", "log", "db", "run", "scripts", "storage", "recordings", "cache", "temp"]


def prepare(host):
    """Creates the folders that are missing, and hands all of them to the unprivileged user."""
    for name in FOLDERS:
        (host.folder / name).mkdir(exist_ok=True)
    for name in ["wss.pem", "dtls-srtp.pem"]:
        shutil.copy(os.environ["SWITCH_KEY"], host.folder / "certs" / name)
    run("chown", "-R", f"{USER}:{USER}", host.folder)


def start(host):
    """Starts the switch with -nonat, as Debian's service does, and waits until it has started."""
    folders = " ".join(f"-{name} {host.folder / name}" for name in FOLDERS)
    log = host.folder / "log/freeswitch.log"
    log.unlink(missing_ok=True)
    host.start("switch", f"{BINARY} -nf -nc -nonat -np -nocal {folders}", root=False)
    wait_for(
        f"FreeSWITCH starts on {host.name}",
        lambda: log.exists() and b"FreeSWITCH Started" in log.read_bytes(),
        120,
    )
