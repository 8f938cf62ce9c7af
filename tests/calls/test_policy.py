"""Restrictions, suspension and limits on concurrent calls apply along the account tree."""

import json
import time
from urllib.parse import quote

import pytest

from rig.fax_page import PDF
from rig.rest import Rest, envelope
from rig.tenant import MOBILE, deny, step
from rig.waiting import wait_for

ONE_CALL = {"resource_consuming_calls": 1}


@pytest.mark.parametrize(
    "settings",
    [{"cents": 0}, {"call_restriction": deny("national", "mobile", "international", "premium")}],
    ids=["no credit", "restricted"],
)
def test_numbers_that_only_look_free(tenant, settings):
    office = tenant(**settings)
    for number in ["11833", "0018005550123", "4412345", "1022"]:
        office.refused("101", number)
    office.connect("101", "08001234567")


@pytest.mark.parametrize("change", [{"enabled": False}, {"call_restriction": deny("mobile")}])
def test_account_above_bars_calls(tenant, change):
    reseller = tenant()
    office = tenant(above=reseller)
    office.connect("101", MOBILE)
    reseller.change("", **change)
    office.refused("102", MOBILE)


def test_disabled_account_does_not_forward(tenant):
    office = tenant()
    number = office.flow(step("resources", to_did=MOBILE))
    office.connect("customer", number)
    office.change("", enabled=False)
    office.refused("customer", number)


def test_deleted_user_cannot_transfer_outside(tenant, provider):
    office = tenant()
    user = f"users/{office.users['101']}"
    office.change(user, call_restriction=deny("mobile"))
    _, phone = office.connect("customer", "101")
    office.rest("DELETE", user)
    office.wait_until_applied()
    phone.transfer(MOBILE)
    assert phone.answer_to("REFER") == 202
    time.sleep(3)
    assert not provider.trunk.received


def test_limit_above_is_shared(tenant, provider):
    reseller = tenant(limits=ONE_CALL)
    office = tenant(above=reseller)
    for one, other, levels in [(reseller, office, []), (office, reseller, [office.id])]:
        caller, _ = one.connect("101", MOBILE)
        other.refused("101", MOBILE)
        assert sorted(provider.slots()) == sorted([provider.id, reseller.id, *levels])
        caller.hang_up()
        wait_for("the slots are free", lambda: not provider.slots())


def test_burst_gets_exactly_the_limit(tenant, provider):
    reseller = tenant(limits={"resource_consuming_calls": 3})
    offices = [reseller, tenant(above=reseller)]
    calls = [office.call("101", MOBILE) for office in offices * 4]
    wait_for("all calls are decided", lambda: all(call.status for call in calls))
    assert len(provider.trunk.received) == 3


def test_own_admin_cannot_escape_with_a_sub_account(tenant, provider):
    office = tenant(limits=ONE_CALL)
    branch = tenant(above=office)

    def send(method, path, data, headers):
        client = Rest(provider.cluster.rest["a"])
        status, body = client.raw(method, f"/v2/{path}", envelope(data), headers)
        assert status < 300, body
        return json.loads(body)

    key = office.rest("PUT", "api_keys", {"name": "admin"})["api_key"]
    login = {"X-Auth-Token": send("PUT", "api_auth", {"api_key": key}, {})["auth_token"]}
    send("PATCH", f"accounts/{branch.id}/limits", {"resource_consuming_calls": 500}, login)
    branch.wait_until_applied()
    branch.connect("101", MOBILE)
    branch.refused("102", MOBILE)


def test_faxes_probes_and_forwarded_calls_count(tenant, provider):
    reseller = tenant(limits=ONE_CALL)
    office = tenant(above=reseller)
    fax = f"faxes/raw?retries=0&from_number={quote(office.did)}101&to_number={quote(MOBILE)}"
    probe = office.add("probes", to=MOBILE)
    probed = provider.trunk.gets_call(60)
    reseller.refused("101", MOBILE)
    office.rest("DELETE", f"probes/{probe}")
    wait_for("the probe ends", lambda: probed.has_ended and not provider.slots())
    reseller.connect("101", MOBILE)
    office.refused("customer", "109")
    office.rest("POST", fax, PDF, "application/pdf")
    [sent] = wait_for("the fax ends", lambda: office.rest("GET", "faxes/outbox"))
    assert sent["status"] == "failed" and "limit of concurrent calls" in sent["error"]
    assert not provider.trunk.received
