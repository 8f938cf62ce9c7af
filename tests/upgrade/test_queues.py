"""Queues and their supervisors while nodes and scripts are upgraded."""

import base64
import hashlib
import time

import pytest

from rig.hearing import talk
from rig.installed import FIPPLE
from rig.node import form, meet
from rig.provider import Provider
from rig.rest import Failed, Rest, envelope
from rig.running import running_nodes, running_switches
from rig.tenant import Tenant, step
from rig.waiting import wait_for

# Longer than a change takes to reach the switch, and than a queue takes to ring a free agent.
SETTLES_S = 3

ANN = {"first_name": "Ann", "last_name": "Lee"}


def new_account(node):
    """Returns its ID, and a function that adds a document to it."""
    account = node.ask("PUT", "/v2/accounts", {"name": "Office", "realm": "o.example"})["id"]

    def add(kind, **fields):
        return node.ask("PUT", f"/v2/accounts/{account}/{kind}", {"name": "New", **fields})["id"]

    return account, add


def upgrade(node):
    node.stop()
    node.binary = FIPPLE
    return node.start()


def test_new_settings_wait_for_the_upgrade(machines, previous):
    old, new = form([machines.node("a", binary=previous), machines.node("b")])
    _, add = new_account(new)
    queue, user = add("queues"), add("users", **ANN)
    add("callflows", numbers=["300"], flow=step("acdc_member", id=queue, priority=0))
    recent = [
        ("queues", {"announcements": {"message": add("media")}}),
        ("queues", {"breakout": {"dtmf": "1"}}),
        ("queues", {"crm_url": "https://crm.example/{number}"}),
        ("queues", {"pause_reasons": ["Lunch"]}),
        ("queues", {"second_tier": {"agents": [user], "delay": 30}}),
        ("queues", {"vip_numbers": ["+491601237777"]}),
        ("callflows", {"numbers": ["301"], "flow": step("acdc_member", id=queue, priority=5)}),
        ("users", {"supervised_queues": [queue], **ANN}),
    ]
    for kind, fields in recent:
        with pytest.raises(Failed, match="upgrade node a first"):
            add(kind, **fields)
    meet([upgrade(old), new])
    for kind, fields in recent:
        add(kind, **fields)


def test_a_supervisor_cannot_appoint_themselves_before_the_upgrade(machines, previous):
    (node,) = form([machines.node("a", binary=previous)])
    account, add = new_account(node)
    queues, user, base = [add("queues"), add("queues")], add("users", **ANN), "/v2/accounts"
    login = {"username": "ann", "password": "a long and unusual password"}
    node.ask("PATCH", f"{base}/{account}/people/{user}", {"role": "supervisor", **login})
    digest = hashlib.md5(":".join(login.values()).encode()).hexdigest()
    header = {"Authorization": "Basic " + base64.b64encode(f"{account}:{digest}".encode()).decode()}

    def as_ann(method, path, **fields):
        return Rest(node.api).raw(method, f"{base}/{account}/{path}", envelope(fields), header)

    def as_admin(**fields):
        return node.ask("PATCH", f"{base}/{account}/users/{user}", fields)

    def eavesdrop():
        return as_ann("PUT", f"queues/{queues[0]}/eavesdrop", call_id="ended")

    assert as_ann("PATCH", f"users/{user}", supervised_queues=queues)[0] == 200
    upgrade(node)
    assert eavesdrop()[0] == 403
    status, body = as_ann("PATCH", f"users/{user}", supervised_queues=queues[:1])
    assert status == 400 and b"forbidden" in body
    assert as_admin(last_name="Roe")["supervised_queues"] == queues
    assert eavesdrop()[0] == 403
    as_admin(supervised_queues=queues[:1])
    status, body = eavesdrop()
    assert status == 404 and b"unknown_call" in body


@pytest.fixture
def office(request, previous, older):
    """A tenant whose nodes or whose scripts are of the previous release."""
    scripts, nodes = (previous, FIPPLE) if older == "scripts" else (FIPPLE, previous)
    with (
        running_switches(request, fipple=scripts) as site,
        running_nodes(*site, nodes, names=["a"]) as cluster,
    ):
        assert ("breakout" in cluster.api("lua fipple_step.lua features")) == (older == "nodes")
        yield Tenant(Provider(cluster))


@pytest.mark.freeswitch
@pytest.mark.parametrize("older", ["scripts", "nodes"])
def test_agents_log_in_and_take_calls(office, older):
    queue, user = office.add("queues", enter_when_empty=True), office.users["101"]
    office.change(f"users/{user}", queues=[queue])
    number, phone = office.flow(step("acdc_member", id=queue)), office.phones["101"]
    if older == "scripts":
        # They ignore these settings, and the operator is asked to upgrade them.
        office.change(f"queues/{queue}", breakout={"dtmf": "1"}, vip_numbers=["103"])

        def titles():
            return " ".join(it["title"] for it in office.provider.rest("GET", "notices"))

        wait_for("there is a notice", lambda: "fs1 has older scripts" in titles(), 90, 1)

    def by_phone(status):
        call = office.call("101", {"login": "*20", "logout": "*21"}[status])
        wait_for("the prompt is over", lambda: call.has_ended)

    def by_rest(status):
        office.rest("POST", f"agents/{user}/status", {"status": status})

    for change in by_phone, by_rest, by_phone:
        caller = office.call("customer", number)
        time.sleep(SETTLES_S)
        assert caller.is_up() and not phone.received
        change("login")
        talk(caller, phone.gets_call())
        caller.hang_up()
        change("logout")
        time.sleep(SETTLES_S)
