"""Calls after two sites have changed an account without hearing of each other."""

import time
from collections.abc import Callable

import pytest

from rig.cluster import Cluster
from rig.hearing import hears, talk
from rig.tenant import MOBILE, Tenant, step
from rig.waiting import eventually, wait_for

pytestmark = pytest.mark.freeswitch

NODES = ["a", "b"]

BRIEF = {"skip_greeting": True, "skip_instructions": True}


def apart(cluster: Cluster, *changes: Callable[[], object]) -> None:
    """Each node makes its change while the other one is down."""
    for name, change in zip(NODES, changes, strict=True):
        cluster.stop()
        cluster.start_node(name)
        eventually(f"{name} attaches", lambda name=name: cluster.attached() == name)
        change()
    cluster.settle()


def test_a_removed_person_can_call_for_help_but_not_at_a_charge(
    tenant: Callable[[], Tenant],
) -> None:
    office = tenant()
    provider, cluster = office.provider, office.cluster
    user, device = office.users["101"], office.devices["101"]
    trunks = f"accounts/{provider.id}/resources"
    for trunk in provider.rest("GET", trunks):
        provider.rest("PATCH", f"{trunks}/{trunk['id']}", {"emergency": True})
    office.wait_until_applied()

    def rename() -> None:
        office.rest("PATCH", f"users/{user}", {"last_name": "Porter"})
        office.rest("PATCH", f"devices/{device}", {"name": "Lodge"})

    apart(cluster, lambda: office.rest("DELETE", f"people/{user}"), rename)
    for name in NODES:
        eventually("they merge", lambda name=name: cluster.run("docs", "conflicts", node=name))
    office.wait_until_applied()
    office.phones["101"].ask_to_register(0)
    office.phones["101"] = office.register("101", cluster.switch)

    assert office.refused("101", MOBILE) == 403
    assert cluster.run("route", office.id, "101", "102")["outcome"] == "internal"
    for who, number in ("102", MOBILE), ("101", "102"), ("101", "112"), ("customer", "101"):
        caller, called = office.connect(who, number)
        caller.hang_up()
        wait_for("the call ends", lambda called=called: called.has_ended)

    cluster.run("docs", "resolve", "deletion", "keep", f"account.{office.id}", device)
    office.wait_until_applied()
    office.connect("101", MOBILE)


def test_the_first_claim_gets_the_calls_and_messages_for_a_number(
    tenant: Callable[[], Tenant],
) -> None:
    office = tenant()
    numbers = [str(number) for number in range(160, 166)]
    office.add("callflows", patterns=[r"^77(\d{3})$"], flow=step("voicemail"))
    office.wait_until_applied()
    mailboxes: dict[str, str] = {}

    def assign(phone: str) -> None:
        for number in numbers:
            office.add("callflows", numbers=[number], flow=step("user", id=office.users[phone]))
            mailboxes.setdefault(number, office.add("vmboxes", mailbox=number, **BRIEF))

    apart(office.cluster, lambda: assign("102"), lambda: assign("103"))
    for name in NODES:
        eventually(
            "they merge",
            lambda name=name: (
                len(office.cluster.run("docs", "conflicts", node=name)) == 2 * len(numbers)
            ),
        )
    for number in numbers:
        caller = office.call("101", number)
        talk(caller, office.phones["102"].gets_call())
        caller.hang_up()

    callers = [office.call("101", f"77{number}") for number in numbers]
    hears(callers[-1], "beep", 0.2)
    time.sleep(4)
    for caller in callers:
        caller.hang_up()
    for mailbox in mailboxes.values():
        path = f"vmboxes/{mailbox}/messages"
        wait_for("the first mailbox has the message", lambda path=path: office.rest("GET", path))
