"""A branch on a thin link hears a message that was just left at the head office."""

import pytest

from network.lab.calls import dialing, leave_message
from network.lab.internet import Router
from network.lab.links import THIN
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.waiting import wait_for


@pytest.fixture(scope="module")
def kind():
    return Managed


def test_the_owner_waits_for_a_message_that_is_still_being_copied(internet):
    office = Office(head := Managed(internet.host("head", 10)))
    router = Router(internet, "branch-router", 20, "192.168.1")
    owner = office.person(router)
    caller = office.person(Router(internet, "home-router", 21, "192.168.1"))
    branch = Managed(router.host("branch", 10)).join(head, "", "--name branch --zone branch")
    wait_for("the owner registers", lambda: owner.register(branch.host.ip) == 200, 60)
    wait_for("the caller registers", lambda: caller.register(head.host.ip) == 200, 60)
    [box] = [it["id"] for it in office.rest("GET", "vmboxes") if it["mailbox"] == owner.extension]
    flow = {"module": "voicemail", "data": {"id": box}}
    office.rest("PUT", "callflows", {"numbers": ["600"], "flow": flow})
    internet.uplink(router).shape(THIN)

    def messages():
        return branch.rest("GET", f"accounts/{office.id}/vmboxes/{box}/messages")

    leave_message(caller, "600")
    wait_for("the message is listed", messages)
    with dialing(owner, "*97") as hear:
        wait_for("the mailbox answers", owner.is_talking)
        owner.do("sndcode", "1")
        assert not messages()[0]["length"], "the audio came too soon for this test"
        hear(caller)
