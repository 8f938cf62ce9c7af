"""Every way of calling an emergency number takes one path, with the trunk's settings."""

import json
import time

import pytest

from network.lab import notices
from network.lab.emergency import FAILOVER_SECONDS, SETTLE_SECONDS, Site, rings
from network.lab.pbx import Managed
from network.lab.ties import wait_for_line
from rig.hearing import talk
from rig.peer import RINGS, SILENT, Answer, answers
from rig.script_errors import DELIBERATE
from rig.waiting import wait_for

CALLBACK, DID, MOBILE = "+4930123999", "+4930123101", "+4915112345678"
REFUSES = [Answer(0, 503)]


def settings(prefix):
    headers = {"X-Token": f"token{prefix}"}
    return {"prefix": prefix, "caller_id_format": "national", "custom_sip_headers": headers}


@pytest.fixture(scope="module")
def office(kind, internet):
    """A German office. Its ordinary calls take a trunk that is no emergency route."""
    with Site.open(kind, internet) as site:
        site.pstn = site.trunk("customer", weight_cost=1)
        site.first = site.trunk("ambulance", settings("1234"))
        site.second = site.trunk("second ambulance", settings("77"), emergency=True)
        site.desk, site.other = site.phone("101", flags=f"--number {DID}"), site.phone("102")
        child = {"name": "Tenant", "realm": "tenant.test", "country": "US"}
        site.child = site.pbx.rest("PUT", f"accounts/{site.office.id}", child)["id"]
        site.tenant = site.phone("103", "Tenant")
        site.office.rest("PUT", f"phone_numbers/{CALLBACK}", {"name": "Callback"})
        site.change(
            site.office.id,
            country="DE",
            caller_id={"emergency": {"number": CALLBACK}},
            pvt_emergency_gateway=site.first.gateway,
        )
        yield site


@pytest.fixture
def site(office):
    yield office
    for peer in office.peers:
        peer.forget()
    # Until the switch has released their legs.
    time.sleep(0.5)
    # A switch without a free session refuses REGISTER too, and the tests cannot wait for a retry.
    for peer in office.peers:
        if peer.registration.answers.get("REGISTER") == 503:
            peer.register()


def takes_the_path(site, caller, number, trunk=None, **options):
    invite = site.reaches(caller, trunk or site.first, **options)
    prefix = "77" if trunk is site.second else "1234"
    assert f"sip:{prefix}{number}@" in invite.start
    assert invite.header("X-Token") == f"token{prefix}"
    assert "sip:030123999@" in invite.header("From")


def inbound(site, phone=None, did=DID):
    """Returns the outside party's call and the phone's."""
    calls = site.pstn.call(did, caller=MOBILE), (phone or site.desk).gets_call()
    talk(*calls)
    return calls


def outbound(site):
    calls = site.desk.call(MOBILE), site.pstn.gets_call()
    talk(*calls)
    return calls[::-1]


def internal(site):
    calls = site.desk.call(site.other.extension), site.other.gets_call()
    talk(*calls)
    return calls[::-1]


def test_the_call_is_complete_in_its_accounts_list(site):
    site.reaches(site.tenant.call("911"), site.first)

    def complete():
        calls = site.pbx.rest("GET", f"accounts/{site.child}/calls")
        return [call for call in calls if not call["is_partial"]]

    (call,) = wait_for("the call is complete", complete, 30)
    assert call["talk_ms"] and len(call["legs"]) == 2
    assert len(site.pbx.rest("GET", f"records?account={site.child}")) == 2


@pytest.mark.parametrize("number", ["911", "110"])
def test_it_has_the_trunks_settings(site, number):
    takes_the_path(site, site.desk.call(number, headers=["Privacy: id"]), number)


def test_so_has_the_test_number(site, kind):
    site.pbx.fipple(f"switch {'set' if kind is Managed else 'install'} --emergency-test-number 922")
    site.pbx.api("reloadxml")
    takes_the_path(site, site.desk.call("922"), "922")


@pytest.mark.parametrize(
    ("script", "within"),
    [
        (REFUSES, 1),
        ([Answer(0, 603)], 1),
        ([Answer(0.1, 183, sound="announcement"), Answer(1, 503)], 2.5),
        (SILENT, FAILOVER_SECONDS),
    ],
    ids=["503", "603", "early media", "silence"],
)
def test_the_next_gateway_is_tried(site, script, within):
    site.first.script = script
    takes_the_path(site, site.desk.call("112"), "112", site.second, within=within)


def test_a_gateway_that_has_responded_keeps_the_call(site):
    site.first.script = [Answer(10, 200)]
    takes_the_path(site, site.desk.call("112"), "112")
    assert not site.second.received


def test_the_last_gateway_is_retried_with_ringback(site):
    site.first.script = site.second.script = REFUSES
    caller = site.desk.call("112")
    wait_for("it is retried", lambda: len(site.second.received) == 3)
    rings(caller)
    site.second.forget()
    takes_the_path(site, caller, "112", site.second, within=5)


@pytest.mark.parametrize("begin", [inbound, outbound, internal])
def test_a_blind_transfer(site, begin):
    party, desk = begin(site)
    desk.transfer("110")
    takes_the_path(site, party, "110")


@pytest.mark.parametrize("when", ["answered", "ringing", "refused later"])
def test_an_attended_transfer(site, when):
    party, desk = inbound(site)
    is_refused = when == "refused later"
    site.first.script = [RINGS, Answer(3, 503 if is_refused else 200)]
    consultation = site.desk.call("110")
    rings(consultation)
    wait_for("it is time", lambda: when != "answered" or consultation.is_up())
    desk.connect(consultation)
    takes_the_path(site, party, "110", site.second if is_refused else None, within=10)


@pytest.mark.parametrize("number", ["112", "110"])
def test_a_rest_transfer(site, number):
    party, _ = inbound(site)
    rows = json.loads(site.pbx.api("show channels as json"))["rows"]
    leg = next(row["uuid"] for row in rows if row["direction"] == "inbound")
    site.office.rest("POST", f"channels/{leg}", {"action": "transfer", "target": number})
    takes_the_path(site, party, number)


@pytest.mark.parametrize(
    ("did", "module", "data"),
    [
        ("+4930123501", "resources", {"to_did": "110"}),
        ("+4930123502", "transfer", {"target": "110"}),
    ],
)
def test_a_callflow(site, did, module, data):
    site.office.rest("PUT", f"phone_numbers/{did}", {"name": module})
    flow = {"module": module, "data": data}
    site.office.rest("PUT", "callflows", {"numbers": [did], "flow": flow})
    takes_the_path(site, site.pstn.call(did, caller=MOBILE), "110")


@pytest.mark.parametrize("number", ["911", "933"])
def test_a_sub_account_inherits_the_route_but_not_the_callback_number(site, number):
    invite = site.reaches(site.tenant.call(number), site.first)
    assert f"sip:1234{number}@" in invite.start
    assert "123999" not in invite.header("From") + invite.header("P-Asserted-Identity")


def test_a_suspension_stops_only_other_calls(site, request):
    site.change(site.office.id, enabled=False)
    request.addfinalizer(site.desk.register)
    request.addfinalizer(lambda: site.change(site.office.id, enabled=True))
    site.reaches(site.tenant.call("911"), site.first)
    takes_the_path(site, site.desk.call("110"), "110")
    refused = site.desk.call(MOBILE)
    assert wait_for("it is refused", lambda: refused.status) == 403


def ordinary_limit(site):
    return int(site.pbx.api("eval ${fipple_max_sessions}"))


def fill(site, kind):
    if kind is Managed:
        site.pbx.fipple("switch set --max-sessions 10")
    else:
        site.pbx.api("fsctl max_sessions 12")
    wait_for("the limit applies", lambda: ordinary_limit(site) == 10)
    for _ in range(5):
        wait_for("a call is up", site.desk.call(MOBILE).is_up)


def is_refused(site, peer, number, legs=10):
    refused = peer.call(number)
    assert wait_for("it is refused", lambda: refused.status) == 503
    wait_for("its leg is gone", lambda: len(site.pbx.legs()) == legs)


def test_a_full_switch_refuses_only_other_calls(site, kind):
    fill(site, kind)
    is_refused(site, site.desk, MOBILE)
    is_refused(site, site.pstn, DID)
    takes_the_path(site, site.desk.call("112"), "112")
    assert "10 call legs" in notices.raised(site.pbx, "switch_full")["title"]
    assert "10 call legs, reached" in site.pbx.fipple(f"switch check {site.pbx.name}", check=False)


def expect_callback(site):
    takes_the_path(site, site.other.call("112"), "112")
    time.sleep(SETTLE_SECONDS)


@pytest.mark.parametrize("number", [CALLBACK, "030123999", f"{CALLBACK};npdi"])
def test_a_full_switch_takes_the_callback(site, kind, number):
    expect_callback(site)
    fill(site, kind)
    is_refused(site, site.desk, CALLBACK)
    inbound(site, site.other, number)


def test_an_overloaded_switch_takes_the_callback_after_other_callers(site, kind, request):
    expect_callback(site)
    site.pbx.api("fsctl max_sessions 120")
    wait_for("the limit applies", lambda: kind is Managed or ordinary_limit(site) == 108)
    # One digit of the time makes the overload last. tests/cost has a real one.
    for name, value in [("fipple_overloaded", "0,0,0"), ("fipple_sheds_at", str(time.time())[0])]:
        site.pbx.api(f"global_setvar {name}={value}")
        request.addfinalizer(lambda name=name: site.pbx.api(f"global_setvar {name}="))
    is_refused(site, site.pstn, DID, legs=0)
    is_refused(site, site.desk, CALLBACK, legs=0)
    for _ in range(5):
        inbound(site, site.other, CALLBACK)


@pytest.fixture
def crowded(site, kind):
    """A full switch with a reserve of 40 legs, of which calls to the callback number get half."""
    expect_callback(site)
    fill(site, kind)
    site.pbx.api("fsctl max_sessions 50")
    wait_for("the limit applies", lambda: kind is Managed or ordinary_limit(site) == 45)
    site.pbx.api("global_setvar fipple_max_sessions=10")
    yield site
    site.pbx.api("fsctl max_sessions 120")
    wait_for("the limit applies", lambda: kind is Managed or ordinary_limit(site) == 108)


def test_each_emergency_call_brings_slots_for_its_callback(crowded):
    site = crowded
    for _ in range(10 + 3):
        wait_for("a call is up", site.pstn.call(CALLBACK, caller=MOBILE).is_up)
    is_refused(site, site.pstn, CALLBACK, legs=36)
    takes_the_path(site, site.desk.call("112"), "112")
    time.sleep(SETTLE_SECONDS)
    site.desk.received.clear()
    inbound(site, site.desk, CALLBACK)


def test_a_callback_displaces_a_caller_who_has_reached_nobody(crowded, request):
    site = crowded
    flow = {"module": "sleep", "data": {"duration": 120}}
    flow = {"module": "play", "data": {"id": "silence_stream://100"}, "children": {"_": flow}}
    made = site.office.rest("PUT", "callflows", {"numbers": [CALLBACK], "flow": flow})
    request.addfinalizer(lambda: site.office.rest("DELETE", f"callflows/{made['id']}"))
    talking = inbound(site, site.other, CALLBACK)
    site.desk.script = site.other.script = [Answer(0, 486)]
    waiting = []
    while not any(one.has_ended for one in waiting):
        waiting.append(site.pstn.call(CALLBACK, caller=MOBILE))
        wait_for("the IVR answers", waiting[-1].is_up)
    assert waiting[0].has_ended
    site.other.script, site.other.received = answers(), []
    inbound(site, site.other, CALLBACK)
    talk(*talking)


def test_a_callback_displaces_a_caller_whom_nobody_answers(crowded, request):
    site = crowded
    devices = site.office.rest("GET", "devices")
    desk = next(it["id"] for it in devices if it["username"] == site.desk.user)
    flow = {"module": "device", "data": {"id": desk, "timeout": 120}}
    made = site.office.rest("PUT", "callflows", {"numbers": [CALLBACK], "flow": flow})
    request.addfinalizer(lambda: site.office.rest("DELETE", f"callflows/{made['id']}"))
    site.desk.script, site.other.script = [Answer(0, 180)], [Answer(0, 486)]
    ringing = []
    while not any(one.status for one in ringing):
        ringing.append(site.pstn.call(CALLBACK, caller=MOBILE))
        time.sleep(1)
    assert [one.status for one in ringing if one.status] == [503]
    time.sleep(32 - len(ringing))
    site.other.script, site.other.received = answers(), []
    inbound(site, site.other, CALLBACK)
    assert ringing[0].status


def test_a_callback_is_expected_for_an_hour(site, kind):
    expect_callback(site)
    fill(site, kind)
    entry, now = f"hash insert/fipple_callbacks/{CALLBACK[-6:]}", int(time.time())
    site.pbx.api(f"{entry}/{now - 3600}")
    is_refused(site, site.pstn, CALLBACK)
    site.pbx.api(f"{entry}/{now - 3500}")
    inbound(site, site.other, CALLBACK)


@pytest.mark.parametrize("text", [None, f"error('{DELIBERATE}')"], ids=["missing", "broken"])
def test_without_the_script_the_dialplan_dials(site, text, request):
    script = next(site.pbx.host.folder.rglob("fipple_emergency.lua"))
    saved = script.rename(script.with_suffix(".saved"))
    request.addfinalizer(lambda: saved.rename(script))
    if text:
        script.write_text(text)
    party, desk = inbound(site)
    desk.transfer("112")
    assert "sip:112@" in site.reaches(party, site.first).start


def test_a_transfer_across_a_tie_line(site, kind, request):
    if kind is not Managed:
        pytest.skip("only managed switches join with one command")
    far = Managed(site.router.host("far", 6)).join(site.pbx, flags="--name far")
    request.addfinalizer(far.power_off)
    wait_for_line(site.pbx, far)
    phone = site.phone("104", flags="--number +4930123104", pbx=far)
    time.sleep(SETTLE_SECONDS)
    party, desk = inbound(site, phone, "+4930123104")
    near, site.first.switch = site.first.switch, (far.host.ip, 5080)
    request.addfinalizer(lambda: setattr(site.first, "switch", near))
    desk.transfer("110")
    takes_the_path(site, party, "110")


def test_a_transferred_call_keeps_ringing_when_all_nodes_die(site):
    party, desk = inbound(site)
    site.first.script = answers(after=35)
    desk.transfer("110")
    site.kill_nodes()
    time.sleep(30)
    takes_the_path(site, party, "110")


def test_settings_and_inherited_routes_need_no_node(site):
    site.first.script = REFUSES
    takes_the_path(site, site.desk.call("110"), "110", site.second)
    assert "sip:77911@" in site.reaches(site.tenant.call("911"), site.second).start
