"""No step is lost or repeated while nodes are killed and frozen."""

import pytest

from phones.once import kills

pytestmark = [pytest.mark.freeswitch, pytest.mark.heavy]
group, needs = pytest.mark.group, pytest.mark.needs


@group("kills")
@needs("sipp")
def test_each_step_runs_once_during_kills_and_freezes(own_cluster, options, measured):
    own_cluster.account()
    measured(kills(own_cluster, own_cluster.folder, options.kills or 200))
