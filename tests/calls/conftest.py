"""The tests of a file share a provider, and each test gets tenants of its own."""

import pytest

from provider import Provider
from rig import running_cluster
from tenant import Tenant


@pytest.fixture(scope="module")
def provider(request):
    """Three nodes and the file's number of SWITCHES. After a failure, the logs are kept."""
    with running_cluster(request, getattr(request.module, "SWITCHES", 1)) as cluster:
        yield Provider(cluster)


@pytest.fixture
def tenant(provider):
    """Creates tenants. After the test, no channel and no slot may be left on a switch."""
    print(f"the logs are in {provider.cluster.folder}")
    yield lambda **settings: Tenant(provider, **settings)
    provider.end_calls()
