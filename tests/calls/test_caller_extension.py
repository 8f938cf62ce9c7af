"""A person who was added on any node but the first has a SIP username such as 101-3fa9."""

import time
from collections.abc import Iterator

import pytest

from rig.hearing import hears, talk
from rig.provider import Provider
from rig.tenant import MOBILE, Tenant, step
from rig.waiting import wait_for

pytestmark = pytest.mark.freeswitch

NODES = ["a"]


class Branch(Tenant):
    def username(self, extension: str) -> str:
        return f"{extension}-3fa9"


@pytest.fixture
def office(provider: Provider) -> Iterator[Branch]:
    yield Branch(provider)
    provider.end_calls()


def speak(office: Branch, number: str) -> None:
    """101 calls, talks after the beep and hangs up."""
    caller = office.call("101", number)
    hears(caller, "beep", 0.2)
    time.sleep(4)
    caller.hang_up()


def test_a_voicemail_has_the_extension_of_the_colleague_who_left_it(office: Branch) -> None:
    brief = {"skip_greeting": True, "skip_instructions": True}
    box = office.add("vmboxes", mailbox="102", owner_id=office.users["102"], **brief)
    speak(office, office.flow(step("voicemail", id=box)))
    [message] = wait_for("a message", lambda: office.rest("GET", f"vmboxes/{box}/messages"))
    assert message["caller_id_number"] == "101"
    assert "3fa9" not in message["caller_id_name"]


def test_recordings_have_it_whether_a_step_or_the_hangup_stores_them(office: Branch) -> None:
    speak(office, office.flow(step("record_caller")))
    limited = office.call("101", office.flow(step("record_caller", time_limit=2), "201"))
    wait_for("the step ends the call", lambda: limited.has_ended)

    def callers() -> list[str] | None:
        found = [one["caller_number"] for one in office.rest("GET", "recordings")]
        return found if len(found) == 2 else None

    assert wait_for("both recordings", callers) == ["101", "101"]


def test_a_list_of_callers_knows_a_colleague_by_it(office: Branch) -> None:
    listed = office.add("lists")
    office.rest("PUT", f"lists/{listed}/entries", {"pattern": "^101$"})
    flow = step("cidlistmatch", id=listed)
    flow["children"] = {
        "match": step("user", id=office.users["102"]),
        "nomatch": step("user", id=office.users["103"]),
    }
    caller = office.call("101", office.flow(flow))
    talk(caller, office.phones["102"].gets_call())


def test_a_trunk_gets_it_if_there_is_no_other_caller_id(office: Branch) -> None:
    office.change("", caller_id={"external": {"number": None}})
    _, called = office.connect("101", MOBILE)
    assert "<sip:101@" in called.request.header("From")
