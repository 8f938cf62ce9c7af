"""A cluster of an earlier release, with its own FreeSWITCH, upgrades during calls and then grows.

FIPPLE_PREVIOUS names that release's binary.
"""

import shutil
from pathlib import Path

import pytest

from network.lab import freeswitch, own_switch
from network.lab.calls import call, connected, talk
from network.lab.office import Office
from network.lab.pbx import Managed, Stock
from network.lab.ties import wait_for_line
from rig.installed import PREVIOUS

pytestmark = pytest.mark.previous


class Old(Stock):
    """A machine with the earlier release. The first one also has the switch."""

    name = "fs1"

    def __init__(self, host, switch_ip):
        super().__init__(host)
        self.conf = host.folder / "conf"
        self.binary = Path(shutil.copy(PREVIOUS, host.folder / "fipple"))
        host.environment |= {
            "PATH": f"{host.folder}:{host.environment['PATH']}",
            "FIPPLE_API": "0.0.0.0:8000",
            "FIPPLE_SWITCH": f"fs1={switch_ip}:8021",
            "FIPPLE_SWITCH_PASSWORD": own_switch.PASSWORD,
        }

    def install(self):
        self.fipple("init --name alpha")
        self.start_node()
        self.fipple("account create Office --realm office.example --timezone America/Chicago")

    def start_node(self, flags=""):
        self.node = self.host.start("node", f"fipple node {flags}", root=False)
        self.wait_until_attached()

    def upgrade(self):
        self.node.terminate()
        assert self.node.wait(40) == 0
        self.binary.unlink()
        self.start_node()


@pytest.fixture(scope="module")
def kind():
    return Old


@pytest.fixture(scope="module")
def nodes(internet):
    hosts = internet.host("alpha", 10), internet.host("beta", 11)
    return [Old(host, hosts[0].ip) for host in hosts]


@pytest.fixture(scope="module")
def office(internet, nodes):
    alpha, beta = nodes
    own_switch.prepare(alpha, internet)
    own_switch.install(alpha, nodes)
    freeswitch.start(alpha.host)
    office = Office(alpha)
    token = alpha.json("token create")["token"]
    beta.start_node(f"--name beta --seed pbx.test:7400 --token {token}")
    return office


@pytest.fixture(scope="module")
def desks(office, internet):
    return [office.phone(internet) for _ in range(4)]


def test_each_node_and_the_scripts_upgrade_during_calls(nodes, desks):
    lasting, others = desks[:2], desks[2:]

    def upgrade_switch():
        own_switch.install(nodes[0], nodes)
        nodes[0].api("reloadxml")

    with connected(lasting[0], lasting[1].extension, lasting[1]):
        for upgrade in (nodes[0].upgrade, nodes[1].upgrade, upgrade_switch):
            with connected(others[0], others[1].extension, others[1]):
                upgrade()
                talk(lasting, others, seconds=5)
        call(*others, seconds=5)
        talk(lasting, seconds=5)


def test_it_gains_a_managed_switch(internet, office, nodes, desks):
    gamma = Managed(internet.host("gamma", 12)).join(nodes[1])
    newcomer = office.phone(internet, gamma.host.ip)
    wait_for_line(nodes[0], gamma)
    call(newcomer, desks[0], seconds=10)
    call(desks[0], newcomer)
