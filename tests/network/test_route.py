"""`fipple route` agrees with what a trunk receives, and no barred number gets there."""

import json
import time

import pytest

from network.lab import notices
from network.lab.office import Office
from network.lab.pbx import Managed
from network.lab.tenants import Tenant, user_part
from rig.peer import Answer
from rig.waiting import wait_for

LONDON, BERLIN = "02079460123", "004930123456"


def caller_id(number):
    return {"caller_id": {"external": {"number": number}}}


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def tenant(kind, internet):
    pbx, peers = Office(kind(internet.host("pbx", 10))).pbx, internet.host("peers", 20)

    def add(name, flags="", parent=None, number="+442079460100", **fields):
        one = Tenant(pbx, peers, name, parent, **caller_id(number), **fields).register()
        if not parent:
            one.add_trunk(flags=flags)
        return one

    return add


@pytest.fixture(scope="module")
def provider(tenant):
    return tenant("provider", "--format strip_plus --prefix 77")


@pytest.fixture(scope="module")
def shop(tenant, provider):
    return tenant("shop", parent=provider, number="+442079460177")


def test_a_sub_account_inherits_the_default_route(shop):
    route = shop.dial(LONDON)
    assert (route["class"], route["rule"]["kind"]) == ("national", "inherited")
    assert "telco: dials 77442079460123, caller ID 442079460177" in shop.pbx.fipple(
        f"route shop Desk {LONDON}"
    )
    assert shop.route(LONDON, caller="+447700900123")["refusal"]["code"] == "unassigned"


@pytest.mark.parametrize("number", ["5355501234", "881612345678", "449098790123", "4930123456"])
def test_no_spelling_gets_around_a_parents_restriction(provider, shop, number):
    provider.restrict("international")
    for prefix in ["00", "", "14100"]:
        assert shop.refusal(prefix + number), prefix


def test_a_refusal_names_whose_setting_it_is(provider, shop):
    provider.restrict("international")
    assert "international of provider)" in shop.pbx.fipple(f"route shop Desk {BERLIN}")


@pytest.mark.parametrize("number", ["+4407400123456", "14107400123456", "07400123456#"])
def test_a_respelled_number_is_not_shown_as_forwarded(shop, number):
    route = shop.route(number)
    assert (route["number"], route["class"]) == ("+447400123456", "mobile")
    assert route["legs"][0]["is_private"] == number.startswith("141")
    assert "forwards" not in shop.pbx.fipple(f"route shop Desk '{number}'")


def summary(shop, number):
    def record():
        records = shop.pbx.rest("GET", f"records?account={shop.id}")
        return next((one for one in records if one["destination_number"] == number), None)

    uuid = wait_for("the call has a record", record)["uuid"]
    return shop.pbx.json(f"calls story {uuid}")["summary"]


def test_the_timeline_says_why(provider, shop):
    assert shop.dial(BERLIN)["refusal"]["message"] in summary(shop, BERLIN)
    provider.rest("PATCH", "limits", {"resource_consuming_calls": 1})
    first, second = provider.call(LONDON), shop.call("02079460125")
    first.hang_up()
    provider.rest("PATCH", "limits", {"resource_consuming_calls": 10})
    assert (first.status, second.status) == (200, 403)
    assert "A parent account has reached its call limit of 1" in summary(shop, "02079460125")


def test_a_refused_transfer_leaves_the_call_up(shop):
    call = shop.call(LONDON)
    far = shop.trunk.gets_call()
    [uuid] = [one["uuid"] for one in shop.rest("GET", f"devices/{shop.device}/channels")]

    def transfer(target):
        data = json.dumps({"data": {"action": "transfer", "target": target}})
        status, body = shop.pbx.request("POST", f"accounts/{shop.id}/channels/{uuid}", data)
        return status, json.loads(body)["data"].get("reason")

    assert transfer(BERLIN) == (403, "restricted")
    assert transfer("*555") == (403, "unassigned")
    since = time.monotonic()
    time.sleep(2)
    assert "mobile" in call.sound.heard(since) and "101" in far.sound.heard(since)
    assert transfer("02079460124") == (200, None)
    assert user_part(shop.trunk.gets_call().request.start) == "77442079460124"
    call.hang_up()


def test_feature_codes_patterns_and_forwarding(shop):
    def add(module, data, **match):
        shop.rest("PUT", "callflows", {"flow": {"module": module, "data": data}, **match})

    add("privacy", {}, patterns=[r"^\*31(\d+)$"])
    assert shop.dial(f"*31{LONDON}")["legs"][0]["is_private"]
    assert shop.refusal(f"*31{BERLIN}") == "restricted"

    add("do_not_disturb", {"action": "activate"}, numbers=["*555"])
    before = shop.rest("GET", f"devices/{shop.device}")
    assert shop.route("*555")["rule"]["module"] == "do_not_disturb"
    assert shop.rest("GET", f"devices/{shop.device}") == before

    sip = {"username": "202", "password": "another-secret"}
    other = shop.rest("PUT", "devices", {"name": "Till", "sip": sip})["id"]
    add("device", {"id": other}, numbers=["202"])
    assert shop.route("202")["outcome"] == "internal"
    forward = {"enabled": True, "number": "07400123456", "require_keypress": False}
    shop.rest("PATCH", f"devices/{other}", {"call_forward": forward})
    assert shop.dial("202")["legs"][0]["class"] == "mobile"


def test_emergency_and_test_numbers(provider, shop):
    [trunk] = provider.rest("GET", "resources")
    provider.rest("PATCH", f"resources/{trunk['id']}", {"emergency": True})
    shop.pbx.fipple("switch set --emergency-test-number 17070")
    wait_for("the switch has both", lambda: shop.route("17070")["outcome"] == "emergency")
    for number, is_test in [("999", False), ("17070", True)]:
        route = shop.dial(number)
        assert (route["outcome"], route["rule"]["is_test"]) == ("emergency", is_test)


def test_trunks_are_tried_in_the_order_shown(tenant):
    us = tenant("us", "--order 1 --format npan", country="US", number="+13125550100")
    first, first.script = us.trunk, [Answer(0, 503)]
    us.add_trunk("backup", "--order 2 --prefix 1234 --format 1npan")
    trunks = us.dial("3125550177")["legs"][0]["trunks"]
    assert [one["name"] for one in trunks] == ["telco", "backup"]
    assert user_part(first.gets_call().request.start) == trunks[0]["dials"]
    us.restrict("international")
    assert us.refusal("12844941234") == "restricted", "the British Virgin Islands"


def test_a_trunk_that_the_switch_lacks_is_down(tenant):
    one = tenant("unapproved")
    [trunk] = one.rest("GET", "resources")
    one.pbx.fipple(f"docs put account.{one.id} {trunk['id']} --merge '{{\"pvt_addresses\": []}}'")
    wait_for("it is down", lambda: one.route(LONDON)["legs"][0]["trunks"][0]["is_down"])
    assert one.refusal(LONDON) == "trunks_down"


def test_premium_and_unpaid_calls_are_refused(tenant):
    uk = tenant("uk")
    for number in ["09098790123", "14109098790123", "003531520123456", "0037190123456"]:
        assert uk.refusal(number), number
    uk.import_rates("UK,44,0.02", "Directory,44118,3", "South Africa,27,0.30")
    uk.pbx.fipple(f"credit enable {uk.id}")
    assert uk.refusal("118118")
    assert [uk.refusal(number) for number in [LONDON, "0027801234567"]] == ["no_credit"] * 2


def test_australian_service_numbers_have_their_price(tenant):
    au = tenant("au", country="AU", number="+61255501234")
    assert au.dial("1800123456")["legs"][0]["trunks"][0]["dials"] == "+611800123456"
    au.import_rates("Australia,61,0.02", "Australia 13,6113,0.25", "USA,1,0.01")
    price = au.dial("1300123456")["legs"][0]["price"]
    assert (price["destination"], price["per_minute"]) == ("Australia 13", "0.25")
    records = f"records?account={au.id}"
    wait_for("the CDR has that rate", lambda: "Australia 13" in str(au.pbx.rest("GET", records)))


def test_nobody_in_peru_gets_the_number_of_the_police(shop):
    shop.pbx.fipple("account create Lima --realm lima.example --timezone America/Lima")
    people = [shop.pbx.json(f"person add Lima 'Desk {number}'") for number in range(5)]
    assert "105" not in [person["extension"] for person in people]


def test_a_sub_accounts_calls_raise_its_parents_fraud_alarm(provider, shop):
    provider.rest("PATCH", "limits", {"fraud": {"calls": 1, "stop": True}})
    shop.rest("PATCH", "limits", {"fraud": {"calls": 0}, "resource_consuming_calls": 500})
    calls = [shop.call(LONDON) for _ in range(2)]
    wait_for("the alarm is raised", lambda: provider.rest("GET", "fraud")["is_raised"], 60)
    assert shop.refusal(LONDON) == "fraud_alarm"
    assert shop.refusal("999") is None
    for call in calls:
        call.hang_up()


def test_notices_name_a_foreign_caller_id_and_a_capped_limit(provider, shop):
    assert "+442079460177" in notices.raised(shop.pbx, f"foreign_caller_id/{shop.id}")["title"]
    shop.rest("PUT", "phone_numbers/%2B442079460177", {"name": "Shop"})
    assert "shop" in notices.raised(shop.pbx, f"parent_limit/{provider.id}")["title"]
    notices.cleared(shop.pbx, f"foreign_caller_id/{shop.id}")


@pytest.mark.parametrize(("number", "module"), [("610", "voicemail"), ("611", "receive_fax")])
def test_a_step_that_records_takes_the_call(tenant, number, module):
    office = tenant(f"office{number}", number=f"+442079460{number}")
    box = office.rest("PUT", "vmboxes", {"name": "Night", "mailbox": "610"})
    flow = {"module": module, "data": {"id": box["id"]} if module == "voicemail" else {}}
    office.rest("PUT", "callflows", {"numbers": [number], "flow": flow})
    assert not office.route(number).get("refusal")
