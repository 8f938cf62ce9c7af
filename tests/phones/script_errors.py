"""Finds crashed switch scripts. A fallback in the dialplan can hide one from a test."""

import re

# The error message of a script that a test has broken.
DELIBERATE = "broken by the test"


def script_errors(folder):
    """The Lua errors in the logs of all switches below this folder."""
    logs = "".join(log.read_text(errors="replace") for log in folder.rglob("freeswitch.log*"))
    errors = re.findall(r"\[ERR\] (?:mod_lua|switch_cpp)\.cpp:\d+ .*?(\w+\.lua:\d+: .*)", logs)
    return {error for error in errors if DELIBERATE not in error}
