"""The predictions for a self-managed switch on its own machine, plain nodes, and an edge."""

import pytest

from network.lab import freeswitch, own_switch
from network.lab.pbx import Stock
from network.lab.what_if import predicts
from rig.waiting import wait_for


@pytest.fixture(scope="module")
def kind():
    return Stock


@pytest.fixture(scope="module")
def machines(internet):
    names = ["fs1", "alpha", "beta", "edge"]
    return [Stock(internet.host(name, 10 + place)) for place, name in enumerate(names)]


def start(pbx, flags):
    pbx.conf = pbx.host.folder / "conf"
    pbx.host.environment["FIPPLE_SWITCH_PASSWORD"] = own_switch.PASSWORD
    pbx.host.start("node", f"fipple node --api 0.0.0.0:8000 {flags}", root=False)
    wait_for("the node runs", lambda: "attached" in pbx.fipple("switches", check=False), 60)


def join(pbx, seed, token_flags=""):
    token = seed.json(f"token create {token_flags}")["token"]
    start(pbx, f"--name {pbx.host.name} --seed {seed.host.ip}:7400 --token {token}")


def test_a_switch_that_one_node_knows_depends_on_it(internet, machines):
    switch, alpha, beta, _ = machines
    own_switch.prepare(switch, internet)
    own_switch.install(switch, [alpha])
    freeswitch.start(switch.host)
    alpha.host.sh("fipple init --name alpha", root=False)
    start(alpha, f"--switch fs1={switch.host.ip}:8021")
    alpha.fipple("account create Office --realm office.example")
    alpha.fipple("person add Office 'Front Desk'")
    join(beta, alpha)
    predicts(beta, "alpha", node="fails", calls="fails", phones="fails", data="ok")
    predicts(beta, "beta", node="ok", calls="ok", phones="ok", data="ok")
    predicts(beta, "fs1", calls="fails", phones="fails", emergency="fails")


def test_each_remedy_improves_the_answer(machines):
    switch, alpha, beta, _ = machines
    alpha.fipple(f"switch add fs1 {switch.host.ip}:8021")
    predicts(beta, "alpha", calls="ok", phones="fails")
    own_switch.install(switch, [alpha, beta])
    switch.power_off()
    freeswitch.start(switch.host)
    predicts(beta, "alpha", node="ok", calls="ok", phones="ok")


def test_an_edge_depends_on_the_last_full_member_and_ignores_other_zones(machines):
    _, alpha, beta, edge = machines
    join(edge, alpha, "--role edge --zone east")
    status = edge.json("status")
    assert [one["name"] for one in status["machines"]] == ["edge"]
    assert status["switches"] == 0 and "fs1" not in str(status["warnings"])
    edge.fipple("carriers")
    beta.power_off()
    predicts(alpha, "alpha", branches="fails", data="fails")
