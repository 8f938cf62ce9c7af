"""Waits for what has to happen."""

import time

from rig.rest import Failed


def wait_for(what, condition, seconds=30, pause_s=None, despite=()):
    """Returns the condition's first true result. The exceptions in `despite` count as false."""
    end, problem = time.monotonic() + seconds, ""
    while True:
        began = time.monotonic()
        try:
            if result := condition():
                return result
        except despite as error:
            problem = f" ({error})"
        now = time.monotonic()
        if began >= end:
            raise AssertionError(f"{what}: not within {seconds} s{problem}")
        # A condition that starts processes must leave CPU time for what it waits for.
        pause = min(max(0.2, 3 * (now - began)), 1) if pause_s is None else pause_s
        time.sleep(max(0, min(pause, end - now)))


def eventually(what, condition, seconds=90):
    """The same for nodes that may be away: a failed command or request counts as false."""
    return wait_for(what, condition, seconds, 0.5, (OSError, Failed))
