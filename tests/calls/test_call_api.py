"""An account's application places, fetches, redirects and ends calls on a real switch."""

import json
import re
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from calls.twiml_server import TwilioRestException, TwimlServer
from rig.hearing import hears, talk
from rig.peer import RINGS, Answer, answers, refuses
from rig.rest import envelope
from rig.tenant import CUSTOMER, MOBILE, deny, step
from rig.waiting import wait_for

TONE = step("play", id="tone_stream://%(20000,0,2950)")
EVENTS = ["initiated", "ringing", "answered", "completed"]


@pytest.fixture
def office(tenant):
    office = tenant()
    yield office
    office.provider.trunk.script = answers()
    office.cluster.settle()


@pytest.fixture
def trunk(office):
    return office.provider.trunk


@pytest.fixture
def app(office):
    return TwimlServer(office)


@pytest.fixture
def ask(office, app):
    """Sends a request with the application's token, and returns the status and the data."""
    token = office.provider.ask("PUT", "api_auth", envelope({"api_key": app.key}))

    def ask(method, path, data=None, key=None, node=None):
        headers = {"X-Auth-Token": json.loads(token)["auth_token"]}
        headers |= {"Idempotency-Key": key} if key else {}
        path = f"/v2/accounts/{office.id}/{path}"
        status, body = office.cluster.at(node).raw(method, path, envelope(data), headers)
        return status, json.loads(body)["data"]

    return ask


def has_status(ask, call, status):
    wait_for(status, lambda: ask("GET", f"calls/{call['id']}/status")[1]["status"] == status)


def test_a_call_has_an_id_at_once_and_its_data_follows_it(office, app, ask, trunk):
    trunk.script = [RINGS]
    app.pages["/steps"] = TONE
    wish = {"to": "0171 1230001", "url": f"{app.url}/steps", "status_url": f"{app.url}/status"}
    wish |= {"status_events": EVENTS, "custom_application_vars": {"visit": "O'Neil, 7"}}
    status, call = ask("POST", "calls", wish)
    assert (status, call["to"], call["from"]) == (201, MOBILE, f"{office.did}101"), call
    has_status(ask, call, "ringing")
    (called := trunk.gets_call()).answer(Answer(0, 200))
    hears(called, "music")
    has_status(ask, call, "in-progress")
    assert ask("DELETE", f"calls/{call['id']}")[1]["status"] == "completed"
    wait_for("the end is reported", lambda: len(app.all("/status")) == 4)
    assert [it.fields["Event"] for it in app.all("/status")] == EVENTS
    for asked in app.requests:
        assert (asked.fields["Call-ID"], asked.fields["Direction"]) == (call["id"], "outbound")
        assert (asked.fields["From"], asked.fields["To"]) == (call["from"], MOBILE)
        assert asked.fields["Custom-Application-Vars"] == wish["custom_application_vars"]
        assert asked.headers["X-Fipple-Signature"]

    def whole():
        return [it for it in office.rest("GET", "calls") if not it["is_partial"]]

    (listed,) = wait_for("the call is listed", whole, 30)
    assert (listed["id"], listed["dialled"], listed["outcome"]) == (call["id"], MOBILE, "answered")
    assert ask("GET", f"calls/{call['id']}/status")[1]["to"] == MOBILE
    for leg in office.records():
        assert leg["custom_application_vars"] == wish["custom_application_vars"]


@pytest.mark.parametrize(
    ("script", "status"), [(refuses(486), "busy"), ([RINGS], "no-answer"), (refuses(404), "failed")]
)
def test_twilios_client_learns_why_nobody_answered(office, app, trunk, script, status):
    trunk.script, client = script, app.client()
    how = {"url": f"{app.url}/voice", "status_callback": f"{app.url}/status", "timeout": 2}
    call = client.calls.create(to=MOBILE, from_=f"{office.did}102", **how)
    wait_for(status, lambda: client.calls(call.sid).fetch().status == status)
    told = app.gets("/status")
    assert (told["CallSid"], told["CallStatus"]) == (call.sid, status)
    assert told["Direction"] == "outbound-api" and not app.all("/voice")
    assert [it.sid for it in client.calls.list(status=status, to=MOBILE)] == [call.sid]


def test_a_placed_call_collects_digits_and_connects_a_phone(office, app, trunk):
    app.pages |= {"/voice": '<Gather action="/menu" numDigits="3"/>', "/after": "<Hangup/>"}
    app.pages["/menu"] = '<Dial action="/after">102</Dial>'
    app.client().calls.create(to=MOBILE, from_=f"{office.did}102", url=f"{app.url}/voice")
    called = trunk.gets_call()
    assert app.gets("/voice")["To"] == MOBILE
    time.sleep(1.5)
    called.sound.press("471")
    assert app.gets("/menu")["Digits"] == "471"
    talk(called, phone := office.phones["102"].gets_call())
    assert MOBILE[3:] in phone.request.header("From")
    phone.hang_up()
    assert app.gets("/after")["DialCallStatus"] == "completed"


@pytest.mark.parametrize("flow", [step("dial", to=[MOBILE]), step("transfer", target=MOBILE)])
def test_a_customer_whom_an_agent_calls_sees_the_calls_own_number(office, ask, trunk, flow):
    assert ask("POST", "calls", {"to": "102", "from": f"{office.did}103", "flow": flow})[0] == 201
    talk(office.phones["102"].gets_call(), called := trunk.gets_call())
    assert f"{office.did}103@" in called.request.header("From")


def test_a_call_is_redirected_from_a_conversation_and_then_ended(office, app):
    caller = office.call("customer", app.answers('<Dial action="/after">102</Dial>'))
    talk(caller, phone := office.phones["102"].gets_call())
    (live,) = app.client().calls.list(status="in-progress")
    assert (live.from_formatted, live.to) == (CUSTOMER, f"{office.did}200")
    app.pages["/next"] = "<Dial>103</Dial>"
    live.update(url=f"{app.url}/next")
    talk(caller, office.phones["103"].gets_call())
    assert phone.has_ended and app.gets("/next")["To"] == live.to
    live.update(twiml=f"<Response><Dial>{MOBILE}</Dial></Response>")
    talk(caller, office.provider.trunk.gets_call())
    assert live.update(status="completed").status == "completed"
    wait_for("the call ends", lambda: caller.has_ended)
    with pytest.raises(TwilioRestException, match="ended"):
        live.update(url=f"{app.url}/next")
    assert not app.all("/after")


def test_a_repeated_redirect_leaves_the_results_of_the_running_steps_alone(office, app, ask):
    caller = office.call("customer", app.answers("<Dial>102</Dial>"))
    talk(caller, office.phones["102"].gets_call())
    switch = office.provider.switch
    uuid = re.search(r"^([\w-]+),inbound,", switch.ask("show channels"), re.MULTILINE)[1]
    steps = {"flow": step("user", id=office.users["103"])}
    assert ask("POST", f"calls/{uuid}", steps, key="once")[0] == 200
    talk(caller, phone := office.phones["103"].gets_call())
    # As a <Record> leaves it for the next request.
    switch.ask(f"uuid_setvar {uuid} fipple_result_recording kept")
    assert ask("POST", f"calls/{uuid}", steps, key="once")[0] == 200
    assert switch.ask(f"uuid_getvar {uuid} fipple_result_recording").strip() == "kept"
    talk(caller, phone)
    caller.hang_up()


def test_a_ringing_call_is_canceled(office, app, trunk):
    trunk.script = [RINGS]
    how = {"twiml": "<Response/>", "status_callback": f"{app.url}/status"}
    call = app.client().calls.create(to=MOBILE, from_=f"{office.did}102", **how)
    called = trunk.gets_call()
    assert call.update(status="canceled").status == "canceled"
    wait_for("it stops ringing", lambda: called.has_ended)
    assert app.gets("/status")["CallStatus"] == "canceled"


@pytest.mark.parametrize("script", [refuses(486, 0), answers(3)], ids=["busy", "answered"])
def test_a_key_places_one_call_on_any_node_and_through_a_takeover(office, ask, trunk, script):
    trunk.script, cluster, wish = script, office.cluster, {"to": MOBILE, "flow": TONE}
    with ThreadPoolExecutor() as pool:
        answered = list(pool.map(lambda it: ask("POST", "calls", wish, "k", it), cluster.nodes))
    called = trunk.gets_call()
    cluster.kill(cluster.attached())
    answered.append(ask("POST", "calls", wish, "k"))
    if script[-1].status == 200:
        hears(called, "music", within=20)
        called.hang_up()
    wait_for("the CDRs", lambda: len(office.records()) >= 3, 40)
    answered.append(ask("POST", "calls", wish, "k"))
    assert len({call["id"] for _, call in answered}) == 1 and answered[-1][0] == 200, answered
    assert ask("POST", "calls", wish | {"to": CUSTOMER}, "k")[0] == 409
    assert not trunk.received


def test_the_outbound_policy_and_mistakes_refuse_a_call_before_it_rings(office, app, ask, trunk):
    office.change("", call_restriction=deny("international"))
    office.rest("PATCH", "limits", {"own_caller_ids": True})
    office.wait_until_applied()
    for change, status, why in [
        ({"to": "+12125550123"}, 403, "restricted"),
        ({"to": "112"}, 403, "automatic_emergency"),
        ({"to": "0110"}, 403, "automatic_emergency"),
        ({"from": CUSTOMER}, 403, "foreign_caller_id"),
        ({"to": "1 &system(x)"}, 400, "to"),
        ({"flow": step("paly")}, 400, "paly"),
        ({"flow": None, "url": "http://10.1.2.3/"}, 400, "not a public address"),
        ({"status_url": app.url, "status_events": ["done"]}, 400, "completed"),
        ({"custom_application_vars": {"a b": 1}}, 400, "custom_application_vars"),
    ]:
        answer = ask("POST", "calls", {"to": MOBILE, "flow": TONE} | change)
        assert answer[0] == status and why in str(answer[1]), (change, answer)
    for more, why in [
        ({"send_digits": "12x"}, "SendDigits"),
        ({"to": "112"}, "emergency"),
    ]:
        wish = {"to": MOBILE, "from_": f"{office.did}101", "url": app.url} | more
        with pytest.raises(TwilioRestException, match=why):
            app.client().calls.create(**wish)
    assert not trunk.received


def test_another_account_and_a_key_for_events_cannot_touch_a_call(office, app, tenant):
    caller, _ = office.connect("customer", "102")
    (call,) = app.client().calls.list(status="in-progress")
    reader = office.rest("PUT", "api_keys", {"name": "pop-up", "scopes": ["events"]})["api_key"]
    other = TwimlServer(tenant())
    assert app.client(key=reader).calls(call.sid).fetch().status == "in-progress"
    for client, status in [
        (app.client(key=reader), 403),
        (app.client(key=other.key), 401),
        (other.client(), 404),
    ]:
        with pytest.raises(TwilioRestException) as refused:
            client.calls(call.sid).update(status="completed")
        assert refused.value.status == status
    assert not caller.has_ended


@pytest.mark.parametrize(("scopes", "is_changed"), [(["calls"], False), (None, True)])
def test_the_call_of_a_limited_key_changes_no_setting(office, app, ask, scopes, is_changed):
    office.rest("PATCH", f"api_keys/{app.key_id}", {"scopes": scopes})
    caller, _ = office.connect("101", "102")
    (call,) = [it for it in office.cluster.calls() if it["direction"] == "inbound"]
    flow = step("do_not_disturb", action="activate")
    assert ask("POST", f"calls/{call['uuid']}", {"flow": flow})[0] == 200
    wait_for("the call ends", lambda: caller.has_ended, 20)
    user = office.rest("GET", f"users/{office.users['101']}")
    assert user.get("do_not_disturb", {}).get("enabled", False) == is_changed


def test_no_leg_of_an_emergency_call_or_its_callback_can_be_ended_or_moved(office, ask):
    def is_spared():
        legs = [leg["uuid"] for leg in office.cluster.calls()]
        assert len(legs) == 2
        for leg in legs:
            for method, path, data in [
                ("DELETE", f"calls/{leg}", None),
                ("POST", f"calls/{leg}", {"flow": TONE}),
                ("POST", f"channels/{leg}", {"action": "hangup"}),
                ("POST", f"channels/{leg}", {"action": "transfer", "target": "102"}),
            ]:
                assert ask(method, path, data)[0] == 403, (method, path)

    path = f"accounts/{office.provider.id}/resources"
    for own in office.provider.rest("GET", path):
        office.provider.rest("PATCH", f"{path}/{own['id']}", {"emergency": True})
    office.wait_until_applied()
    caller, dispatcher = office.connect("101", "112")
    is_spared()
    talk(caller, dispatcher)
    caller.hang_up()
    time.sleep(8)
    callback = office.call("customer", "101")
    talk(callback, phone := office.phones["101"].gets_call())
    is_spared()
    talk(callback, phone)
