"""Finds crashed switch scripts. A fallback in the dialplan can hide one from a test."""

import contextlib
import os
import re
from collections import Counter
from pathlib import Path

# The error message of a script that a test has broken.
DELIBERATE = "broken by the test"
# It names a line or has a traceback. Nodes ask for scripts that a switch may not have.
ERROR = re.compile(
    r"\[ERR\] (?:mod_lua|switch_cpp)\.cpp:\d+ "
    r"(.*\w\.lua:\d+: .*|(?!cannot open).*(?=\n.*stack traceback:))"
)
# For each folder, the errors that are already reported.
WATCHED = {}


def script_errors(folder):
    """Counts the Lua errors in the logs of all switches below this folder."""
    errors = []
    for parent, _, names in os.walk(folder):
        for name in (name for name in names if name.startswith("freeswitch.log")):
            with contextlib.suppress(FileNotFoundError):
                errors += ERROR.findall(Path(parent, name).read_text(errors="replace"))
    return Counter(error for error in errors if DELIBERATE not in error)


def check_scripts():
    """Fails if a watched folder has new errors."""
    for folder, known in WATCHED.items():
        WATCHED[folder] = script_errors(folder)
        if new := WATCHED[folder] - known:
            raise AssertionError(f"Lua errors in {folder}:\n" + "\n".join(new))


@contextlib.contextmanager
def watching_scripts(folder):
    WATCHED[folder] = script_errors(folder)
    try:
        yield
        check_scripts()
    finally:
        del WATCHED[folder]
