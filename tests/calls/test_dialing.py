"""Each way of dialing reaches the outbound policy, also after a takeover."""

import time

import pytest

from rig.hearing import accept, talk
from rig.peer import RINGS, Answer
from rig.tenant import MOBILE, deny, step
from rig.waiting import wait_for


def test_barred_user_by_every_way(tenant, provider):
    office = tenant()
    office.connect("101", "*670" + MOBILE[3:])[0].hang_up()
    user = f"users/{office.users['101']}"
    office.change(user, call_restriction=deny("mobile"))
    speed_dial = office.flow(step("resources", to_did=MOBILE))
    for number in [MOBILE, MOBILE[1:], "*670" + MOBILE[3:], speed_dial]:
        office.refused("101", number)
    for number in [MOBILE, "*670" + MOBILE[3:]]:
        office.change(user, call_forward={"enabled": True, "number": number})
        _, phone = office.connect("102", "101")
        phone.transfer(number)
        assert phone.answer_to("REFER") == 202
        time.sleep(2)
        assert not provider.trunk.received


@pytest.mark.parametrize("number", ["110", "116117"])
def test_disa_reaches_free_numbers_without_credit_or_rights(tenant, provider, number):
    office = tenant(cents=0, call_restriction=deny("emergency", "national", "mobile"))
    caller = office.call("customer", office.flow(step("disa")))
    wait_for("the caller has a dial tone", caller.is_up)
    time.sleep(1.5)
    caller.sound.press(f"{number}#")
    called = provider.trunk.gets_call()
    assert f"sip:{number}@" in called.request.start
    talk(caller, called)


@pytest.mark.parametrize("number", [MOBILE, "109"], ids=["dialed", "forwarded"])
def test_next_node_continues_with_the_next_trunk(tenant, provider, number):
    office, cluster = tenant(), provider.cluster
    provider.trunk.script = [RINGS]
    caller = office.call("101", number)
    first = provider.trunk.gets_call()
    cluster.kill(cluster.owner(number))
    first.answer(Answer(0, 503))
    second = provider.backup.gets_call(20)
    if number == "109":
        accept(second)
    talk(caller, second)
    assert not provider.trunk.received
    cluster.settle()
