"""A managed switch whose disk has filled up."""

import pytest

from network.lab.calls import connected, talk
from network.lab.hosts import USER, run
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed


@pytest.fixture(scope="module")
def kind():
    return Managed


def test_phones_register_and_call_including_911(internet, request):
    router = Router(internet, "router", 30, "192.168.10")
    pbx = Managed(router.host("pbx", 5))
    pbx.data.mkdir()
    run("mount", "-t", "tmpfs", "-o", f"size=100m,mode=700,uid={USER}", "tmpfs", pbx.data)
    request.addfinalizer(lambda: run("umount", "--lazy", pbx.data))
    office = Office(pbx)
    mobile, desks = office.connect_carrier(internet), [office.person(router) for _ in range(3)]

    assert "No space left" in pbx.sh("cat /dev/zero >data/filler", check=False)
    ada, ben, cleo = (desk.start(pbx.host.ip) for desk in desks)
    with connected(ada, "911", mobile), connected(ben, cleo.extension, cleo):
        talk((ada, mobile), (ben, cleo))
