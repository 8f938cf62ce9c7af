"""The options, markers and fixtures of all suites. The tests of a file run in their order."""

import contextlib
import ctypes
import os
import signal
import subprocess
from functools import partial

import pytest

pytest.register_assert_rewrite("rig")
pytest_plugins = ["rig.fixtures", "rig.markers", "rig.options"]

CLONE_NEWNET = 0x40000000

# Without namespaces, switches would outlive a run that ends without unwinding.
signal.signal(signal.SIGTERM, signal.default_int_handler)


@pytest.fixture(scope="module", autouse=True)
def _own_network():
    """Threads and processes inherit it."""
    if "RIG_ISOLATED" in os.environ:
        assert ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def pytest_runtest_setup(item):
    """Audio has gaps if it has to wait for a compiler. The thread that plays it already runs."""
    if item.get_closest_marker("freeswitch") and os.nice(0) == 0:
        for thread in os.listdir("/proc/self/task"):
            with contextlib.suppress(PermissionError, ProcessLookupError):
                os.setpriority(os.PRIO_PROCESS, int(thread), -5)


def pytest_itemcollected(item):
    """With -n, keeps the tests that share a rig in one process."""
    if item.path.parent.name not in ("services", "storage"):
        kind = item.callspec.params.get("kind") if hasattr(item, "callspec") else None
        item.add_marker(pytest.mark.xdist_group(item.path.stem + getattr(kind, "__name__", "")))


@pytest.fixture
def measured(record_property):
    """Takes a test's figures, which are printed at the end of the run."""
    return partial(record_property, "measured")


def pytest_terminal_summary(terminalreporter):
    for report in terminalreporter.stats.get("passed", []):
        for _, figures in report.user_properties:
            if figures:
                terminalreporter.line(f"{report.nodeid}: {figures}")
