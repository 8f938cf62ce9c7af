"""Calls outlast jumps of the switch's clock."""

import pytest

from phones.clock import clock_jumps
from rig.installed import FAKETIME

pytestmark = pytest.mark.freeswitch
group, needs = pytest.mark.group, pytest.mark.needs


@group("clock")
@needs(FAKETIME)
def test_calls_wait_while_the_clock_of_the_switch_jumps(own_cluster, measured):
    measured(clock_jumps(own_cluster, own_cluster.folder))
