"""After `fipple account wait`, a change is in force. What cannot confirm it is named."""

import json

import pytest

from rig.hearing import hears, talk
from rig.media import STUDIO
from rig.node import frozen
from rig.ports import address
from rig.provider import TRUNK_HOST, Endpoint
from rig.rest import Failed, envelope
from rig.tenant import MOBILE, step
from rig.waiting import wait_for

SWITCHES = 2


def at(office, node, method, path, data=None):
    return office.cluster.at(node).ask(method, f"/v2/accounts/{office.id}/{path}", data)


def wait(office, node=None, timeout=60):
    """The exit status, and the state of each switch and node."""
    words = "--json", "account", "wait", office.id, "--timeout", timeout
    done = office.cluster.at(node).cli(*words)
    report = json.loads(done.stdout)
    assert report["confirmed"] == (done.returncode == 0)
    states = {one["name"]: one["state"] for one in report["switches"] + report["nodes"]}
    return done.returncode, states


def confirm(office, node=None):
    assert wait(office, node) == (0, dict.fromkeys(["fs1", "fs2", "a", "b", "c"], "confirmed"))


def unattached(cluster):
    return [name for name in cluster.nodes if name != cluster.attached()]


def test_a_queue_changes_with_the_next_call_whichever_nodes_are_asked(tenant, provider):
    office = tenant(remote=("102",))
    writer, asked = unattached(provider.cluster)
    queue = office.add("queues", permanent_agents=True, agent_wrapup_time=0)
    number = office.flow(step("acdc_member", id=queue))
    for agent in "101", "102", "103", "101":
        at(office, writer, "POST", f"queues/{queue}/roster", [office.users[agent]])
        # The CLI would give the switch time while it starts.
        assert at(office, asked, "POST", "wait")["confirmed"]
        caller, called = office.call("customer", number), office.phones[agent].gets_call()
        assert not any(phone.received for phone in office.phones.values())
        talk(caller, called)
        caller.hang_up()
        wait_for("the call ends", lambda called=called: called.has_ended)


def test_a_queue_plays_its_new_music(tenant):
    office = tenant()
    queue = office.add("queues", enter_when_empty=True)
    number = office.flow(step("acdc_member", id=queue))
    for sound in "music", "announcement":
        music = office.add("media")
        office.rest("POST", f"media/{music}/raw", STUDIO.file(sound, 2), "audio/wav")
        office.change(f"queues/{queue}", moh=music)
        hears(office.call("customer", number), sound)


def test_a_new_phone_calls_for_help_through_a_new_trunk_without_any_node(tenant, provider):
    office, cluster = tenant(), provider.cluster
    psap = Endpoint("ambulance", "psap", TRUNK_HOST, address(provider.switch.external))
    cluster.run("carrier", "add", office.id, "psap", "--server", psap.address, "--no-ping")
    [trunk] = office.rest("GET", "resources")
    office.rest("PATCH", f"resources/{trunk['id']}", {"emergency": True})
    office.add_user("104")
    assert at(office, unattached(cluster)[0], "POST", "wait")["confirmed"]
    cluster.kill(*cluster.nodes)
    try:
        talk(office.register("104", provider.switch).call("112"), psap.gets_call())
    finally:
        psap.forget()
        cluster.settle()
        office.rest("DELETE", f"resources/{trunk['id']}")


def test_a_subaccount_waits_for_its_parents_trunk(tenant, provider):
    office = tenant()
    moved = Endpoint("ambulance", "moved", TRUNK_HOST, address(provider.switch.external))
    try:
        for peer in moved, provider.trunk:
            provider.cluster.run(
                "carrier", "change", provider.id, "first", "--server", peer.address
            )
            confirm(office, unattached(provider.cluster)[0])
            talk(office.call("101", MOBILE), peer.gets_call())
    finally:
        moved.forget()


def test_a_switch_that_is_down_is_named_until_it_has_the_change(tenant, provider):
    office, second = tenant(), provider.cluster.switches[1]
    with second.dead():
        office.add_user("104")
        status, states = wait(office, timeout=8)
        assert (status, states["fs1"], states["fs2"]) == (6, "confirmed", "down")
    confirm(office)
    talk(office.register("104", second).call("101"), office.phones["101"].gets_call())


def test_a_frozen_node_confirms_nothing(tenant, provider):
    office, cluster = tenant(), provider.cluster
    asked, other = unattached(cluster)
    with frozen(cluster.at(other)):
        report = at(office, asked, "POST", "wait", {"timeout": 1})
    [state] = (node["state"] for node in report["nodes"] if node["name"] == other)
    assert state == "down" or (state == "no_answer" and not report["confirmed"])
    cluster.settle()
    confirm(office, other)


def test_only_admins_and_keys_that_act_can_wait_and_only_for_a_minute(tenant, provider):
    office, other = tenant(), tenant()
    for wrong in 0, 61, "soon":
        with pytest.raises(Failed) as refusal:
            office.rest("POST", "wait", {"timeout": wrong})
        assert refusal.value.status == 400

    def status(account, **fields):
        key = office.rest("PUT", "api_keys", {"name": "app", **fields})["api_key"]
        login = json.loads(provider.ask("PUT", "api_auth", envelope({"api_key": key})))
        headers = {"X-Auth-Token": login["auth_token"]}
        return office.cluster.at().raw("POST", f"/v2/accounts/{account}/wait", None, headers)[0]

    assert status(office.id) == status(office.id, scopes=["calls"]) == 200
    assert status(office.id, scopes=["read"]) == status(other.id) == 403
