"""Call rules are checked when they are set, follow their targets, and show in dry runs."""

import pytest

from rig.node import form
from rig.rest import Failed
from services.test_warnings import ANN, MOBILE, Client

PATHS = ["call_forward.busy", "call_forward.no_answer", "call_failover"]


def to(number, **settings):
    return {"enabled": True, "number": number} | settings


def at(path, value):
    for name in reversed(path.split(".")):
        value = {name: value}
    return value


@pytest.fixture
def client(machines):
    client = Client(machines.node("a").found(), "Firm")
    people = [ANN | {"extension": it, "phone": True} for it in ("101", "102", "103")]
    client.people = [client.send("PUT", "people", it)["data"]["id"] for it in people]
    client.boss = f"users/{client.people[0]}?strict=true"
    client.add("resources", gateways=[{"server": "127.0.0.1", "port": 9}])
    return client


def test_each_rule_is_checked(client):
    faults = {"": "required", "101": "loop", "456": "dangling"}
    faults |= dict.fromkeys(["112", "0900 1234567", "my mobile"], "denied")
    for path in PATHS:
        for number, rule in faults.items():
            expected = [f"{path}.number {rule}"]
            assert client.refused("PATCH", client.boss, at(path, to(number))) == expected
        assert client.warned("PATCH", client.boss, at(path, to(MOBILE))) == []
    for name, value, fault in [
        ("exceptions", ["102", "my wife"], "exceptions.1 unusable"),
        ("exceptions", [f"+49170222{it:04}" for it in range(51)], "exceptions invalid"),
        ("no_answer.after_seconds", 0, "no_answer.after_seconds minimum"),
        ("selective", to("102"), "selective no_effect"),
    ]:
        change = at(f"call_forward.{name}", value)
        assert client.refused("PATCH", client.boss, change) == [f"call_forward.{fault}"]
    barring = f"people/{client.people[0]}?strict=true", {"may_call": "inside"}
    assert client.warned("PATCH", *barring) == [f"{path}.number denied" for path in PATHS]
    assert "cannot be called" in client.node.cli("route", "Firm", "102", "101").stdout


def test_rules_follow_renumbering_and_removal(client):
    def rules(number, *exceptions):
        forward = to(number, exceptions=[*exceptions], busy=to(number), no_answer=to(number))
        return {"call_forward": forward, "call_failover": to(number)}

    def stored():
        user = client.send("GET", client.boss)["data"]
        return {name: user[name] for name in rules("")}

    _, secretary, successor = client.people
    client.send("PATCH", client.boss, rules("102", "102"))
    client.send("PATCH", f"people/{secretary}", {"extension": "120"})
    assert stored() == rules("120", "120")
    client.send("DELETE", f"people/{secretary}?successor={successor}")
    assert stored() == rules("103", "103")
    assert client.warned("DELETE", f"people/{successor}") == ["successor in_use"]
    off = {"enabled": False}
    forward = off | {"exceptions": [], "busy": off, "no_answer": off}
    assert stored() == {"call_forward": forward, "call_failover": off}
    assert client.send("GET", "dangling_references")["data"] == []
    client.send("PATCH", f"users/{client.people[0]}", rules("103"))
    dangling = client.send("GET", "dangling_references")["data"]
    assert {it["path"] for it in dangling} == {f"{it}.number" for it in ["call_forward", *PATHS]}


def test_a_dry_run_shows_the_rules_for_its_caller(client):
    def shown(caller):
        lines = client.node.cli("route", "Firm", caller, "101").stdout.splitlines()
        return [" ".join(line.split()) for line in lines if " to " in line]

    forward = to("102", exceptions=["102"], no_answer=to(MOBILE, after_seconds=10))
    client.send("PATCH", client.boss, {"call_forward": forward})
    assert shown("103") == ["always to 102"]
    assert shown("102") == [f"no answer to {MOBILE} after 10 s", f"unreachable to {MOBILE}"]


@pytest.mark.previous
def test_new_rules_wait_for_the_last_upgrade(machines, previous):
    _, new = form([machines.node("a", binary=previous), machines.node("b")])
    client = Client(new, "Firm")
    ann = f"{client.base}/users/{client.ann}"
    for change in *(at(it, to(MOBILE)) for it in PATHS), at("call_forward.exceptions", [MOBILE]):
        with pytest.raises(Failed, match="upgrade node a first"):
            new.ask("PATCH", ann, change)
    new.ask("PATCH", ann, {"call_forward": to(MOBILE)})
