"""Each fault has one notice, which names the cause and ends with it. Restarts raise none."""

import contextlib
import os
import signal
import time

import pytest

from network.lab import processes
from network.lab.emergency import Carrier, Site
from network.lab.firewall import blocking
from network.lab.pbx import Managed
from rig.peer import Answer
from rig.waiting import wait_for

MOBILE = "+13125550177"
RAISED_SECONDS, CLEARED_SECONDS = 120, 60

# What the office has not set up, and the test machine's own load and disk.
UNRELATED = ("backup", "disk", "emergency_unalerted", "switch_busy", "switch_overloaded")


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def site(kind, internet):
    with Site.open(kind, internet) as site:
        site.telco = Carrier("mobile", internet.host("telco", 50), "telco.test")
        site.peers.append(site.telco)
        site.tenants_trunk("sip.telco.test")
        outside = {"numbers": ["no_match"], "flow": {"module": "resources"}}
        site.office.rest("PUT", "callflows", outside)
        site.desk, site.other = site.phone("101", flags="--number +13125550101"), site.phone("102")
        site.change(site.office.id, caller_id={"external": {"number": "+13125550101"}})
        yield site


def listed(site):
    return [it for it in site.pbx.rest("GET", "notices") if not it["key"].startswith(UNRELATED)]


def alarm(site, words):
    """Returns the notice that has these words in its title. It must be the only one."""
    began = time.monotonic()
    with contextlib.suppress(AssertionError):
        wait_for(words, lambda: any(words in it["title"] for it in listed(site)), RAISED_SECONDS, 2)
    found = listed(site)
    print(f"after {time.monotonic() - began:.0f} s:", found)
    assert len(found) == 1 and words in found[0]["title"], found
    assert site.office.id not in found[0]["title"] + found[0]["remedy"]
    return found[0]


def recovers(site):
    wait_for("the trunk registers", lambda: "\tREGED" in site.pbx.api("sofia status"), 120)
    site.telco.forget()
    site.reaches(site.desk.call(MOBILE), site.telco, within=10)
    began = time.monotonic()
    wait_for("the notice clears", lambda: not listed(site), CLEARED_SECONDS, 2)
    print(f"cleared after {time.monotonic() - began:.0f} s")


def test_a_blocked_trunk_port(site):
    with blocking(site.pbx, "trunks-in"):
        notice = alarm(site, "UDP port 5080")
        assert (notice["key"], notice["severity"]) == ("emergency_calls", "critical")
        assert "CALLS MAY FAIL" in site.pbx.fipple("status")
        assert "CALLS MAY FAIL" in site.pbx.sh("! fipple status --check")
    recovers(site)
    site.pbx.fipple("status --check")


def test_a_blocked_phone_port(site):
    with blocking(site.pbx, "sip-in"):
        notice = alarm(site, "All phones")
        assert notice["severity"] == "critical" and "5060" in notice["remedy"]
    # Unlike real phones, these never repeat a lost REGISTER.
    site.desk.register()
    site.other.register()
    recovers(site)


@pytest.mark.parametrize("status", [403, 503])
def test_a_carrier_that_refuses_calls(site, status):
    site.telco.script = [Answer(0, status)]
    for _ in range(3):
        caller = site.desk.call(MOBILE)
        wait_for("it is refused", lambda it=caller: it.status)
        caller.hang_up()
    assert "sip.telco.test (Office)" in alarm(site, f"SIP {status}")["title"]
    site.pbx.sh("! fipple status --check")
    recovers(site)


def test_the_only_gateway_keeps_a_stalled_emergency_call(site):
    site.telco.script = []
    caller, callee = site.desk.call("911"), site.telco.gets_call()
    time.sleep(20)
    assert not callee.has_ended
    caller.hang_up()
    assert alarm(site, "100 Trying")["severity"] == "critical"
    recovers(site)


def test_a_phones_wrong_password(site):
    right = site.other.register(0).password
    site.other.password = "wrong"
    site.other.ask_to_register()
    alarm(site, "wrong SIP password")
    site.other.password = right
    site.other.register()
    recovers(site)


def test_a_changed_password_is_not_taken_for_guessing(site):
    devices = site.office.rest("GET", "devices")
    device = next(it for it in devices if it["username"] == site.other.user)
    password = "another-Passw0rd-of-its-own"
    site.office.rest("PATCH", f"devices/{device['id']}", {"sip": {"password": password}})
    site.pbx.wait_until_applied()
    for _ in range(12):
        caller = site.other.call(MOBILE)
        wait_for("it is refused", lambda it=caller: it.status)
    assert "password" in alarm(site, device["name"])["remedy"]
    site.other.password = password
    site.other.register()
    recovers(site)


@pytest.mark.parametrize("what", ["before the uplink", *["switch", "node", "all"] * 3])
def test_ten_clean_restarts_raise_no_notice(site, what):
    pbx, seconds = site.pbx, 50
    if what in ("switch", "node"):
        old = processes.find(pbx, what)
        os.kill(old, signal.SIGTERM)
        wait_for(f"the {what} stops", lambda: processes.role(old) != what, 60)
        pbx.wait_until_attached()
    elif what == "all":
        pbx.fipple("down")
        pbx.power_on()
    else:
        pbx.fipple("down")
        site.router.cut()
        pbx.power_on()
        time.sleep(8)
        site.router.heal()
        seconds = 100
    site.desk.register()
    site.other.register()
    # A notice takes three rounds.
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        assert not listed(site)
        time.sleep(2)
    site.reaches(site.desk.call("911"), site.telco, within=10)


@pytest.mark.parametrize("how", [signal.SIGSTOP, signal.SIGKILL], ids=["hang", "crash"])
def test_a_crash(site, how):
    wait_for("the last one is forgotten", lambda: not listed(site), 180, 2)
    os.kill(processes.find(site.pbx, "switch"), how)
    assert alarm(site, "crashed")["severity"] == "warning"
