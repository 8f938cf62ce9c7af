"""The public address of an office changes, and its self-managed switch does not follow."""

import time

import pytest

from network.lab import notices
from network.lab.calls import call
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Stock
from rig.waiting import wait_for

REGISTRATION_SECONDS = 120


@pytest.fixture(scope="module")
def kind():
    return Stock


def test_inbound_calls_return_and_the_old_address_is_reported(kind, internet):
    router = Router(internet, "router", 30, "192.168.10")
    office = Office(pbx := kind(router.host("pbx", 5)))
    mobile, desk = office.connect_carrier(internet), office.phone(router, pbx.host.ip)
    router.renumber(31)
    time.sleep(REGISTRATION_SECONDS)
    call(mobile, desk, desk.did)

    fix = notices.raised(pbx, "switch_address")["remedy"].split("`")[1]
    pbx.sh(fix)
    pbx.power_off()
    pbx.power_on()
    wait_for(
        "it has the new address", lambda: router.ip in pbx.api("sofia status profile external")
    )
    notices.cleared(pbx, "switch_address")
