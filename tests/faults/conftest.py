"""Each file gets one managed machine behind NAT, with two phones and a registered trunk."""

import pytest

from faults.trial import Trial
from network.conftest import binaries, internet  # noqa: F401
from network.lab.hosts import USER, run
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def site(internet):  # noqa: F811
    return Router(internet, "router", 30, "192.168.10")


@pytest.fixture(scope="module")
def office(site):
    pbx = Managed(site.host("pbx", 5))
    pbx.data.mkdir()
    run("mount", "-t", "tmpfs", "-o", f"size=4g,mode=700,uid={USER}", "tmpfs", pbx.data)
    try:
        yield Office(pbx)
    finally:
        run("umount", "--lazy", pbx.data)


@pytest.fixture(scope="module")
def mobile(office, internet):  # noqa: F811
    return office.connect_carrier(internet)


@pytest.fixture(scope="module")
def trial(office, site, mobile):
    ada, ben = (office.phone(site, office.pbx.host.ip) for _ in range(2))
    return Trial(office.pbx, ada, ben, mobile)
