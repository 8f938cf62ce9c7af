"""Breaks one thing in a working office, and compares its notices with test calls."""

import contextlib
import re
import time

from network.lab.calls import call
from rig.waiting import wait_for

MOBILE = "+13125550177"
RAISED_SECONDS, CLEARED_SECONDS = 120, 60

# Phones and trunks back off after failures.
RECOVERY_SECONDS = 240

# The test machine's own load raises the first two, and the office has no mail server.
OF_THE_LAB = "switch_busy|switch_overloaded|emergency_unalerted"


@contextlib.contextmanager
def dropping(host, hook, packets):
    chain = f"chain packets {{ type filter hook {hook} priority 0; {packets} drop; }}"
    host.sh(f"nft 'table inet fault {{ {chain}; }}'")
    try:
        yield
    finally:
        host.sh("nft delete table inet fault")


@contextlib.contextmanager
def changing(change, wrong, right):
    change(wrong)
    try:
        yield
    finally:
        change(right)


class Trial:
    def __init__(self, pbx, ada, ben, mobile):
        self.pbx, self.ada = pbx, ada
        self.calls = {
            "outbound": (ada, mobile, MOBILE),
            "internal": (ada, ben, ben.extension),
            "inbound": (mobile, ben, ben.did),
            "emergency": (ada, mobile, "911"),
        }
        wait_for("all calls work", lambda: not self.failing(), RECOVERY_SECONDS)
        # What the office has not set up yet.
        time.sleep(CLEARED_SECONDS)
        self.standing = {it["key"] for it in pbx.json("notices")}

    def works(self, name):
        try:
            call(*self.calls[name], seconds=5)
        except AssertionError:
            time.sleep(1)
            return False
        return True

    def failing(self):
        return [name for name in self.calls if not self.works(name)]

    def notices(self):
        new = (it for it in self.pbx.json("notices") if it["key"] not in self.standing)
        return [it for it in new if not re.match(OF_THE_LAB, it["key"])]

    def observe(self):
        """Calls until two minutes after the first failure. Returns the calls that have failed."""
        failed, end = {}, time.monotonic() + RAISED_SECONDS / 2
        for name in [*self.calls] * 20:
            began = time.monotonic()
            # A call that fails can take this long.
            if began > end - (25 if failed else 0):
                break
            if not self.works(name):
                end = end if failed else began + RAISED_SECONDS
                failed[name] = True
        # Retransmissions can carry a call through a restart, whose notice stays just as long.
        if not failed and self.notices():
            end += RAISED_SECONDS / 2
        time.sleep(max(0, end - time.monotonic()))
        return [*failed]

    def check(self, fault, cause):
        """`cause` must match the one notice. None means that the manual calls it undetectable."""
        with fault:
            failed, raised = self.observe(), self.notices()
        print("failed:", failed, *(f"{it['key']}: {it['title']}" for it in raised), sep="\n  ")
        first = [*failed, "outbound"][0]
        wait_for(f"an {first} call works again", lambda: self.works(first), RECOVERY_SECONDS)
        with contextlib.suppress(AssertionError):
            wait_for("the notices clear", lambda: not self.notices(), CLEARED_SECONDS, 2)
        left = self.notices()
        wait_for("all calls work again", lambda: not self.failing(), RECOVERY_SECONDS)
        if failed and cause:
            [text] = [f"{it['title']} {it['remedy']}" for it in raised]
            assert re.search(cause, text), text
        assert not left, left
