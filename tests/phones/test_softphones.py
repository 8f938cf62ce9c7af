"""Softphones use each feature: undisturbed, and then while the call's nodes are killed."""

import pytest

from phones.calls import CALLS, features
from phones.cluster import VICTIMS

pytestmark = [pytest.mark.freeswitch, pytest.mark.needs("baresip")]


@pytest.mark.parametrize("victim", VICTIMS)
@pytest.mark.parametrize("feature", features(CALLS))
def test_feature(cluster, phones, feature, victim):
    feature(cluster, phones, victim)
