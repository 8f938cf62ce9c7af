"""Each emergency call alerts the office once, with who called, from where, and the callback."""

import contextlib
import json
import os
import signal
import time
from pathlib import Path

import pytest

from network.lab.calls import call, connected, talk
from network.lab.hosts import USER, run
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from network.lab.receivers import Receivers
from rig.waiting import wait_for

MAIN, SHOP = "+13125550100", "+13125550199"
GUARD = "guard@office.test"


@pytest.fixture(scope="module")
def kind():
    return Managed


class Company:
    def __init__(self, internet, hq):
        self.internet, self.hq, self.office = internet, hq, Office(hq)
        self.receivers, self.calls = Receivers(internet.host("receivers", 70)), 0
        hq.rest("PATCH", f"accounts/{self.office.id}", {"country": "US"})
        self.ada = self.office.phone(internet)

    def problems(self, account="Office"):
        found = self.hq.json(f"emergency show {account}")["problems"]
        return {one["key"].split("/")[0].removeprefix("emergency_") for one in found}

    def shown(self, pbx):
        return pbx.rest("GET", f"accounts/{self.office.id}/emergency_calls")

    def counts(self):
        lists = self.receivers.events, self.receivers.emails(GUARD), self.shown(self.hq)
        return [len(one) for one in lists]

    def alert(self, seconds=15):
        """Waits for exactly one more alert each way, and returns the webhook's and the email."""
        self.calls += 1
        wait_for("the alert arrives", lambda: min(self.counts()) >= self.calls, seconds)
        assert self.counts() == [self.calls] * 3
        event = self.receivers.events[-1]
        print(f"alerted {time.time() - event['started_at_ms'] / 1000:.1f} s after dialing")
        return event, self.receivers.emails(GUARD)[-1]


@pytest.fixture(scope="module")
def it(internet, request):
    hq = Managed(internet.host("hq", 10))
    hq.data.mkdir()
    run("mount", "-t", "tmpfs", "-o", f"size=100m,mode=700,uid={USER}", "tmpfs", hq.data)
    request.addfinalizer(lambda: run("umount", "--lazy", hq.data))
    return Company(internet, hq)


@contextlib.contextmanager
def dialing(phone, number):
    phone.do("dial", number)
    try:
        yield
    finally:
        phone.do("hangup")


def test_the_admin_is_told_what_is_missing(it):
    # Ada presents a DID that no trunk delivers yet.
    assert it.problems() == {"route", "callback", "unreachable", "address", "recipients"}
    address = "emergency address Office --street '1 Main St' --city Chicago --callback"
    assert "not a valid phone number" in it.hq.fipple(f"{address} 101", check=False)
    it.hq.fipple(f"{address} {MAIN}")
    assert "unreachable" in it.problems()
    it.office.rest("PUT", f"phone_numbers/%2B{MAIN[1:]}", {"state": "in_service"})
    it.hq.fipple(f"person change Office {it.ada.extension} --number {MAIN}")
    place = f"emergency phone Office {it.ada.extension}"
    assert "no site" in it.hq.fipple(f"{place} --site nowhere", check=False)
    it.hq.fipple(f"{place} --room 'Büro 4'")
    it.hq.fipple(f"emergency notify Office {it.ada.extension}")
    assert "recipients" in it.problems()
    it.hq.fipple(f"person change Office {it.ada.extension} --email ada@office.test")
    print(it.hq.fipple(f"emergency notify Office {GUARD} {it.ada.extension}"))
    assert it.problems() == {"route", "alerts"}

    server = it.receivers.host.ip
    mail = {"server": f"{server}:25", "encryption": "none", "from": "pbx@office.test"}
    it.hq.fipple(f"docs put cluster email '{json.dumps(mail)}'")
    it.hq.fipple(f"account allow Office {server}:80")
    hook = {"name": "Siren", "uri": f"http://{server}/", "hook": "emergency_call", "format": "json"}
    it.office.rest("PUT", "webhooks", hook)
    it.hq.rest("PATCH", f"accounts/{it.office.id}", {"notice_email": "admin@office.test"})
    assert it.problems() == {"route"}

    it.hq.rest("PUT", f"accounts/{it.office.id}", {"name": "Tenant", "country": "US"})
    it.hq.fipple("person add Tenant 'Front Desk'")
    assert it.problems("Tenant") == {"route", "callback", "recipients"}


def test_a_call_that_cannot_connect_alerts_too(it):
    with dialing(it.ada, "911"):
        event, mail = it.alert()
    assert (event["number"], event["is_test"], event["user_name"]) == ("911", False, "Desk 110")
    assert (event["address"], event["callback_number"]) == ("1 Main St, Büro 4, Chicago", MAIN)
    assert mail["Subject"] == "EMERGENCY CALL: Desk 110 dialed 911 at Office"
    assert event["address"] in mail.get_content() and MAIN in mail.get_content()
    wait_for("the named user gets it", lambda: it.receivers.emails("ada@office.test"))


def test_a_test_call_is_marked(it):
    it.hq.fipple("switch set --emergency-test-number 933")
    it.mobile = it.office.connect_carrier(it.internet)
    assert it.hq.json("emergency show Office")["switches"][0]["test_number"] == "933"
    assert it.problems() == set()
    assert it.problems("Tenant") == {"callback", "recipients"}, "only the route is inherited"
    with dialing(it.ada, "933"):
        event, mail = it.alert()
    assert event["is_test"] and mail["Subject"].startswith("TEST")
    wait_for("the call ends", it.mobile.is_idle)


def test_an_admins_own_carrier_ends_the_warning(it):
    it.hq.fipple("switch set --emergency-gateway default")
    wait_for("the route is gone", lambda: it.problems() == {"route"})
    carrier = it.office.rest("GET", "resources")[0]["id"]
    it.office.rest("PATCH", f"resources/{carrier}", {"emergency": True})
    wait_for("the route is back", lambda: not it.problems())
    assert "route" not in it.problems("Tenant")
    assert "emergency calls fail" not in str(it.hq.rest("GET", "cluster/warnings"))


def test_a_route_that_the_switch_cannot_write_works_too(it):
    def files():
        return it.hq.api("lua fipple_carriers.lua list txt").count(f"routes.{it.office.id}")

    carrier = "resources/" + it.office.rest("GET", "resources")[0]["id"]
    stored = Path(it.hq.api("global_getvar storage_dir").strip())
    stored /= f"fipple_routes.{it.office.id}.txt"
    wait_for("the route is stored", lambda: "fallbacks" in stored.read_text())
    it.office.rest("PATCH", carrier, {"emergency": False})
    wait_for("the route is gone", lambda: "fallbacks" not in stored.read_text())
    obstacle = stored.with_suffix(".txt.new")
    obstacle.mkdir()
    it.office.rest("PATCH", carrier, {"emergency": True})
    wait_for("the switch has a copy in memory", lambda: files() == 2, 10)
    call(it.ada, it.mobile, "911", seconds=5)
    it.alert()
    assert "fallbacks" not in stored.read_text()
    obstacle.rmdir()
    wait_for("the file replaces the copy in memory", lambda: files() == 1)
    assert "fallbacks" in stored.read_text()


def test_a_full_disk_stops_neither_the_call_nor_the_console(it):
    assert "No space left" in it.hq.sh("cat /dev/zero >data/filler", check=False)
    with connected(it.ada, "911", it.mobile):
        talk((it.ada, it.mobile), seconds=5)
        assert len(it.shown(it.hq)) == it.calls + 1
    it.hq.sh("rm data/filler")
    it.alert(60)


def test_a_call_without_nodes_alerts_after_a_power_cut(it):
    # What a node has sent in its last two seconds is sent again.
    time.sleep(3)
    started = it.hq.json("up")
    for name in ("keeper_pid", "node_pid"):
        os.kill(started[name], signal.SIGKILL)
    mark = len(it.mobile.log)
    call(it.ada, it.mobile, "911", seconds=5)
    assert MAIN[1:] in it.mobile.log[mark:]
    assert len(it.receivers.events) == it.calls
    it.hq.power_off()
    it.hq.power_on()
    it.alert(40)


def test_a_branch_alerts_with_its_own_address_even_while_cut_off(it):
    router = Router(it.internet, "router", 30, "192.168.20")
    branch = Managed(router.host("shop", 10))
    branch.join(it.hq, "--role edge --zone shop --account Office", "--name shop")
    ben = it.office.person(router)
    it.hq.fipple(f"person change Office {ben.extension} --zone shop")
    wait_for("the branch lacks an address", lambda: "site" in it.problems())
    address = f"--street '2 Oak St' --city Evanston --callback {SHOP}"
    it.hq.fipple(f"emergency address Office --site shop {address}")
    assert "site" not in it.problems()
    wait_for("Ben registers", lambda: ben.register(branch.host.ip) == 200)
    with dialing(ben, "112"):
        event, _ = it.alert()
    assert (event["address"], event["callback_number"]) == ("2 Oak St, Evanston", SHOP)

    router.cut()
    with dialing(ben, "911"):
        wait_for("the branch shows it", lambda: it.shown(branch)[0]["number"] == "911", 15)
    wait_for("it is stored", lambda: branch.api("lua fipple_alert.lua list") == "+OK", 40)
    router.heal()
    assert it.alert(150)[0]["site"] == "shop"
    print(it.hq.fipple("emergency calls Office"))


def test_the_admin_gets_an_email_when_the_carrier_is_down(it):
    def subjects():
        return " ".join(mail["Subject"] for mail in it.receivers.emails("admin@office.test"))

    next(host for host in it.internet.lab.hosts if host.name == "telco").power_off()
    it.hq.api("sofia profile external register all")
    wait_for("the notice arrives", lambda: "carriers are down" in subjects(), 200)
    assert "route" in it.problems("Tenant")
    assert it.counts() == [it.calls] * 3
