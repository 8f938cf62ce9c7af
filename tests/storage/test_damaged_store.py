"""A node that has yet to refetch its documents never says that something does not exist."""

import json
import time
from pathlib import Path

import pytest

from rig.hearing import hang_up, talk
from rig.node import form
from rig.waiting import eventually, wait_for

NODES = ["alpha", "beta"]
SWITCHES = 2

# Several rounds of every job that follows the documents.
JOBS_SECONDS = 12


def damage(node):
    store = node.dir / "documents.redb"
    store.write_bytes(bytes(4096) + store.read_bytes()[4096:])


def add_account(node):
    return "/v2/accounts/" + node.ask("PUT", "/v2/accounts", {"name": "Office"})["id"]


def is_waiting(node, path):
    status, body = node.raw("GET", path)
    return status == 503 and b"catching_up" in body


def notice_keys(node):
    return [notice["key"].split("/")[0] for notice in node.ask("GET", "/v2/notices")]


def files_of(switch):
    storage = Path(switch.ask("global_getvar storage_dir"))
    kinds = ("phones", "routes", "trunk", "gateways", "addresses", "features", "ties")
    files = (file for kind in kinds for file in storage.glob(f"fipple_{kind}.*"))
    return {file.name: file.read_text() for file in files if file.is_file()}


@pytest.mark.freeswitch
def test_texts_wait_and_the_switch_keeps_working(provider, tenant):
    trunks = f"accounts/{provider.id}/resources"
    for trunk in provider.rest("GET", trunks):
        provider.rest("PATCH", f"{trunks}/{trunk['id']}", {"emergency": True})
    office, cluster, switch = tenant(), provider.cluster, provider.switch
    sender, receiver = office.phones["101"], office.phones["102"]
    sender.write("102", "before")
    wait_for("the first text arrives", lambda: receiver.texts)
    phones, routes = f"fipple_phones.{office.id}.xml", f"fipple_routes.{office.id}.txt"
    last = office.devices["103"]
    eventually("the switch has the phones", lambda: last in files_of(switch).get(phones, ""))
    eventually("it has the routes", lambda: routes in files_of(switch))

    cluster.kill(*NODES)
    before = files_of(switch)
    assert sender.write("102", "during") in (200, 202)
    damage(cluster.at("alpha"))
    cluster.start_node("alpha")
    eventually("alpha attaches", lambda: cluster.attached() == "alpha")
    time.sleep(JOBS_SECONDS)
    assert files_of(switch) == before
    switch.ask("xml_flush_cache")
    caller = office.phones["103"].register().call("112")
    psap = provider.trunk.gets_call(15)
    talk(caller, psap)
    hang_up(psap, caller)
    cluster.settle()

    eventually("the text or a report arrives", lambda: sender.texts or len(receiver.texts) > 1)
    assert not sender.texts
    assert "during" in str(receiver.texts)
    eventually("the alert follows", lambda: office.rest("GET", "emergency_calls"))
    hang_up(*office.connect("101", "102"))


def test_rest_waits_for_a_member_that_has_the_documents(cluster):
    alpha, beta, gamma = nodes = [cluster.node(name) for name in ("alpha", "beta", "gamma")]
    form(nodes)
    account = add_account(alpha)
    eventually("gamma has the account", lambda: gamma.ask("GET", account))
    for node in nodes:
        node.kill()
    for node in alpha, beta:
        damage(node)
        node.start()
    eventually("they meet", lambda: alpha.sees(beta))
    eventually("a notice says so", lambda: "documents_incomplete" in notice_keys(alpha))
    assert "waiting for its documents" in alpha.cli("status").stdout
    assert "documents.incomplete" in alpha.cli("notices").stdout

    # Neither a restart nor another empty member makes a replica complete.
    alpha.kill()
    alpha.start()
    eventually("they meet again", lambda: "documents_incomplete" in notice_keys(alpha))
    own = [account + path for path in ("", "/users", "/callflows", "/clicktocall/a/connect")]
    shared = ["accounts", "cluster/zones", "https", "managed_switches", "retention"]
    for path in own + [f"/v2/{path}" for path in shared]:
        assert is_waiting(alpha, path), path
    assert alpha.raw("PUT", "/v2/accounts", json.dumps({"data": {"name": "New"}}))[0] == 503

    gamma.start()
    for node in alpha, beta:
        eventually("it has the account", lambda node=node: not is_waiting(node, account))
        assert node.ask("GET", account)["name"] == "Office"
        assert node.raw("GET", f"{account}/users/{'0' * 32}")[0] == 404
        assert "documents_incomplete" not in notice_keys(node)


def test_a_lone_node_is_restored_from_its_backup(cluster, tmp_path):
    node = cluster.node("alone").found()
    account = add_account(node)
    backup = [tmp_path / "backup", "--keys", tmp_path / "keys"]
    node.run("backup", *backup)
    node.kill()
    damage(node)
    node.start()
    assert is_waiting(node, account)
    refused = node.cli("backup", tmp_path / "empty")
    assert refused.returncode and "fipple restore" in refused.stderr
    node.run("restore", *backup, "--yes")
    assert node.ask("GET", account)["name"] == "Office"


def test_the_operator_can_accept_the_loss(cluster):
    alpha, beta = nodes = [cluster.node(name) for name in NODES]
    form(nodes)
    account = add_account(alpha)
    alpha.kill()
    beta.kill()
    damage(alpha)
    alpha.start()
    assert is_waiting(alpha, account)
    (alpha.dir / "documents.incomplete").unlink()
    eventually("the account is gone", lambda: alpha.raw("GET", account)[0] == 404)
    add_account(alpha)


@pytest.mark.previous
def test_the_previous_release_sends_and_gets_the_documents(cluster, previous):
    old = cluster.node("old", binary=previous).found()
    account = add_account(old)
    new = cluster.node("new").join(old)
    eventually("the new node has the account", lambda: new.ask("GET", account))
    old.kill()
    damage(old)
    old.start()
    eventually("the old node has it again", lambda: old.ask("GET", account))
