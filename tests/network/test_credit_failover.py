"""A prepaid office on two machines. Each call costs 1.00."""

import time
from types import SimpleNamespace

import pytest

from network.lab import notices
from network.lab.calls import call
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.waiting import wait_for

MOBILE = "+13125550177"


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def site(internet):
    """The office has paid 2.00 before the second machine joins."""
    router = Router(internet, "router", 30, "192.168.10")
    office = Office(first := Managed(router.host("first", 5)))
    mobile = office.connect_carrier(internet)
    first.sh("printf 'Destination,Prefix,Rate USD,Increment\\nUS,1,1.00,60/60\\n' > rates.csv")
    first.fipple("rates import rates.csv --deck retail --for Office --yes")
    first.fipple("credit enable Office")
    first.fipple("credit pay Office 2 --id before")
    second = Managed(router.host("second", 6)).join(first, flags="--name second")
    near, far = (office.phone(router, pbx.host.ip) for pbx in (first, second))
    wait_for("the second machine has the trunk", lambda: "standby" in second.fipple("carriers"))
    return SimpleNamespace(first=first, second=second, mobile=mobile, near=near, far=far)


def each_has(site, amount):
    def pots():
        time.sleep(1)
        found = site.second.json("credit show Office")["pots"]
        return [(pot["state"], pot["free"]) for pot in found]

    wait_for(f"each switch has {amount}", lambda: pots() == [("open", amount)] * 2, 60)


def affords(site, phone, calls):
    """Asserts that so many calls work, and that the next one is refused for lack of credit."""
    for _ in range(calls):
        call(phone, site.mobile, MOBILE, seconds=5)
    mark = len(phone.log)
    phone.do("dial", MOBILE)
    wait_for("the next call is refused", lambda: "SIP/2.0 402" in phone.log[mark:])


def test_earlier_credit_is_divided_and_one_switch_can_still_spend_it_all(site):
    each_has(site, "1.00")
    affords(site, site.near, 2)


def test_a_repeated_payment_says_that_it_adds_nothing(site):
    pay = "credit pay Office 2 --id twice 2>&1"
    assert "already booked" not in site.first.fipple(pay)
    assert "already booked" in site.first.fipple(pay)
    assert "the balance is 0.00" in site.first.fipple("credit withdraw Office 2 --id once")


def test_a_refund_right_after_a_payment_gets_all_of_it(site):
    for number in range(5):
        site.first.fipple(f"credit pay Office 2 --id in-{number}")
        site.first.fipple(f"credit withdraw Office 2 --id out-{number}")
        assert site.first.json("credit show Office")["balance"] == "0.00"


def test_a_partition_with_calls_on_both_sides_does_not_overspend(site):
    site.first.fipple("credit pay Office 2 --id partition")
    each_has(site, "1.00")
    other = site.second.host.ip
    site.first.host.sh(f"""nft 'table ip cut {{
        chain inbound {{ type filter hook input priority 0; ip saddr {other} drop; }}
        chain outbound {{ type filter hook output priority 0; ip daddr {other} drop; }}
    }}'""")
    wait_for("both register", lambda: "registered" in site.second.fipple("carriers", False), 60)
    affords(site, site.near, 1)
    affords(site, site.far, 1)
    site.first.host.sh("nft delete table ip cut")
    each_has(site, "0.00")
    assert site.first.json("credit show Office")["spent"] == "4.00"
    wait_for("one registers", lambda: "standby" in site.second.fipple("carriers"), 60)


def test_a_survivor_spends_its_share_and_the_rest_returns(site):
    site.first.fipple("credit pay Office 2 --id outage")
    each_has(site, "1.00")
    site.first.power_off()
    affords(site, site.far, 1)
    site.first.power_on()
    each_has(site, "0.50")
    affords(site, site.far, 1)


def test_the_share_of_a_removed_machine_is_reported_and_recovered(site):
    site.first.fipple("credit pay Office 2 --id removal")
    each_has(site, "1.00")
    site.second.power_off()
    wait_for("it is down", lambda: "down" in site.first.fipple("members"))
    site.first.fipple("members remove second")
    site.first.sh(notices.raised(site.first, "stranded_credit")["remedy"].split("`")[1] + " --yes")
    affords(site, site.near.start(site.first.host.ip), 2)
