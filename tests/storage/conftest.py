"""Each test gets machines of its own. Their logs stay in pytest's temporary folder."""

import os

import pytest

from cluster import Cluster


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path) as machines:
        yield machines


@pytest.fixture
def previous():
    """The previous release's binary."""
    return os.environ.get("FIPPLE_PREVIOUS") or pytest.skip("FIPPLE_PREVIOUS is not set")
