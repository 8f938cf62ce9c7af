"""Softphones use pickup, BLF and queues: undisturbed, and while nodes are killed."""

import pytest

from phones.calls import features
from phones.cluster import VICTIMS
from phones.office import OFFICE
from phones.programs import programs

pytestmark = [pytest.mark.freeswitch, pytest.mark.needs("baresip")]


@pytest.mark.parametrize("victim", VICTIMS)
@pytest.mark.parametrize("feature", features(OFFICE))
def test_feature(cluster, phones, feature, victim):
    feature(cluster, phones, victim)


@pytest.mark.group("programs")
@pytest.mark.needs("sipp")
def test_applications_start_calls_and_set_permissions(cluster, phones, account):
    programs(cluster, phones, account)
