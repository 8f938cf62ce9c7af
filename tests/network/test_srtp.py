"""Phones that demand, offer or lack SRTP, behind a router, with and without `enforce_security`."""

import pytest

from network.lab.calls import call, connected, talk
from network.lab.internet import Router
from network.lab.office import Office
from rig.waiting import wait_for

DEMANDS, OFFERS = {"mediaenc": "srtp-mand"}, {"mediaenc": "srtp"}


@pytest.fixture(scope="module")
def office(kind, internet):
    return Office(kind(internet.host("pbx", 10)))


@pytest.fixture(scope="module")
def home(internet):
    return Router(internet, "home", 21, "192.168.1")


def enforcing(office, home, **options):
    phone, media = office.person(home), {"encryption": {"enforce_security": True}}
    office.rest("PATCH", f"devices/{phone.login['id']}", {"media": media})
    return phone.start("pbx.test", **options)


def test_enforcing_devices_encrypt(office, home):
    phones = [enforcing(office, home, **DEMANDS) for _ in range(2)]
    call(*phones)
    assert all("SRTP is Enabled" in phone.log for phone in phones)


def test_a_phone_that_demands_srtp_can_be_called(office, home):
    caller, callee = office.phone(home), office.phone(home, **DEMANDS)
    call(caller, callee)
    mark = len(callee.log)
    call(caller, callee)
    assert "SIP/2.0 488" not in callee.log[mark:], "the switch forgot what the phone wants"
    assert "SRTP is Enabled" in callee.log[mark:]


def test_phones_with_optional_srtp_talk_and_renegotiate(office, home):
    caller, callee = (office.phone(home, **OFFERS) for _ in range(2))
    with connected(caller, callee.extension, callee):
        for phone in (caller, callee):
            phone.reinvite()
        talk((caller, callee))
    assert "SIP/2.0 488" not in caller.log + callee.log


@pytest.fixture(scope="module")
def mobile(office, internet):
    return office.connect_carrier(internet)


@pytest.mark.parametrize("options", [{}, OFFERS, DEMANDS], ids=["lacks", "offers", "demands"])
def test_an_enforcing_device_reaches_911_with_any_offer(office, home, mobile, options):
    call(enforcing(office, home, **options), mobile, "911")


@pytest.mark.parametrize("options", [{}, OFFERS], ids=["lacks", "offers"])
def test_an_enforcing_device_makes_no_other_call_in_the_clear(office, home, options):
    caller = enforcing(office, home, **options)
    caller.do("dial", office.phone(home).extension)
    wait_for("the switch refuses the offer", lambda: "SIP/2.0 488" in caller.log)
