"""The tie lines between switches."""

import re

from rig.waiting import wait_for

from .calls import call


def wait_for_line(one, other, state="up"):
    """Waits until both switches see their line in this state."""

    def sees(near, far):
        return re.search(f"(?m)^{far.name} {state}$", near.api("lua fipple_ties.lua check"))

    what = f"the line between {one.name} and {other.name} is {state}"
    wait_for(what, lambda: sees(one, other) and sees(other, one), 60)


def both_ways(one, other):
    """A short call in each direction."""
    call(one, other, seconds=5)
    call(other, one, seconds=5)
