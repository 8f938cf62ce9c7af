"""Waits for notices to appear and to clear."""

import time

from rig.waiting import wait_for

# The slowest checks run once a minute, and a finding has to last for half a minute.
NOTICE_SECONDS = 120


def find(pbx, kind):
    time.sleep(2)
    return next((one for one in pbx.json("notices") if one["key"].startswith(kind)), None)


def raised(pbx, kind):
    """Returns the notice, which `fipple status` must name too."""
    notice = wait_for(f"the notice {kind} appears", lambda: find(pbx, kind), NOTICE_SECONDS)
    assert notice["title"] in pbx.fipple("status")
    assert notice["severity"] != "critical" or not pbx.json("status")["healthy"]
    return notice


def cleared(pbx, kind):
    wait_for(f"the notice {kind} clears", lambda: not find(pbx, kind), NOTICE_SECONDS)
