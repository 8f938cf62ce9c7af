"""A pytest plugin that skips a test if something is missing that its markers name."""

import os
from importlib.util import find_spec

import pytest

from rig.installed import PREVIOUS, SIMULATOR, find
from rig.launcher import missing

mark = pytest.mark
LAB_TOOLS = "ip nft conntrack dnsmasq baresip linphonec keepalived sox openssl curl busybox"
# A test that uses one of these fixtures gets its markers.
IMPLIED = {
    "provider": [mark.freeswitch],
    "internet": [mark.freeswitch, mark.root, mark.needs(*LAB_TOOLS.split())],
    "previous": [mark.previous],
}


@pytest.hookimpl(trylast=True)
def pytest_itemcollected(item):
    for fixture in item.fixturenames:
        for marker in IMPLIED.get(fixture, []):
            item.add_marker(marker)
    if reason := next(lacks(item), None):
        item.add_marker(mark.skip(reason=reason))


def lacks(item):
    has = item.get_closest_marker
    if has("freeswitch") and (reason := missing()):
        yield reason
    if has("root") and os.geteuid() != 0:
        yield "needs root"
    if has("previous") and not PREVIOUS:
        yield "FIPPLE_PREVIOUS is not set"
    if has("simulator") and not SIMULATOR.exists():
        yield "fipple-sim is not built"
    for kind, exists in [("needs", find), ("imports", find_spec)]:
        for marker in item.iter_markers(kind):
            yield from (f"{name} is not installed" for name in marker.args if not exists(name))
