"""A pytest plugin with the fixtures that any suite can use."""

import pytest

from rig.cluster import NODES
from rig.installed import PREVIOUS
from rig.node import Machines
from rig.provider import Provider
from rig.records_audit import audit_records
from rig.running import running_cluster
from rig.script_errors import check_scripts
from rig.tenant import Tenant


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call():
    """A Lua error fails the test during which it happens."""
    try:
        return (yield)
    finally:
        check_scripts()


@pytest.fixture
def machines(tmp_path):
    """Starts nodes and other processes, which end with the test."""
    with Machines(tmp_path) as owner:
        yield owner


@pytest.fixture
def previous():
    """The previous release's binary."""
    return PREVIOUS


@pytest.fixture(scope="module")
def provider(request):
    """Nodes, switches and two trunks. A file can set NODES, SWITCHES, STREAMS and SETTINGS."""
    file = vars(request.module)
    options = {"names": file.get("NODES", NODES), "has_streams": file.get("STREAMS", False)}
    options["settings"] = file.get("SETTINGS", "")
    with running_cluster(request, file.get("SWITCHES", 1), **options) as cluster:
        yield Provider(cluster)
        audit_records(cluster)


@pytest.fixture
def tenant(provider):
    """Creates tenants. After the test, no channel and no slot may be left on a switch."""
    yield lambda **settings: Tenant(provider, **settings)
    provider.end_calls()
