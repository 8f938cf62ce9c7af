"""Softphones at two switches."""

import pytest

from phones.cluster import VICTIMS
from phones.sites import dead_switch, sites, stranger

pytestmark = [
    pytest.mark.freeswitch,
    pytest.mark.group("sites"),
    pytest.mark.needs("baresip", "sipp"),
]

SWITCHES = 2


@pytest.mark.parametrize("victim", VICTIMS)
def test_phones_call_each_other(cluster, phones, account, victim):
    sites(cluster, phones, account, cluster.folder, victim)


@pytest.mark.usefixtures("phones")
def test_an_unauthenticated_peer_at_the_address_of_a_switch(cluster, account):
    stranger(cluster, account, cluster.folder)


@pytest.mark.group("dead-switch")
def test_the_second_switch_is_killed_during_a_call(cluster, phones, account, measured):
    measured(dead_switch(cluster, phones, account, cluster.folder))
