"""A branch applies the policy of a parent account that it does not keep, also while cut off.
Its own numbers then still ring.

With FIPPLE_PREVIOUS, headquarters starts on that release, and is upgraded after the branch.
"""

import json
import shutil

import pytest

from network.lab import notices
from network.lab.internet import Router
from network.lab.pbx import Managed
from network.lab.tenants import Tenant
from rig.hearing import talk
from rig.installed import PREVIOUS, is_d0ed2280
from rig.waiting import wait_for

READY = "curl -sf 127.0.0.1:8000/ready && echo ready"
LONDON, BERLIN = "02079460123", "004930123456"
DID = "+442079460100"


@pytest.fixture(scope="module")
def kind():
    return Managed


def start_node(pbx, binary):
    node = pbx.host.start("node", f"{binary} node", root=False)
    wait_for("the node runs", lambda: "ready" in pbx.sh(READY, check=False))
    return node


def test_a_branch_follows_its_parent_account(kind, internet):
    hq = kind(internet.host("hq", 10))
    binary = shutil.copy(PREVIOUS, hq.host.folder / "previous") if PREVIOUS else "fipple"
    hq.sh(f"{binary} init --name hq")
    node = start_node(hq, binary)
    router = Router(internet, "router", 30, "192.168.20")
    peers, branch = router.host("peers", 20), kind(router.host("shop", 10))
    parent = Tenant(hq, peers, "holding")
    parent.restrict("international")
    shop = Tenant(hq, peers, "shop", parent, caller_id={"external": {"number": DID}})
    desk = {"module": "device", "data": {"id": shop.device}}
    shop.rest("PUT", "callflows", {"numbers": [DID], "flow": desk})
    hq.fipple(f'docs put cluster database.account.{shop.id} \'{{"zones": ["shop"]}}\'')
    token = json.loads(hq.sh(f"{binary} token create --role edge --zone shop --json"))["token"]
    branch.fipple(f"up --seed {hq.host.ip}:7400 --token {token} --name shop")
    branch.wait_until_attached()
    shop.pbx = branch
    shop.add_trunk()
    shop.register()

    def expect(number, outcome):
        wait_for(f"{number} is {outcome}", lambda: shop.route(number)["outcome"] == outcome)
        assert shop.dial(number)["outcome"] == outcome

    expect(LONDON, "outside")
    if PREVIOUS:
        if is_d0ed2280(PREVIOUS):
            notices.raised(branch, "branch_policy")
        else:
            expect(BERLIN, "refused")
        node.terminate()
        node.wait(40)
        start_node(hq, "fipple")
    expect(BERLIN, "refused")
    for is_enabled, outcome in [(False, "refused"), (True, "outside")]:
        parent.rest("PATCH", "", {"enabled": is_enabled})
        expect(LONDON, outcome)
    assert branch.request("GET", f"accounts/{parent.id}")[0] != 200
    assert "holding" not in str(branch.json("docs list cluster"))

    router.cut()
    branch.power_off()
    branch.power_on()
    wait_for("the trunk is up", lambda: branch.json("carriers")[0]["state"] == "up")
    shop.register()
    expect(BERLIN, "refused")
    expect(LONDON, "outside")
    with peers.inside():
        caller = shop.trunk.call(DID, caller="+442079460999")
    try:
        talk(caller, shop.phone.gets_call())
    finally:
        shop.trunk.forget()
        shop.phone.forget()
