"""The options of tests/phones/run. The tests of a file share a cluster, and run in their order."""

import shutil
from functools import partial
from pathlib import Path

import pytest

from launcher import missing
from records_audit import audit_records
from rig import registered_phones, running_cluster


def pytest_addoption(parser):
    add = parser.getgroup("phones").addoption
    add("--only", action="append", metavar="GROUP", help="run this group. Repeat it for more")
    add("--case", "--agent-case", action="append", help="run this case. Repeat it for more")
    add("--calls", type=int, default=1000, help="how many calls the load has")
    add("--rate", type=int, default=5, help="the load, in calls per second")
    add("--waiting", type=int, default=500, help="how many calls wait")
    add("--trials", type=int, default=5, help="how often each kind of failure hits a stream")
    add("--kills", type=int, default=200, help="how many kills and freezes")
    add("--phones", type=int, default=50_000, help="how many phones register")
    add("--record", action="store_true", help="write tests/fixtures/freeswitch/habits")
    add("--previous", type=Path, help="the previous release's binary, for the upgrade group")


def label(item, kind):
    """A test's group or case."""
    marker = item.get_closest_marker(kind)
    return marker.args[0] if marker else item.originalname.removeprefix("test_")


def pytest_collection_modifyitems(config, items):
    for kind, wanted in [("group", config.option.only), ("case", config.option.case)]:
        if not wanted:
            continue
        known = {label(item, kind) for item in items}
        if unknown := set(wanted) - known:
            raise pytest.UsageError(f"no {kind} {min(unknown)}: use {', '.join(sorted(known))}")
        config.hook.pytest_deselected(items=[it for it in items if label(it, kind) not in wanted])
        items[:] = [item for item in items if label(item, kind) in wanted]


def pytest_runtest_setup(item):
    if reason := missing():
        pytest.skip(reason)
    for marker in item.iter_markers("needs"):
        for tool in marker.args:
            if not shutil.which(tool):
                pytest.skip(f"{tool} is not installed")


def pytest_terminal_summary(terminalreporter):
    for report in terminalreporter.stats.get("passed", []):
        for _, figures in report.user_properties:
            if figures:
                terminalreporter.line(f"{report.nodeid}: {figures}")


@pytest.fixture
def measured(record_property):
    """Takes a test's figures, which are printed at the end of the run."""
    return partial(record_property, "measured")


@pytest.fixture(scope="session")
def options(pytestconfig):
    return pytestconfig.option


@pytest.fixture(scope="module")
def cluster(request):
    """Three nodes and the file's number of SWITCHES."""
    with running_cluster(request, getattr(request.module, "SWITCHES", 1)) as running:
        yield running
        audit_records(running)


@pytest.fixture(autouse=True)
def _name_the_logs(request):
    if "cluster" in request.fixturenames:
        print(f"the logs are in {request.getfixturevalue('cluster').folder}")


@pytest.fixture(scope="module")
def account(cluster):
    return cluster.account()


@pytest.fixture(scope="module")
def phones(cluster, account):
    with registered_phones(cluster, account) as registered:
        yield registered
