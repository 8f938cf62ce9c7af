"""Softphones use each feature: undisturbed, and then while the call's nodes are killed."""

import pytest

from calls import CALLS
from office import OFFICE
from programs import programs
from rig import VICTIMS

pytestmark = pytest.mark.needs("baresip")

FEATURES = [
    pytest.param(feature, id=name, marks=pytest.mark.group(name))
    for name, feature in (CALLS | OFFICE).items()
]


@pytest.mark.parametrize("victim", VICTIMS)
@pytest.mark.parametrize("feature", FEATURES)
def test_feature(cluster, phones, feature, victim):
    feature(cluster, phones, victim)


@pytest.mark.group("programs")
@pytest.mark.needs("sipp")
def test_applications_start_calls_and_set_permissions(cluster, phones, account):
    programs(cluster, phones, account)
