"""How long a stream is silent when its node dies, and the delay that it adds."""

import pytest

from phones import agent_trials, test_agents

pytestmark = test_agents.pytestmark
cluster, scene, _reset = test_agents.cluster, test_agents.scene, test_agents._reset


@pytest.mark.parametrize(
    "strike",
    [pytest.param(one, marks=pytest.mark.case(one.__name__)) for one in agent_trials.STRIKES],
)
def test_a_stream_survives_its_node(scene, options, measured, strike):
    measured(agent_trials.trials(scene, options.trials, strike))


def test_delay(scene, measured):
    measured(agent_trials.delay(scene))
