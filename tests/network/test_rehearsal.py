"""What a rehearsal of the backup predicts for three faults is what real machines then do."""

import os
import signal

import pytest

from network.lab.calls import call
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from network.lab.ties import wait_for_line
from network.lab.what_if import predicts
from rig.rehearsal import failing, rehearse
from rig.waiting import wait_for

pytestmark = pytest.mark.simulator

MOBILE = "+13125550177"


@pytest.fixture(scope="module")
def kind():
    return Managed


def controller(asked):
    """The ID of the node that is attached to the branch's switch."""
    return next(one["attached_to"] for one in asked.json("switches") if one["name"] == "shop")


class Company:
    """Ada and Ben work at a branch, which calls out through the trunk at headquarters."""

    def __init__(self, internet):
        self.hq = Managed(internet.host("hq", 10))
        office = Office(self.hq)
        self.mobile = office.connect_carrier(internet)
        [trunk] = office.rest("GET", "resources")
        pinned = {"switches": [self.hq.name], "emergency": True}
        office.rest("PATCH", f"resources/{trunk['id']}", pinned)
        self.router = Router(internet, "router", 30, "192.168.20")
        self.shop = Managed(self.router.host("shop", 10))
        self.shop.join(self.hq, "--role edge --zone shop --account Office", "--name shop")
        self.ada, self.ben = (office.person(self.router) for _ in range(2))
        for number, phone in enumerate((self.ada, self.ben), 110):
            self.hq.fipple(f"person change Office 'Desk {number}' --zone shop")
            wait_for("it registers", lambda it=phone: it.register(self.shop.host.ip) == 200)
        wait_for_line(self.hq, self.shop)
        self.shop_node = controller(self.shop)
        self.hq.wait_until_applied()
        self.hq.fipple("backup backup.jsonl")
        faults = ("node on shop", "internet", f"machine {self.hq.name}")
        backup = self.hq.host.folder / "backup.jsonl"
        self.report = rehearse(backup, *(f"--fault={text}" for text in faults))

    def failing_calls(self):
        """The kinds of Ada's calls that do not carry audio both ways."""
        failed = set()
        for kind, callee, number in (
            ("internal", self.ben, None),
            ("outbound", self.mobile, MOBILE),
            ("emergency", self.mobile, "911"),
        ):
            try:
                call(self.ada, callee, number, seconds=5)
            except AssertionError as error:
                print(f"{kind}: {error}")
                failed.add(kind)
        return failed

    def predicted(self, fault):
        """The same, as the rehearsal has it. Of internal calls, only those to Ben count."""
        report = self.report["faults"][fault]
        assert not report["disagreements"]
        kinds = {kind for kind, site in failing(report) if site == "shop" and kind != "internal"}
        internal = [one for one in report["failures"] if one["kind"] == "internal calls"]
        calls = [number for one in internal if one["site"] == "shop" for number in one["calls"]]
        if {self.ben.extension, f"+{self.ben.did}"} & set(calls):
            kinds.add("internal")
        return kinds


@pytest.fixture(scope="module")
def it(internet):
    return Company(internet)


def test_the_backup_has_the_machines_and_every_call_works(it):
    assert it.report["machines"] == [f"{it.hq.name} (default)", "shop (shop)"]
    assert not it.report["failures"]
    assert it.failing_calls() == set()


def test_the_node_of_the_branch_stops(it):
    node = it.shop.json("up")["node_pid"]
    os.kill(node, signal.SIGSTOP)
    try:
        wait_for("another node takes over", lambda: controller(it.hq) not in (None, it.shop_node))
        assert it.failing_calls() == it.predicted("the node on shop stops") == set()
    finally:
        os.kill(node, signal.SIGCONT)
    it.shop.wait_until_attached()


def test_the_branch_loses_its_internet_connection(it):
    predicted = it.predicted("shop loses its internet connection")
    it.router.cut()
    try:
        wait_for("the branch controls its switch", lambda: controller(it.shop) == it.shop_node, 60)
        assert it.failing_calls() == predicted == {"outbound", "emergency"}
    finally:
        it.router.heal()
    wait_for_line(it.hq, it.shop)


def test_the_machine_at_headquarters_fails(it):
    predicted = it.predicted(f"machine {it.hq.name} fails")
    predicts(it.hq, it.hq.name, trunks="fails", emergency="fails")
    wait_for("calls work again", lambda: not it.failing_calls(), 120)
    it.hq.power_off()
    assert it.failing_calls() == predicted == {"outbound", "emergency"}
