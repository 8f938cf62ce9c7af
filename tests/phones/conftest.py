"""The tests of a file share a cluster, and run in their order."""

import pytest

from phones.cluster import OfficeCluster, registered_phones
from rig.records_audit import audit_records
from rig.running import running_cluster


@pytest.fixture(scope="module")
def cluster(request):
    """Three nodes and the file's number of SWITCHES."""
    count = getattr(request.module, "SWITCHES", 1)
    with running_cluster(request, count, kind=OfficeCluster) as running:
        yield running
        audit_records(running)


@pytest.fixture(scope="module")
def account(cluster):
    return cluster.account()


@pytest.fixture(scope="module")
def phones(cluster, account):
    with registered_phones(cluster, account) as registered:
        yield registered


@pytest.fixture
def own_cluster(request):
    """For one test, which must not measure what another has left behind."""
    with running_cluster(request, getattr(request, "param", 1), kind=OfficeCluster) as running:
        yield running
