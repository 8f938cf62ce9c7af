"""The switch's clock jumps, with libfaketime, while calls wait."""

import contextlib
import os
import time
from unittest.mock import patch

from phones.takeover import FALLBACK, parked, waiting
from rig.cluster import NODES
from rig.installed import fake_clock
from rig.waiting import wait_for

CALLS = 5


def clock_jumps(cluster, folder):
    """No jump costs a living node its calls, or keeps callers without a node from the fallback."""
    switch = cluster.switch
    with adjustable_clock(switch, folder / "clock") as jump, waiting(cluster, CALLS):
        for offset in [600, 0, 1200]:
            jump(offset)
            time.sleep(8)
            assert parked(switch) == CALLS, f"callers went to the fallback at {offset:+} s"
        began = time.monotonic()
        cluster.kill(*NODES)
        switch.ask("originate null/new 5050 XML default")
        time.sleep(3)
        assert parked(switch) == CALLS + 1, "the new call does not wait"
        jump(-600)
        wait_for("the new call is at the fallback", lambda: parked(switch) == CALLS, 12)
        new = time.monotonic() - began
        wait_for("all callers are at the fallback", lambda: not parked(switch), FALLBACK - new)
        others = time.monotonic() - began
    return f"a new call was at the fallback after {new:.0f} s, the others after {others:.0f} s"


@contextlib.contextmanager
def adjustable_clock(switch, file):
    """Restarts the switch. Yields a function that sets how many seconds its clock is ahead."""

    def jump(offset):
        file.write_text(f"{offset:+}")
        # libfaketime reads the file once a second.
        time.sleep(2.5)
        switch.ask("fsctl sync_clock")
        # The jump would time out a login to the Event Socket.
        time.sleep(0.5)
        assert abs(int(switch.ask("strepoch")) - time.time() - offset) < 3, "the clock did not jump"

    file.write_text("+0")
    try:
        with patch.dict(os.environ, fake_clock(file)):
            switch.crash()
        yield jump
    finally:
        switch.crash()
