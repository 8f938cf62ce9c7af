"""Each benchmark starts the switches that it compares."""

import shutil
import signal
import tempfile
from contextlib import ExitStack
from pathlib import Path

import pytest
from contenders import KINDS
from traffic import LOOP

from launcher import missing
from script_errors import script_errors

# The switches would outlive a run that is terminated.
signal.signal(signal.SIGTERM, signal.default_int_handler)


def pytest_addoption(parser):
    parser.addoption("--runs", type=int, default=3, help="how often a call's cost is measured")
    parser.addoption("--calls", type=int, default=150, help="how many calls a run has")


@pytest.fixture
def start(request):
    """Starts switches of these kinds, with registered phones. After a failure, logs are kept."""
    if reason := missing():
        pytest.skip(reason)
    folder, failures = Path(tempfile.mkdtemp(prefix="fipple-cost-")), request.session.testsfailed

    def start_one(number, name):
        one = KINDS[name](name, folder / str(number), f"127.0.0.{number}")
        stack.callback(one.stop)
        one.start()
        LOOP.after(0, one.phones.register)
        return one

    with ExitStack() as stack:
        stack.callback(LOOP.clear)
        yield lambda *names: [start_one(*each) for each in enumerate(names, 11)]
    assert not script_errors(folder), f"the logs are in {folder}"
    if request.session.testsfailed == failures:
        shutil.rmtree(folder)
