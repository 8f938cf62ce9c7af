"""The attached node's disk fills up. It is the only node that the switch asks about phones."""

import json

import pytest

from network.lab import notices
from network.lab.calls import call, connected, talk
from network.lab.hosts import USER, run
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.waiting import wait_for


@pytest.fixture(scope="module")
def kind():
    return Managed


def mount(request, folder):
    folder.mkdir()
    run("mount", "-t", "tmpfs", "-o", f"size=100m,mode=700,uid={USER}", "tmpfs", folder)
    request.addfinalizer(lambda: run("umount", "--lazy", folder))


def is_attached(node, switch):
    own = next(member for member in node.json("members") if member["local"])
    return any(one["name"] == switch and one["link"] == "attached" for one in own["switches"])


def test_a_standby_takes_over_with_current_documents(internet, request):
    router = Router(internet, "router", 30, "192.168.10")
    full = Managed(router.host("full", 5))
    # The switch has its own disk, or it could not write CDRs.
    for folder in (full.data, full.data / "switch"):
        mount(request, folder)
    office = Office(full)
    mobile = office.connect_carrier(internet)
    ada, ben = (office.phone(router, full.host.ip) for _ in range(2))
    office.pbx = healthy = Managed(router.host("healthy", 6)).join(full)

    with connected(ada, "+13125559999", mobile):
        assert "No space left" in full.sh("cat /dev/zero >data/filler", check=False)
        talk((ada, mobile), seconds=10)
        wait_for("the standby attaches", lambda: is_attached(healthy, full.name))
    assert not full.json("status")["ready"]

    # More than fits into the database's free pages.
    for number in range(20):
        healthy.fipple(f"docs put notes {number} '{json.dumps({'text': 'x' * 50_000})}'")
    stolen = next(it for it in office.rest("GET", "devices") if "110" in it["name"])
    office.rest("PATCH", f"devices/{stolen['id']}", {"enabled": False})
    new = office.phone(router, full.host.ip)
    assert "Desk 112" not in full.fipple("people Office")
    call(new, ben, seconds=5)
    call(ben, mobile, "911", seconds=5)
    with pytest.raises(AssertionError, match=r"cannot call.*403"):
        call(ada, mobile, "+13125558888", seconds=5)
    wait_for("the CDR arrives", lambda: "3125559999" in healthy.fipple("records"))
    notices.raised(healthy, "storage/")

    with connected(ben, new.extension, new):
        full.sh("rm data/filler")
        wait_for("the node gets its switch back", lambda: is_attached(full, full.name), 90)
        talk((ben, new), seconds=5)
    assert "Desk 112" in full.fipple("people Office")
