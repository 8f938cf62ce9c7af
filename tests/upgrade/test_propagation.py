"""A node of an older release cannot confirm a change, and neither can its switch."""

import pytest

from rig.installed import FIPPLE
from rig.running import running_nodes, running_switches
from rig.waiting import wait_for


@pytest.mark.freeswitch
def test_an_older_node_and_its_switch_are_not_confirmed(request, previous):
    with (
        running_switches(request) as site,
        running_nodes(*site, previous, names=["a", "b"]) as cluster,
    ):
        account = cluster.run("account", "create", "Office", "--realm", "office.example")["id"]
        cluster.fipple = FIPPLE
        cluster.restart("b")
        cluster.settle()
        wait_for("the older node is attached", lambda: cluster.attached() == "a")
        report = cluster.at("b").ask("POST", f"/v2/accounts/{account}/wait", {"timeout": 5})
        states = {one["name"]: one["state"] for one in report["switches"] + report["nodes"]}
        assert states == {"fs1": "no_answer", "a": "no_answer", "b": "confirmed"}
        assert not report["confirmed"]
        assert "malformed" not in cluster.at("a").log.read_text()

        cluster.restart("a")
        cluster.settle()
        assert cluster.run("account", "wait", account, "--timeout", 60)["confirmed"]
