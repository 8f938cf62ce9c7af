"""Many calls or phones at once. docs/figures.md has the results."""

import pytest

from phones.cluster import registered_phones
from phones.cost import RATE, cost
from phones.messages import messages
from phones.once import rolling_restart
from phones.registered import registered
from phones.takeover import shortage, takeover

pytestmark = pytest.mark.freeswitch
group, needs = pytest.mark.group, pytest.mark.needs


@group("takeover")
def test_calls_wait_while_their_node_is_killed(own_cluster, options, measured):
    measured(takeover(own_cluster, options.waiting))


@group("shortage")
@pytest.mark.root
def test_calls_wait_on_a_switch_that_is_short_of_cpu(own_cluster, options, measured):
    measured(shortage(own_cluster, options.waiting))


@group("messages")
@needs("baresip", "sipp")
def test_many_voicemails_at_once_and_a_long_one(own_cluster, measured):
    account = own_cluster.account()
    with registered_phones(own_cluster, account) as phones:
        measured(messages(own_cluster, account, own_cluster.folder, phones))


@group("rolling")
@needs("sipp")
def test_each_step_runs_once_during_a_rolling_restart(own_cluster, options, measured):
    measured(rolling_restart(own_cluster, own_cluster.folder, options.rate or 5))


@group("registered")
@needs("sipp")
def test_many_registered_phones(own_cluster, options, measured):
    measured(registered(own_cluster, own_cluster.folder, options.phones))


@group("cost")
@needs("sipp")
@pytest.mark.parametrize("own_cluster", [2], ids=["two-switches"], indirect=True)
def test_what_a_call_costs_the_switch(own_cluster, options, measured):
    own_cluster.account()
    measured(cost(own_cluster, own_cluster.folder, options.rate or RATE))
