"""A dispatcher's callback reaches the phone that dialed, and admins learn when it would not."""

import pytest

from network.lab.emergency import Site
from network.lab.pbx import Managed
from rig.peer import answers, refuses
from rig.waiting import wait_for

CALLBACK, SPARE, PSAP = "+13125550200", "+13125550201", "+13125559999"
DEAD = "callback numbers ring nobody"


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def site(kind, internet):
    """A shop on its parent's trunk."""
    with Site.open(kind, internet) as site:
        site.telco = site.trunk("ambulance", emergency=True)
        flags = "--realm shop.test --timezone America/Chicago --parent Office"
        site.shop = site.pbx.json(f"account create Shop {flags}")["id"]
        site.pbx.fipple("account features Shop")
        site.front = site.phone("101", "Shop", f"--number {CALLBACK}")
        site.dock = site.phone("102", "Shop")
        address(site, "--street '1 Main St' --city Chicago --callback 3125550200")
        site.pbx.wait_until_applied(site.shop)
        yield site


def address(site, flags):
    return site.pbx.fipple(f"emergency address Shop {flags}", check=False)


def calls_back(site, phone):
    site.reaches(site.telco.call(CALLBACK, caller=PSAP), phone, within=10)


def test_a_number_is_assigned_with_its_person_or_phone(site):
    calls_back(site, site.front)
    site.pbx.fipple("phone add Shop 300 --number +13125550300")
    assert site.pbx.json(f"route Shop {PSAP} +13125550300")["outcome"] == "internal"


def test_a_program_can_still_add_an_assigned_number(site):
    shop, office = site.shop, site.office.id
    ways = (shop, ""), (shop, "/activate"), (office, ""), (office, "/activate")
    for index, (account, action) in enumerate(ways * 2):
        add = f"phone add Shop 40{index}" if index < len(ways) else f"person add Shop 'A B{index}'"
        site.pbx.fipple(f"{add} --number +1312555040{index}")
        number = f"phone_numbers/%2B1312555040{index}"
        path = f"accounts/{account}/{number}"
        assert site.pbx.request("PUT", path, '{"data": {"state": "lost"}}')[0] == 400
        assert site.pbx.rest("GET", f"accounts/{shop}/{number}")["provisional"]
        assert site.pbx.request("PUT", path + action, '{"data": {"carrier_name": "x"}}')[0] == 201
        assert site.pbx.rest("GET", path)["carrier_name"] == "x"
        assert site.pbx.request("PUT", path, '{"data": {}}')[0] == 409


def test_a_number_in_use_elsewhere_is_not_taken(site):
    site.office.rest("PUT", f"phone_numbers/%2B{SPARE[1:]}", {"state": "in_service"})
    site.pbx.fipple(f"person add Office 'Main Desk' --number {SPARE}")
    assert "will not ring" in site.pbx.fipple(f"person add Shop 'Back Desk' --number {SPARE}")
    assert site.pbx.json(f"route Shop {PSAP} {SPARE}")["refusal"]["code"] == "foreign_number"
    assert DEAD in address(site, f"--callback {SPARE}")


def test_a_mistyped_number_is_refused(site):
    for number in "+1219555019", "+4402079460100":
        assert "not a valid phone number" in address(site, f"--callback {number}")
    shown = address(site, "--callback '(312) 555-0200'")
    assert CALLBACK in shown and "1 Main St, Chicago" in shown and DEAD not in shown


def test_a_test_call_diverts_nothing(site):
    site.reaches(site.dock.call("933"), site.telco, within=10)
    calls_back(site, site.front)


def test_the_caller_rings_first_and_then_the_callflow(site):
    site.reaches(site.dock.call("*67911"), site.telco, within=10)
    alert = site.pbx.json("emergency calls Shop")[0]
    assert (alert["number"], alert["caller_number"]) == ("911", site.dock.extension)
    away = {"do_not_disturb": {"enabled": True}, "call_forward": {"enabled": True, "number": PSAP}}
    site.pbx.rest("PATCH", f"accounts/{site.shop}/devices/{alert['device_id']}", away)
    calls_back(site, site.dock)
    site.dock.script = refuses(486)
    calls_back(site, site.front)
    site.dock.gets_call()
    site.dock.script = answers()


def test_the_switch_knows_the_caller_for_an_hour_if_no_node_does(site):
    device = site.pbx.json("emergency calls Shop")[0]["device_id"]
    # As if the node that stored it had been cut off.
    site.pbx.rest("DELETE", f"databases/account.{site.shop}/documents/emergency_caller_{device}")
    calls_back(site, site.dock)
    an_hour_ago = (int(site.pbx.api("uptime ms")) - 3_600_000) % 2**32
    site.pbx.api(f"hash insert/fipple_callers/{device}*{site.shop}/{an_hour_ago} {CALLBACK}")
    calls_back(site, site.front)
    assert "true" not in site.pbx.api("global_getvar fipple_after_emergency")


def test_a_suspended_caller_is_called_back(site, request):
    request.addfinalizer(lambda: site.change(site.shop, enabled=True))
    suspend = f"""docs put account.{site.shop} {site.shop} --merge '{{"enabled": false}}' 2>&1"""
    assert "cannot register" in site.pbx.fipple(suspend)
    site.pbx.wait_until_applied(site.shop)
    site.reaches(site.front.call("911"), site.telco, within=10)
    calls_back(site, site.front.register())
    refused = site.front.call(PSAP)
    assert wait_for("other calls are refused", lambda: refused.status) == 403


def test_removing_the_owner_warns(site):
    assert DEAD in site.pbx.fipple(f"person remove Shop {site.front.extension} 2>&1")
