"""Calls that still ring when their switch dies are ended, also behind NAT."""

import os
import signal
import time

import pytest

from network.lab import processes
from network.lab.firm import Firm
from network.lab.pair import Pair
from network.lab.pbx import Managed
from rig.peer import RINGS
from rig.waiting import wait_for


@pytest.fixture(scope="module", params=["one machine", "pair"])
def machines(request):
    return request.param


@pytest.fixture(scope="module")
def kind(machines):
    """It depends on `machines`, so that each value gets a lab of its own."""
    return Managed


def test_callers_and_callees_are_told(internet, machines):
    is_pair = machines == "pair"
    with Pair(internet) if is_pair else Firm(internet, Managed(internet.host("pbx", 10))) as firm:
        firm.equip()
        baresip, linphone = (firm.softphone(f"{it} udp nat", 60) for it in ("baresip", "linphone"))
        callee = firm.phone("101", firm.home.host("desk", 50))
        callee.script, ringing = [RINGS], []
        if is_pair:
            firm.settle()
        for caller in (baresip, linphone):
            caller.do("dial", callee.user)
            ringing.append(callee.gets_call(20))
        customer = firm.customer_calls(callee)
        ringing.append(callee.gets_call(20))
        # A ringing leg is copied after a second.
        time.sleep(3)
        mark = len(linphone.log)
        assert not baresip.is_idle() and not any(leg.has_ended for leg in ringing)

        if is_pair:
            firm.plug()
        else:
            os.kill(processes.find(firm.pbx, "switch"), signal.SIGKILL)

        wait_for("the phone stops ringing", lambda: all(leg.has_ended for leg in ringing), 15)
        wait_for("the carrier gets a 503", lambda: customer.status == 503, 5)
        wait_for("baresip gives up", baresip.is_idle, 5)
        wait_for("Linphone gives up", lambda: " error." in linphone.log[mark:], 5)
