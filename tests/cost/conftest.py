"""Each benchmark starts the switches that it compares."""

import ctypes
import os
from contextlib import ExitStack

import pytest

from cost.contenders import KINDS
from cost.traffic import LOOP
from rig.running import work_folder
from rig.script_errors import watching_scripts

PR_CAPBSET_DROP, CAP_SYS_NICE = 24, 23


def pytest_itemcollected(item):
    item.add_marker(pytest.mark.freeswitch)
    item.add_marker(pytest.mark.root)


@pytest.fixture
def start(request):
    """Starts switches with registered phones. After a failure, logs are kept.

    Each argument names one of KINDS, or of the keywords.
    """
    os.setpriority(os.PRIO_PROCESS, 0, -15)
    # With real-time priority, a switch would starve the phones.
    assert ctypes.CDLL(None).prctl(PR_CAPBSET_DROP, CAP_SYS_NICE, 0, 0, 0) == 0

    def start_one(number, name, kinds):
        one = kinds[name](name, folder / str(number), f"127.0.0.{number}")
        stack.callback(one.stop)
        one.start()
        LOOP.after(0, one.phones.register)
        return one

    with work_folder(request) as folder, watching_scripts(folder), ExitStack() as stack:
        stack.callback(LOOP.clear)
        yield lambda *names, **more: [start_one(*it, KINDS | more) for it in enumerate(names, 11)]
