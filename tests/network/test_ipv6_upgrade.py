"""The previous release has accepted a trunk that it cannot reach. One of its nodes remains."""

import re

import pytest

from network.lab import ipv6, processes
from network.lab.calls import call
from network.lab.office import Office
from network.lab.previous import Old
from rig.waiting import wait_for

pytestmark = pytest.mark.previous

MOBILE = "13125550177"


@pytest.fixture(scope="module")
def kind():
    return Old


def test_the_trunk_works_after_the_upgrade_even_under_the_old_node(internet):
    office = Office(Old(internet.host("pbx", 10)))
    pbx, phone = office.pbx, office.phone(internet)
    _, mobile = ipv6.start_carrier(internet, pbx.host)
    ipv6.add_trunk(pbx, "six", f"--server {ipv6.NAME}", check=False)
    other = Old(internet.host("other", 11))
    other.prepare()
    other.host.start("node", other.join_line(pbx, command="node"), root=False)
    wait_for("it joins", lambda: "2 of 2 alive" in other.fipple("status", check=False), 60)

    switch = processes.find(pbx, "switch")
    pbx.upgrade()
    ipv6.gateway_in("registered", pbx, "six")
    assert processes.find(pbx, "switch") == switch
    call(phone, mobile, MOBILE, seconds=5)

    with processes.without_node(pbx):
        storage = pbx.data / "switch/storage"
        wait_for("the old node writes", lambda: list(storage.glob("fipple_gateways.*-*.xml")), 90)
        call(phone, mobile, MOBILE, seconds=5)
        call(mobile, phone, phone.did, seconds=5)
        status = other.fipple(f"api {pbx.name} 'sofia status'")
        assert re.findall(r"(\S+)::\S+-1\s", status) == ["external-ipv6"]
