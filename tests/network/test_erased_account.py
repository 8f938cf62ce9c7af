"""An erased or deleted account leaves no file on a managed switch, and its phones are refused."""

import time

import pytest

from network.lab import ears
from network.lab.firm import ADDRESS, Firm, connect
from network.lab.pbx import Managed
from network.lab.strict import StrictPeer
from rig.waiting import wait_for

SETTINGS = {"phones", "routes", "gateways", "addresses", "trunk", "features"}


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def firm(internet):
    with Firm(internet, Managed(internet.host("pbx", 10))) as firm:
        yield firm.equip()


class Tenant:
    """An account with a registered phone, an emergency trunk and a queue."""

    def __init__(self, firm, name):
        self.pbx, self.name, realm = firm.pbx, name, f"{name}.example"
        self.id = self.pbx.json(f"account create {name} --realm {realm} --timezone UTC")["id"]
        login = {"realm": realm, "password": self.pbx.json(f"phone add {name} 101")["password"]}
        self.pbx.fipple(f"carrier add {name} own --server {firm.carrier.address}")
        path = f"accounts/{self.id}"
        [trunk] = self.pbx.rest("GET", f"{path}/resources")
        self.pbx.rest("PATCH", f"{path}/resources/{trunk['id']}", {"emergency": True})
        queue = {"id": self.pbx.rest("PUT", f"{path}/queues", {"name": "Sales"})["id"]}
        flow = {"numbers": ["600"], "flow": {"module": "acdc_member", "data": queue}}
        self.pbx.rest("PUT", f"{path}/callflows", flow)
        self.desk = StrictPeer(firm.host, "101", "101", (ADDRESS, 5060), **login).register()
        firm.peers.append(self.desk)
        for kind in SETTINGS:
            wait_for(f"the switch has its {kind}", lambda it=kind: f"_{it}." in self.files(), 90)

    def files(self):
        return self.pbx.sh(f"find data/switch -name '*{self.id}*'", check=False)

    def save_files(self):
        self.pbx.sh(f"tar cf {self.name}.tar {' '.join(self.files().split())}")

    def restart_with_saved_files(self):
        self.pbx.sh(f"fipple down; tar xf {self.name}.tar")
        self.pbx.power_on()

    def assert_locked_out(self):
        # `show registrations` lists a flushed registration until it would have expired.
        for command in ("sofia status profile internal reg", "sofia status"):
            wait_for(f"{command} lacks it", lambda it=command: self.id not in self.pbx.api(it), 20)
        self.desk.ask_to_register(60)
        answers = self.desk.registration.answers
        wait_for("REGISTER is refused", lambda: answers.get("REGISTER") == 403, 10)


def test_a_deleted_accounts_files_go_when_a_node_attaches(firm):
    tenant = Tenant(firm, "deleted")
    tenant.save_files()
    firm.pbx.rest("DELETE", f"accounts/{tenant.id}")
    tenant.restart_with_saved_files()
    wait_for("its files are gone", lambda: not tenant.files(), 60, 1)
    tenant.assert_locked_out()


def test_an_erasure_is_not_done_while_a_file_is_left(firm):
    pbx, tenant = firm.pbx, Tenant(firm, "stuck")
    box = f"data/switch/recordings/fipple/{tenant.id}/box"
    pbx.sh(f"mkdir -p {box}; touch {box}/uncollected.wav; chmod a-w {box}")
    pbx.fipple("erase account stuck --yes --wait 1", check=False)

    def pending():
        return [it["kind"] for it in pbx.rest("GET", "erasures")[0]["machines"] if it["reason"]]

    wait_for("only the switch is left", lambda: pending() == ["switch"], 90)
    tenant.assert_locked_out()
    pbx.sh(f"chmod u+w {box}")
    wait_for("the erasure is done", lambda: not pending(), 60)
    assert not tenant.files()


def test_an_account_is_erased_on_a_busy_day_and_stays_erased(firm):
    pbx, tenant = firm.pbx, Tenant(firm, "leaver")
    pbx.fipple("rates import rates.csv --deck leaver --for leaver --account leaver --yes")
    pbx.sh("fipple credit enable leaver; fipple credit pay leaver 5 --id first")
    wait_for("the switch has its balance", lambda: "fipple_credit" in tenant.files())
    tenant.save_files()
    # After so many edits, the switch's copies of phones are refreshed only once a minute.
    for _ in range(20):
        firm.device()
        time.sleep(1)
    pbx.fipple("erase account leaver --yes")
    assert not tenant.files()
    assert not pbx.sh("grep -rl leaver.example data/switch --exclude '*.log'", check=False)
    tenant.assert_locked_out()

    tenant.restart_with_saved_files()
    wait_for("its files are gone again", lambda: not tenant.files(), 60, 1)
    tenant.assert_locked_out()
    ears.talk(*connect(firm.phone("102").call("911"), firm.carrier))
