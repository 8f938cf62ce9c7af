"""Many calls while nodes are killed or restarted."""

import pytest

from phones.load import killing, load, restarting

pytestmark = [pytest.mark.freeswitch, pytest.mark.heavy]

group, needs = pytest.mark.group, pytest.mark.needs


@needs("sipp")
@pytest.mark.parametrize(
    "disturb",
    [pytest.param(killing, marks=group("load")), pytest.param(restarting, marks=group("restart"))],
)
def test_each_leg_has_one_record(own_cluster, options, measured, disturb):
    measured(
        load(
            own_cluster,
            own_cluster.account(),
            own_cluster.folder,
            options.calls or 1000,
            options.rate or 5,
            disturb,
        )
    )
