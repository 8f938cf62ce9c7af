"""What is reported about emergency routes is what calls find."""

import pytest

from network.lab.emergency import Site
from network.lab.pbx import Managed
from network.lab.ties import wait_for_line
from rig.peer import answers
from rig.quirks import Quirks
from rig.waiting import wait_for


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def site(kind, internet):
    with Site.open(kind, internet) as site:
        site.desk = site.phone("101")
        yield site


def warnings(pbx):
    found = pbx.rest("GET", "cluster/warnings")
    return " ".join(it["message"] for it in found if it["subject"] == "emergency_calls")


def test_a_new_trunk_is_up_once_it_has_answered(site):
    assert "no trunk has been chosen" in warnings(site.pbx)
    site.first = site.trunk("ambulance", emergency=True, switches=[site.pbx.name])
    assert site.pbx.json("carriers")[0]["state"] == "unknown"
    wait_for("it is up", lambda: site.pbx.json("carriers")[0]["state"] == "up")
    assert not warnings(site.pbx)


def test_a_gateway_that_stalls_loses_the_call_but_one_that_rings_keeps_it(site):
    second = site.trunk("second ambulance", emergency=True)
    site.change(site.office.id, pvt_emergency_gateway=site.first.gateway)
    site.first.script = []
    site.reaches(site.desk.call("911"), second, within=20)
    assert site.first.gets_call().has_ended
    assert "have failed: ambulance (Office)" in site.pbx.fipple("status")
    site.first.script = answers(after=19)
    for offers_late in False, True:
        caller = site.desk.call("911", quirks=Quirks(offers_late=offers_late))
        wait_for("it is answered", lambda: any(it.is_up() for it in site.first.received))
        site.reaches(caller, site.first)
    assert not second.received and "have failed" not in site.pbx.fipple("status")
    site.first.forget()
    site.office.rest("DELETE", second.path)


def test_a_branch_counts_the_trunk_at_headquarters(site):
    hq, branch = site.pbx, Managed(site.router.host("shop", 6))
    branch.join(hq, "--role edge --zone shop", "--name shop")
    wait_for_line(hq, branch)
    site.reaches(site.phone("102", pbx=branch).call("911"), site.first, within=10)

    def has_route(pbx):
        return "emergency_route" not in str(pbx.rest("GET", f"accounts/{site.office.id}/emergency"))

    wait_for("both know the route", lambda: has_route(hq) and has_route(branch))
    assert not warnings(hq) and not warnings(branch)
    assert "gateway of its own" in hq.fipple("status")
    site.first.has_power = False
    wait_for("the branch has lost it too", lambda: "fail on shop" in warnings(hq), 90, 2)
