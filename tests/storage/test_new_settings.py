"""A setting that an older member would mishandle waits for its upgrade."""

import pytest

from rig.node import form
from rig.rest import Failed
from rig.waiting import eventually
from storage.test_backup_schedule import office


def test_permanent_agents_wait_for_the_last_upgrade(cluster, previous):
    old, new = form([cluster.node("a", binary=previous), cluster.node("b")])
    queues, queue = f"{office(new)}/queues", {"name": "Support", "permanent_agents": True}
    with pytest.raises(Failed, match="upgrade node a first"):
        new.ask("PUT", queues, queue)
    old.stop()
    old.binary = new.binary
    old.start()
    eventually("the queue is accepted", lambda: new.ask("PUT", queues, queue))


def test_inbound_trunk_settings_wait_for_the_last_upgrade(cluster, previous):
    _, new = form([cluster.node("a", binary=previous), cluster.node("b")])
    trunks, gateway = f"{office(new)}/resources", {"server": "127.0.0.1", "username": "k1"}
    for setting in [
        {"did_source": "To"},
        {"default_destination": "100"},
        {"gateways": [gateway | {"login_in_contact": True}]},
    ]:
        with pytest.raises(Failed, match="upgrade node a first"):
            new.ask("PUT", trunks, {"name": "telco", "gateways": [gateway]} | setting)
