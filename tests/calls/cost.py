"""A benchmark: the switch's CPU time for a bridged call of one second.

Name this file to run it. To compare two binaries, run both at the same time.
"""

import os
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from office import RECORD_ALL
from waiting import wait_for

CALLS, OFFICES = 150, 5

# Nodes collect the CDRs and recordings within this time.
COLLECTED_S = 10


@pytest.mark.parametrize("is_recorded", [False, True], ids=["plain", "recorded"])
@pytest.mark.parametrize("who", ["101", "customer"])
def test_cost(provider, tenant, capsys, who, is_recorded):
    settings = {"call_recording": RECORD_ALL} if is_recorded else {}
    offices = [tenant(**settings) for _ in range(OFFICES)]

    def make_calls(office):
        for _ in range(CALLS // OFFICES):
            call = office.call(who, "102")
            wait_for("102 answers", call.is_up, pause_s=0.02)
            time.sleep(1)
            call.hang_up()

    before_s = provider.switch.cpu_seconds()
    with ThreadPoolExecutor(OFFICES) as pool:
        list(pool.map(make_calls, offices))
    time.sleep(COLLECTED_S)
    each_ms = 1000 * (provider.switch.cpu_seconds() - before_s) / CALLS
    with capsys.disabled():
        print(f" {each_ms:.1f} ms for each call, at a load of {os.getloadavg()[0]:.1f}")
