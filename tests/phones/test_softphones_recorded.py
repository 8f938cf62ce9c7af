"""Softphones record calls and voicemail: undisturbed, and while nodes are killed."""

import pytest

from phones.calls import RECORDED, features
from phones.cluster import VICTIMS

pytestmark = [pytest.mark.freeswitch, pytest.mark.needs("baresip")]


@pytest.mark.parametrize("victim", VICTIMS)
@pytest.mark.parametrize("feature", features(RECORDED))
def test_feature(cluster, phones, feature, victim):
    feature(cluster, phones, victim)
