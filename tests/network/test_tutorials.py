"""Follows docs/start.md and docs/tutorials, and makes the calls that they ask the reader for."""

import re
import time

import pytest

from network.lab import manual
from network.lab.calls import (
    CALL_SECONDS,
    PERIOD_SECONDS,
    call,
    dialing,
    leave_message,
    play_message,
    talk,
)
from network.lab.internet import Router
from network.lab.office import mobile_phone, start_carrier
from network.lab.pbx import Managed
from network.lab.phone import Phone
from network.lab.reader import Reader, compare
from network.lab.receivers import Receivers
from rig.waiting import wait_for

MAIN, ADA, BAKERY, MOBILE = "13125550100", "13125550101", "13125550150", "3125550177"
FRONT_DESK = "frontdesk@office.example"


class Site:
    """What the pages tell the reader to have at hand."""

    def __init__(self, internet):
        self.router = Router(internet, "router", 10, "192.168.1")
        self.alpha = Managed(self.router.host("alpha", 10))
        self.beta = Managed(self.router.host("beta", 11))
        for machine in (self.alpha, self.beta):
            machine.prepare()
            machine.host.environment["TZ"] = "America/Chicago"
        self.emails = Receivers(self.router.host("relay", 25)).emails
        self.telco = start_carrier(internet)
        internet.publish(f"sip.telco.example. 30 IN A {self.telco.ip}")
        self.mobile = mobile_phone(internet, self.telco)
        self.reader = Reader(self.alpha.host, self.beta.host)

    def open(self, page):
        self.reader.open(manual.read(page))
        return self.reader

    def phone(self, name, number, printed):
        """A phone that knows only what `fipple person add` has printed."""
        login = dict(re.findall(r"(?m)^  (\S.*?)  +(\S+)", printed))
        phone = Phone(self.router.host(name, number), login | {"realm": login["domain"]})
        return phone.start(login["outbound proxy"])

    def documents(self, account, collection):
        """The name and REST path of each."""
        (found,) = (it for it in self.alpha.rest("GET", "accounts") if it["name"] == account)
        path = f"accounts/{found['id']}/{collection}"
        return [(it["name"], f"{path}/{it['id']}") for it in self.alpha.rest("GET", path)]

    def set_open(self, is_open):
        """Overrides hours and holidays, because the test runs at any time."""
        for name, path in self.documents("Office", "temporal_rules"):
            self.alpha.rest("PATCH", path, {"enabled": is_open and name == "Open"})

    def dialed(self):
        """The number and the caller ID of each INVITE that the trunk has sent."""
        log = (self.telco.folder / "log/freeswitch.log").read_text(errors="replace")
        invite = r"INVITE sip:\+?(\d+)@sip.telco.example.*\n(?:.+\n)*?"
        return re.findall(invite + r"P-Asserted-Identity: .*sip:\+(\d+)", log)

    def call_mobile(self, phone, caller_id, seconds=PERIOD_SECONDS):
        call(phone, self.mobile, MOBILE, seconds)
        assert self.dialed()[-1] == (f"1{MOBILE}", caller_id)

    def call_in(self, number, phone):
        call(self.mobile, phone, number, PERIOD_SECONDS)

    def emergency_test(self, phone, callback, street, recipient):
        """The mobile stands in for the carrier's recording."""
        before = len(self.emails(recipient))
        call(phone, self.mobile, "933", PERIOD_SECONDS)
        assert self.dialed()[-1] == ("933", callback)
        alert = wait_for("the alert arrives", lambda: self.emails(recipient)[before:], 60)[-1]
        assert alert["Subject"].startswith("TEST") and street in alert.get_content()


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def site(internet):
    return Site(internet)


def test_two_ringing_phones(site):
    page = site.open("start.md")
    *_, ada, ben = page.until("Enter the settings on two phones")
    site.ada, site.ben = site.phone("ada", 101, ada), site.phone("ben", 102, ben)
    page.until("From Ada's phone, dial 102.")
    call(site.ada, site.ben, "102", PERIOD_SECONDS)
    page.finish()


@pytest.mark.parametrize(
    ("right", "wrong", "complaint"),
    [
        ("Okafor     registered", "Okafor     offline", "the page shows"),
        ("fipple phones Office", "fipple phones --office", "unexpected argument"),
        ("dial 102", "dial 103", "does not continue with"),
    ],
    ids=["output", "command", "call"],
)
def test_a_wrong_page_fails(site, right, wrong, complaint):
    page = Reader(site.alpha.host, patience_s=0)
    page.open(manual.read("start.md").partition("Enter the settings")[2].replace(right, wrong))
    with pytest.raises(AssertionError, match=complaint):
        page.until("From Ada's phone, dial 102.")


def test_a_page_cannot_leave_out_a_warning():
    compare("Saved.\n...", "Saved.\nDone.")
    with pytest.raises(AssertionError):
        compare("Saved.\n...", "Saved.\nwarning: no route\nDone.")


def test_a_trunk_a_main_number_and_an_emergency_test(site):
    page, ada, ben, mobile = site.open("tutorials/trunk.md"), site.ada, site.ben, site.mobile
    page.until(f"From Ben's phone, dial {MOBILE}. The mobile shows the main number.")
    site.call_mobile(ben, MAIN, CALL_SECONDS)

    page.until("During business hours, press 1 to ring Ada and Ben.")
    site.set_open(True)
    marks = {phone: len(phone.log) for phone in (ada, ben)}
    with dialing(mobile, MAIN):
        wait_for("the IVR answers", mobile.is_talking)
        time.sleep(2)
        assert ada.is_idle() and ben.is_idle()
        mobile.do("sndcode", "1")
        wait_for("both ring", lambda: all("INVITE sip:" in it.log[marks[it] :] for it in marks), 10)
        wait_for("one gets the call", lambda: time.sleep(1) or ada.is_idle() != ben.is_idle())
        talk((mobile, ben if ada.is_idle() else ada), seconds=PERIOD_SECONDS)

    page.until("At other times, leave a message, and dial `*98100` on Ben's phone")
    site.set_open(False)
    leave_message(mobile, MAIN)
    play_message(ben, mobile, "*98100")

    page.until("From Ben's phone, dial 933.")
    site.emergency_test(ben, ADA, "1 Main St", FRONT_DESK)
    page.until("call the callback number. Ada's phone rings.")
    site.call_in(ADA, ada)
    page.finish()


def test_add_a_machine_and_pull_the_plug(site):
    page, ada, ben = site.open("tutorials/second-machine.md"), site.ada, site.ben
    backup = f"{site.beta.host.ip}:5060"
    page.until(f"enter {backup} as the backup server, and set the registration expiry to 60")
    for phone in (ada, ben):
        phone.start(phone.login["outbound proxy"], backup=backup, regint=60)

    page.until("Cut alpha's power")
    with site.router.unplugged(site.alpha.host):
        cut = time.monotonic()
        site.alpha.power_off()
        page.until("Give the phones two minutes from the power cut.")
        elapsed = time.monotonic() - cut
        assert elapsed < 60, "the trunk moves within a minute"
        wait_for("they move", lambda: ada.select_line() == ben.select_line() == 1, 120 - elapsed)
        page.until("From Ada's phone, dial 102.")
        call(ada, ben, "102", PERIOD_SECONDS)
        page.until("From Ben's phone, call your mobile.")
        ben.select_line()
        site.call_mobile(ben, MAIN)
        page.until("From the mobile, call Ada's DID.")
        site.call_in(ADA, ada)
        page.until("Repeat the [emergency test]")
        ben.select_line()
        site.emergency_test(ben, ADA, "1 Main St", FRONT_DESK)
        page.until("Turn alpha on.")

    page.until("wait ten seconds")
    time.sleep(10)
    page.until("The phones return to alpha over the next few minutes. Call Ada's DID once more")
    wait_for("they return", lambda: all(ada.lines() + ben.lines()), 300)
    site.call_in(ADA, ada)
    page.finish()


def test_a_first_reseller(site):
    page = site.open("tutorials/reseller.md")
    shop = site.phone("shop", 103, page.until("Set up the phone")[-1])

    page.until("call your mobile. It does not ring.")
    before = site.dialed()
    with dialing(shop, MOBILE):
        wait_for("the call is refused", lambda: "SIP/2.0 402" in shop.log)
    assert site.dialed() == before

    page.until("call Bakery's DID from the mobile, and run the [emergency test]")
    site.call_in(BAKERY, shop)
    site.emergency_test(shop, BAKERY, "2 Oak St", "owner@bakery.example")

    page.until("Call the mobile again")
    site.call_mobile(shop, BAKERY)
    page.finish()


def test_the_resellers_customer_cannot_present_the_providers_number(site):
    ((_, phone),) = site.documents("Bakery", "devices")
    site.alpha.rest("PATCH", phone, {"caller_id": {"external": {"number": f"+{MAIN}"}}})
    assert f"caller ID +{BAKERY}" in site.alpha.fipple(f"route Bakery 101 {MOBILE}")


def test_no_page_has_called_a_dispatcher(site):
    assert {number for number, _ in site.dialed()} == {f"1{MOBILE}", "933"}
