"""A branch behind NAT, whose headquarters is in a data center."""

import pytest

from network.lab.calls import connected, talk
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from network.lab.ties import wait_for_line
from rig.waiting import wait_for


@pytest.fixture(scope="module", params=["public", "cloud"])
def place(request):
    return request.param


@pytest.fixture(scope="module")
def kind(place):
    """Each place gets a lab of its own."""
    return Managed


def test_the_branch_calls_and_is_called(internet, place):
    network = Router(internet, "nat", 10, "10.0.0", exposes=10) if place == "cloud" else internet
    public = f"{internet.lan}.10"
    office = Office(Managed(network.host("hq", 10), public=public))
    router = Router(internet, "router", 20, "10.0.0")
    near = [office.phone(internet, public) for _ in range(2)]
    far = [office.person(router) for _ in range(2)]
    branch = Managed(router.host("branch", 5))
    branch.join(office.pbx, "--role edge --zone branch", "--name branch")
    for phone in far:
        wait_for("the phone registers", lambda it=phone: it.register(branch.host.ip) == 200, 60)
    wait_for_line(office.pbx, branch)
    with (
        connected(near[0], far[0].extension, far[0]),
        connected(far[1], near[1].extension, near[1]),
    ):
        talk(*zip(near, far, strict=True))
