"""A carrier that requires reliable provisional responses (RFC 3262)."""

import pytest

from rig.hearing import talk
from rig.peer import RINGS, Answer, answers
from rig.tenant import MOBILE
from rig.waiting import wait_for

REQUIRED = "Require: 100rel"


@pytest.fixture
def office(provider, tenant):
    provider.switch.configure(prack=True)
    return tenant()


def test_it_is_off_by_default(tenant):
    caller = tenant().call("customer", "101", headers=[REQUIRED])
    assert caller.answer_to("INVITE") == 420


@pytest.mark.parametrize("header", [REQUIRED, "Supported: 100rel"])
def test_an_inbound_call_connects(provider, office, header):
    office.phones["101"].script = answers(after=2)
    caller, acknowledged = office.call("customer", "101", headers=[header]), set()

    def is_answered():
        for one in list(provider.trunk.messages):
            if (number := one.header("RSeq")) and number not in acknowledged:
                acknowledged.add(number)
                caller.remote = one.header("To")
                caller.send("PRACK", [f"RAck: {number} {one.header('CSeq')}"])
        return caller.is_up()

    wait_for("the call is answered", is_answered)
    assert header != REQUIRED or caller.answer_to("PRACK") == 200
    talk(caller, office.phones["101"].gets_call())


def test_an_outbound_call_acknowledges_early_media(provider, office):
    trunk = provider.trunk
    trunk.script = [RINGS, Answer(0.1, 183, (REQUIRED, "RSeq: 1"), trunk.name)]
    caller, called = office.call("101", MOBILE), trunk.gets_call()
    assert "100rel" in called.request.header("Supported")
    prack = wait_for("the PRACK arrives", lambda: trunk.requests.get("PRACK"))
    assert prack.header("RAck") == f"1 {called.request.header('CSeq')}"
    called.answer(Answer(0, 200))
    wait_for("the call is answered", caller.is_up)
    talk(caller, called)


def test_a_carrier_without_it_still_works(office):
    office.connect("customer", "101")
    office.connect("102", MOBILE)
