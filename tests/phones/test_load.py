"""Many calls or phones at once. docs/operator/sizing.md has the results."""

import os

import pytest

from clock import LIBRARY, clock_jumps
from cost import cost
from load import killing, load, restarting
from messages import messages
from once import kills, rolling_restart
from registered import registered
from rig import registered_phones, running_cluster
from takeover import shortage, takeover

group, needs = pytest.mark.group, pytest.mark.needs


@pytest.fixture
def cluster(request):
    """Each test gets its own, so that none measures what another has left behind."""
    with running_cluster(request, getattr(request, "param", 1)) as running:
        yield running


@needs("sipp")
@pytest.mark.parametrize(
    "disturb",
    [pytest.param(killing, marks=group("load")), pytest.param(restarting, marks=group("restart"))],
)
def test_each_leg_has_one_record(cluster, options, measured, disturb):
    measured(load(cluster, cluster.account(), cluster.folder, options.calls, options.rate, disturb))


@group("takeover")
def test_calls_wait_while_their_node_is_killed(cluster, options, measured):
    measured(takeover(cluster, options.waiting))


@group("shortage")
@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_calls_wait_on_a_switch_that_is_short_of_cpu(cluster, options, measured):
    measured(shortage(cluster, options.waiting))


@group("clock")
@pytest.mark.skipif(not LIBRARY, reason="libfaketime is not installed")
def test_calls_wait_while_the_clock_of_the_switch_jumps(cluster, measured):
    measured(clock_jumps(cluster, cluster.folder))


@group("messages")
@needs("baresip", "sipp")
def test_many_voicemails_at_once_and_a_long_one(cluster, measured):
    account = cluster.account()
    with registered_phones(cluster, account) as phones:
        measured(messages(cluster, account, cluster.folder, phones))


@group("kills")
@needs("sipp")
def test_each_step_runs_once_during_kills_and_freezes(cluster, options, measured):
    cluster.account()
    measured(kills(cluster, cluster.folder, options.kills))


@group("rolling")
@needs("sipp")
def test_each_step_runs_once_during_a_rolling_restart(cluster, options, measured):
    measured(rolling_restart(cluster, cluster.folder, options.rate))


@group("registered")
@needs("sipp")
def test_many_registered_phones(cluster, options, measured):
    measured(registered(cluster, cluster.folder, options.phones))


@group("cost")
@needs("sipp")
@pytest.mark.parametrize("cluster", [2], ids=["two-switches"], indirect=True)
def test_what_a_call_costs_the_switch(cluster, options, measured):
    cluster.account()
    measured(cost(cluster, cluster.folder, options.rate))
