"""Where the binaries and tools are."""

import functools
import os
import shutil
import subprocess
from pathlib import Path

REPOSITORY = Path(__file__).parents[2]
FIPPLE = Path(os.environ.get("FIPPLE", "target/debug/fipple")).absolute()
SIMULATOR = Path(os.environ.get("FIPPLE_SIM") or FIPPLE.with_name("fipple-sim")).absolute()
PREVIOUS = os.environ.get("FIPPLE_PREVIOUS") and Path(os.environ["FIPPLE_PREVIOUS"]).absolute()

FAKETIME = "/usr/lib/*/faketime/libfaketimeMT.so.1"
POSTGRES = "/usr/lib/postgresql/*/bin/initdb"
BROWSER = ("node", "chromium", f"{REPOSITORY}/tests/console/node_modules/installed.json")


def find(tool):
    """The path of a command, or the last match of a pattern below /; None if there is none."""
    if tool.startswith("/"):
        return max(Path("/").glob(tool[1:]), default=None)
    return shutil.which(tool)


def environment():
    """The environment for fipple, which rejects FIPPLE_ variables that are not settings."""
    return {name: value for name, value in os.environ.items() if not name.startswith("FIPPLE_")}


def fake_clock(file):
    """The variables that shift a process's clock by the seconds in a file, such as `+60`."""
    return {
        "LD_PRELOAD": os.fspath(find(FAKETIME)),
        "FAKETIME_TIMESTAMP_FILE": str(file),
        "FAKETIME_CACHE_DURATION": "1",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
    }


@functools.cache
def is_d0ed2280(binary):
    """Whether it is the release without erasure, audio files, repair and full backups."""
    command = [binary, "erase", "--help"]
    return subprocess.run(command, capture_output=True, env=environment()).returncode != 0


@functools.cache
def can_wait(binary):
    """Whether its node says when a change is in force."""
    command = [binary, "account", "wait", "--help"]
    return subprocess.run(command, capture_output=True, env=environment()).returncode == 0
