"""Blacklists and SMS limits hold however a call or message arrives."""

import json

import pytest

from network.lab.emergency import Site
from network.lab.pbx import Managed
from rig.waiting import wait_for

OWN, SHOP, CUSTOMER = "+13125550200", "+13125550201", "+13125559999"


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def site(kind, internet):
    with Site.open(kind, internet) as site:
        site.telco, site.desk = site.trunk("102"), site.phone("101", flags=f"--number {OWN}")
        yield site


def test_a_withheld_caller_is_anonymous_despite_an_asserted_number(site):
    made = site.office.rest("PUT", "blacklists", {"name": "Hidden", "should_block_anonymous": True})
    site.change(site.office.id, blacklists=[made["id"]])
    asserted = f"P-Asserted-Identity: <sip:{CUSTOMER}@telco.test>"
    site.reaches(site.telco.call(OWN, caller=CUSTOMER, headers=[asserted]), site.desk, within=10)
    call = site.telco.call(OWN, caller="anonymous", headers=[asserted, "Privacy: id"])
    wait_for("the call is rejected", lambda: call.status in (403, 603), 10)


def test_sub_accounts_share_the_daily_sms_limit(site):
    smpp = {"server": site.host.ip, "system_id": "pbx", "password": "secret"}
    site.office.rest("PUT", "resources", {"name": "SMSC", "gateways": [], "smpp": smpp})
    shop = site.pbx.json("account create Shop --realm shop.test --parent Office")["id"]
    site.pbx.fipple(f"phone add Shop 300 --number {SHOP}")
    site.office.rest("POST", "limits", {"sms_per_day": 2})
    site.pbx.rest("POST", f"accounts/{shop}/limits", {"sms_per_day": -1})

    def send(account, number):
        body = json.dumps({"data": {"from": number, "to": CUSTOMER, "body": "Hello"}})
        return site.pbx.request("PUT", f"accounts/{account}/sms", body)

    replies = [send(*it) for it in [(site.office.id, OWN), (shop, SHOP)] * 2]
    assert [status for status, _ in replies] == [201, 201, 403, 403], replies
