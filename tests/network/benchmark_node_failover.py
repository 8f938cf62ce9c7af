"""How soon an IVR continues after its node has died."""

import pytest

from network import test_node_failover as site

TAKEOVER_SECONDS = 3
kind, router, office, machines = site.kind, site.router, site.office, site.machines


@pytest.mark.parametrize(("victim", "how"), site.FAULTS)
def test_an_ivr_continues_in_time(router, office, machines, victim, how):
    assert site.fail_over(router, office, machines, victim, how) <= TAKEOVER_SECONDS
