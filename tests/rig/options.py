"""A pytest plugin with the options of all suites."""

import pytest


def pytest_addoption(parser):
    add = parser.getgroup("fipple").addoption
    add("--only", action="append", metavar="GROUP", help="run this group. Repeat it for more")
    add("--case", "--agent-case", action="append", help="run this case. Repeat it for more")
    add("--calls", type=int, help="how many calls the load has")
    add("--rate", type=int, help="the load, in calls per second")
    add("--waiting", type=int, default=500, help="how many calls wait")
    add("--trials", type=int, default=5, help="how often each kind of failure hits a stream")
    add("--kills", type=int, help="how many kills and freezes; any turns them on for histories")
    add("--phones", type=int, default=50_000, help="how many phones register")
    add("--record", action="store_true", help="write tests/fixtures/freeswitch/habits")
    add("--proxy", default="kamailio", choices=["kamailio", "opensips"], help="for test_proxy_list")
    add("--runs", type=int, default=3, help="how often a call's cost is measured")
    add("--records", type=int, help="for how many CDRs the sinks are away")
    add("--history", action="append", help="play only this history")
    add("--random", type=int, default=20, help="how many random histories to play")
    add("--seed", type=int, default=1, help="the seed of the random histories")
    add("--no-pairs", action="store_true", help="play only random histories")
    add("--shrink", action="store_true", help="shorten the histories that fail")
    add("--lanes", type=int, default=5, help="how many histories run at once")
    add("--cdrs", help="a file for the CDRs of the histories that pass")
    add("--queue-calls", type=int, default=30, help="the length of the queue's shift")
    add("--crashes", action="store_true", help="kill FreeSWITCH at the end of each history")
    add("--scatter", action="store_true", help="put each phone at a random switch")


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


@pytest.fixture(scope="session")
def options(pytestconfig):
    return pytestconfig.option
