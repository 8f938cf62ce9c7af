"""Each test file gets a lab of its own for each kind of PBX. Its tests share it, in their order."""

import shutil
import signal

import pytest

from lab.hosts import Lab
from lab.internet import Internet
from lab.pbx import Managed, Stock
from script_errors import script_errors

# Namespaces and their processes would outlive a run that is terminated.
for number in (signal.SIGINT, signal.SIGTERM):
    signal.signal(number, signal.default_int_handler)


@pytest.fixture(scope="module", params=[Managed, Stock], ids=["managed", "stock"])
def kind(request):
    """The kind of PBX. A file that is about one kind overrides this fixture."""
    return request.param


@pytest.fixture(scope="module")
def internet(request, kind):
    """An internet without any sites. After a failure, its files and logs are kept."""
    lab, failures = Lab(), request.session.testsfailed
    print(f"the lab with the {kind.__name__.lower()} switch is in {lab.folder}")
    try:
        yield Internet(lab)
    finally:
        lab.close()
    assert not script_errors(lab.folder), f"the logs are in {lab.folder}"
    if request.session.testsfailed == failures:
        shutil.rmtree(lab.folder)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """With -n, keeps the tests that share a lab in one process."""
    for item in items:
        kind = item.callspec.params.get("kind") if hasattr(item, "callspec") else None
        item.add_marker(pytest.mark.xdist_group(item.path.stem + (kind.__name__ if kind else "")))
