"""Each test gets machines of its own."""

import pytest


@pytest.fixture
def cluster(machines):
    return machines
