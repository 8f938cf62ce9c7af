"""The tests of a file share a provider, and each test gets tenants of its own."""

import os
import shutil
import tempfile
from pathlib import Path

import pytest

from cluster import Cluster
from launcher import missing, switches
from provider import Provider
from script_errors import script_errors
from tenant import Tenant


@pytest.fixture(scope="module")
def provider(request):
    """Three nodes and the file's number of SWITCHES. After a failure, the logs are kept."""
    count, failures = getattr(request.module, "SWITCHES", 1), request.session.testsfailed
    if reason := missing(needs_second=count > 1):
        pytest.skip(reason)
    fipple = Path(os.environ["CALLS_FIPPLE"])
    folder = Path(tempfile.mkdtemp(prefix="fipple-calls-"))
    with switches(fipple, folder, count) as started:
        cluster = Cluster(fipple, folder, started[0], started[1:count])
        try:
            cluster.start()
            yield Provider(cluster)
        finally:
            cluster.stop()
    assert not script_errors(folder), f"the logs are in {folder}"
    if request.session.testsfailed == failures:
        shutil.rmtree(folder)


@pytest.fixture
def tenant(provider):
    """Creates tenants. After the test, no channel and no slot may be left on a switch."""
    print(f"the logs are in {provider.cluster.folder}")
    yield lambda **settings: Tenant(provider, **settings)
    provider.end_calls()
