"""The tests of a file share a provider, and each test gets tenants of its own."""

import pytest

from provider import Provider
from records_audit import audit_records
from rig import running_cluster
from tenant import Tenant


def pytest_addoption(parser):
    parser.addoption("--history", action="append", help="play only this history")
    parser.addoption("--random", type=int, default=20, help="how many random histories to play")
    parser.addoption("--seed", type=int, default=1, help="the seed of the random histories")
    parser.addoption("--no-pairs", action="store_true", help="play only random histories")
    parser.addoption("--shrink", action="store_true", help="shorten the histories that fail")
    parser.addoption("--lanes", type=int, default=5, help="how many histories run at once")
    parser.addoption("--cdrs", help="a file for the CDRs of the histories that pass")
    parser.addoption("--queue-calls", type=int, default=30, help="the length of the queue's shift")
    parser.addoption("--scatter", action="store_true", help="put each phone at a random switch")
    parser.addoption("--kills", action="store_true", help="kill nodes during the histories")


@pytest.fixture(scope="module")
def provider(request):
    """Three nodes and the file's number of SWITCHES. After a failure, the logs are kept."""
    count, has_streams = getattr(request.module, "SWITCHES", 1), hasattr(request.module, "STREAMS")
    with running_cluster(request, count, has_streams=has_streams) as cluster:
        yield Provider(cluster)
        audit_records(cluster)


@pytest.fixture
def tenant(provider):
    """Creates tenants. After the test, no channel and no slot may be left on a switch."""
    print(f"the logs are in {provider.cluster.folder}")
    yield lambda **settings: Tenant(provider, **settings)
    provider.end_calls()
