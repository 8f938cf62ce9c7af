"""A script that starts a shell must not cost a new call its RTP port: see assumptions.md."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from phones.eight_steps import PLAIN_CALLFLOW, Callers, numbers

pytestmark = [pytest.mark.freeswitch, pytest.mark.needs("sipp"), pytest.mark.heavy]

LISTINGS = "lua ~for _ = 1, 50 do freeswitch.API():execute('lua', 'fipple_records.lua list 1') end"


def test_calls_are_answered_while_scripts_list_folders(own_cluster, measured):
    switch = own_cluster.switch

    def list_folders(_):
        count = 0
        while callers.sipp.poll() is None:
            assert switch.ask(f"{LISTINGS} stream:write('+OK')", 60) == "+OK"
            count += 50
        return count

    with numbers(switch), ThreadPoolExecutor() as threads:
        callers = Callers(switch, PLAIN_CALLFLOW, own_cluster.folder, rate=20, calls=600)
        measured(f"{sum(threads.map(list_folders, range(4)))} listings")
        callers.finish()
