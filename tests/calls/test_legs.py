"""A ring group and its mobile do not wait for each other, and legs get their variables."""

import re
import time

import pytest

from rig.hearing import accept, talk
from rig.peer import RINGS, SILENT, Answer, refuses
from rig.quirks import Quirks
from rig.tenant import CUSTOMER
from rig.waiting import wait_for

OUT_OF_SERVICE = [Answer(0, 503)]


def ring_group(office, **times):
    """Returns the customer's call to the group, and the one at the desk phone."""
    office.phones["101"].script = [RINGS]
    return office.call("customer", office.group(**times)), office.phones["101"].gets_call()


def test_desk_phone_does_not_wait_for_credit(tenant, provider):
    customer, desk = ring_group(tenant(cents=0))
    assert desk.sound.began - customer.sound.began < 2
    time.sleep(5)
    desk.answer(Answer(0, 200))
    talk(customer, desk)
    assert not provider.trunk.received + provider.backup.received


@pytest.mark.parametrize("delay", [0, 4])
def test_mobile_joins_when_the_credit_arrives(tenant, provider, delay):
    office = tenant(cents=500)
    provider.switch.ask(f"lua fipple_credit.lua close {office.id}")
    customer, _ = ring_group(office, delay=delay)
    mobile = provider.trunk.gets_call()
    assert mobile.sound.began - customer.sound.began > delay
    accept(mobile)
    talk(customer, mobile)
    customer.hang_up()
    office.check_money(mobile)


@pytest.mark.parametrize(
    "script, within", [(OUT_OF_SERVICE, 2), (SILENT, 8)], ids=["503", "silent"]
)
def test_failover_while_the_group_rings(tenant, provider, script, within):
    office = tenant(cents=500, limits={"resource_consuming_calls": 1})
    provider.trunk.script = script
    customer, desk = ring_group(office)
    mobile = provider.backup.gets_call(within)
    assert CUSTOMER in mobile.request.header("From")
    wait_for("the mobile answers", mobile.is_up)
    time.sleep(1)
    assert not desk.has_ended and not customer.status, "a mailbox could take the call"
    accept(mobile)
    talk(customer, mobile)
    assert desk.has_ended and not office.phones["101"].received
    mobile.hang_up()
    wait_for("the customer's call ends", lambda: customer.has_ended)
    office.check_money(mobile)
    wait_for("four legs have CDRs", lambda: len(office.records()) == 4)
    assert len({record["call"] for record in office.records()}) == 1


@pytest.fixture
def impatient_trunk(provider):
    """The first trunk has two seconds to ring."""
    resources = f"accounts/{provider.id}/resources"
    [first] = [it["id"] for it in provider.rest("GET", resources) if it["name"] == "first"]
    provider.rest("PATCH", f"{resources}/{first}", {"grace_period": 2})
    yield provider.trunk
    provider.rest("PATCH", f"{resources}/{first}", {"grace_period": None})


def test_failover_after_a_carrier_has_stalled(impatient_trunk, tenant, provider):
    impatient_trunk.script = []
    customer, desk = ring_group(tenant())
    accept(mobile := provider.backup.gets_call(6))
    talk(customer, mobile)
    assert desk.has_ended and impatient_trunk.gets_call().has_ended


@pytest.mark.parametrize("offers_late", [False, True])
def test_no_failover_from_a_carrier_that_rings(impatient_trunk, tenant, provider, offers_late):
    impatient_trunk.script, impatient_trunk.quirks = [RINGS], Quirks(offers_late=offers_late)
    ring_group(tenant())
    mobile = impatient_trunk.gets_call()
    time.sleep(5)
    assert not mobile.has_ended and not provider.backup.received


def test_failover_is_canceled(tenant, provider):
    office = tenant(cents=500)
    provider.trunk.script, provider.backup.script = OUT_OF_SERVICE, [RINGS]
    customer, desk = ring_group(office)
    mobile = provider.backup.gets_call()
    desk.answer(Answer(0, 200))
    talk(customer, desk)
    assert mobile.status == 487
    office.check_money()


@pytest.mark.parametrize("script, attempts", [(refuses(486), 0), (OUT_OF_SERVICE, 1)])
def test_failover_rings_nobody_twice(tenant, provider, script, attempts):
    provider.trunk.script, provider.backup.script = script, [RINGS]
    customer, _ = ring_group(tenant(), timeout=4)
    wait_for("the group gives up", lambda: customer.has_ended, 8)
    assert len(provider.backup.received) == attempts


def test_called_phone_gets_its_variables_unchanged(tenant, provider):
    switch = provider.switch
    office = tenant()
    for phone, name in [("101", "Müller, R&D (a=b; 1|2: 東)"), ("102", "O'Brien [sales")]:
        office.change(f"users/{office.users[phone]}", caller_id={"emergency": {"name": name}})
        office.connect("customer", phone)
        leg = re.findall(r"^([\w-]+),outbound,", switch.ask("show channels"), re.MULTILINE)[-1]
        for variable in ["fipple_emergency_numbers", "emergency_caller_id_name"]:
            expected = switch.ask(f"user_data {phone}@{office.realm} var {variable}").split("\n")[0]
            assert re.search(r"110\||Müller|Brien", expected)
            assert switch.ask(f"uuid_getvar {leg} {variable}").split("\n")[0] == expected
