"""A self-managed FreeSWITCH joins and leaves a running cluster."""

import pytest

from network.lab import freeswitch, own_switch
from network.lab.calls import call, connected
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed, Stock
from rig.waiting import wait_for


@pytest.fixture(scope="module")
def kind():
    return Managed


def test_a_switch_is_added_and_removed_without_a_restart(internet):
    router = Router(internet, "router", 30, "192.168.10")
    pbx, own = Managed(router.host("pbx", 5)), Stock(router.host("own", 6))
    pbx.flags = " --api 0.0.0.0:8000"
    office = Office(pbx)
    own_switch.prepare(own, router)
    own_switch.install(own, [pbx])
    freeswitch.start(own.host)

    def add(name, password=own_switch.PASSWORD):
        return pbx.fipple(f"switch add {name} {own.host.ip} --password {password}", check=False)

    assert "wrong password" in add("fs1", "guess")
    assert "letters, digits" in add("fs/1")
    assert "Another switch" in add(pbx.name)
    assert "Added" in add("fs1")
    wait_for("a node attaches", lambda: "is ready" in pbx.fipple("api fs1 status", check=False))
    assert "already, as fs1" in add("fs2")
    assert own_switch.PASSWORD not in pbx.fipple("docs get cluster added_switch.fs1")

    desks = [office.phone(router, own.host.ip) for _ in range(2)]
    call(*desks, seconds=5)
    with connected(desks[0], desks[1].extension, desks[1]):
        assert "has calls" in pbx.fipple("switch remove fs1", check=False)
    wait_for("it is idle", lambda: "Removed" in pbx.fipple("switch remove fs1", check=False), 60)
    wait_for("it is not listed", lambda: "fs1" not in pbx.fipple("switches"))
    wait_for("the node detaches", lambda: not own.host.sh("ss -Ht state established sport = 8021"))
