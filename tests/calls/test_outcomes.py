"""A call has one outcome for each person, and keeps the names that it had."""

from urllib.parse import quote

from rig.hearing import hang_up
from rig.peer import RINGS
from rig.tenant import CUSTOMER, step
from rig.waiting import wait_for

NODES = ["a"]


def only_call(office, query=""):
    [call] = wait_for("the call is listed", lambda: office.rest("GET", f"calls?{query}"))
    return call


def test_a_blocked_caller_is_neither_missed_nor_failed(tenant):
    office = tenant()
    office.rest("PUT", f"blocked_callers/{quote(CUSTOMER)}", {})
    office.wait_until_applied()
    call = office.call("customer", "101")
    wait_for("the call is rejected", lambda: call.has_ended)
    assert not office.phones["101"].received
    listed = only_call(office)
    assert listed["outcome"] == listed["result"] == "blocked"
    assert office.rest("GET", "calls?missed=true") == []
    totals = office.rest("GET", "calls/totals")
    assert (totals["calls"], totals["blocked"], totals["missed"]) == (1, 1, 0)
    assert sum(office.rest("GET", "calls/today")["unanswered"]) == 0
    story = office.rest("GET", f"calls/{listed['id']}/story")
    assert any("blocked" in moment["text"] for moment in story["moments"]), story


def test_an_unanswered_transfer_is_missed_by_its_target_alone(tenant):
    office = tenant()
    office.phones["102"].script = [RINGS]
    customer, reception = office.connect("customer", "101")
    reception.transfer("102")
    office.phones["102"].gets_call()
    customer.hang_up()
    wait_for("each leg has a CDR", lambda: len(office.records()) == 3)
    first, second = office.users["101"], office.users["102"]
    assert only_call(office)["user_outcomes"] == {first: "answered", second: "missed"}
    assert only_call(office, f"user={first}")["result"] == "answered"
    assert only_call(office, f"user={second}&missed=true")["result"] == "missed"


def test_a_successor_does_not_inherit_past_calls(tenant):
    office = tenant()
    numbers = ["--extension", "150", "--number", f"{office.did}150"]
    office.cluster.run("person", "add", office.id, "Old Owner", *numbers)
    office.cluster.run("person", "add", office.id, "New Owner", "--extension", "151")
    office.wait_until_applied()
    call = office.call("customer", "150")
    wait_for("the mailbox answers", call.is_up)
    call.hang_up()
    assert only_call(office)["dialled_name"] == "Old Owner"
    office.cluster.run(
        "person", "remove", office.id, "150", "--successor", "151", "--pass-extension"
    )
    office.wait_until_applied()
    assert only_call(office)["dialled_name"] == "Old Owner"
    [heir] = [one for one in office.rest("GET", "people") if one["extension"] == "151"]
    assert heir["other_extensions"] == ["150"]
    assert office.rest("GET", f"calls?user={heir['id']}") == []


def test_a_call_is_found_by_the_name_of_its_group(tenant):
    office = tenant()
    office.phones["103"].script = [RINGS]
    members = {office.users[name]: {"type": "user"} for name in ("102", "103")}
    group = office.add("groups", name="Sales", endpoints=members)
    number = office.flow(step("ring_group", endpoints=[{"id": group, "endpoint_type": "group"}]))
    caller = office.call("customer", number)
    called = office.phones["102"].gets_call()
    wait_for("102 answers", caller.is_up)
    hang_up(caller, called)
    assert only_call(office, "text=sales")["result"] == "answered"
    assert office.rest("GET", "calls?text=support") == []
    wait_for("each leg has a CDR", lambda: len(office.records()) == 3)
    took, rang = (office.rest("GET", f"calls/totals?user={user}") for user in members)
    assert (took["answered"], took["answered_elsewhere"]) == (1, 0) and took["talk_ms"] > 0
    assert (rang["answered"], rang["answered_elsewhere"], rang["talk_ms"]) == (0, 1, 0)
