"""What an application learns with its account's API key, and what a limited key may do."""

import contextlib
import json
import time

import pytest

from rig.hearing import talk
from rig.listener import Lines, Socket
from rig.peer import Answer, answers, refuses
from rig.rest import Failed, Rest, envelope
from rig.tenant import MOBILE, Tenant, step, texts
from rig.waiting import wait_for
from rig.webhooks import Receiver

# A digit this soon after a withheld one is withheld too.
SAME_ENTRY_S = 2.5

PAUSE = {"action": "pause_recording"}


class Key:
    """An API key that has logged in at a node that is not attached."""

    def __init__(self, office, **fields):
        self.office, cluster = office, office.cluster
        self.document = office.rest("PUT", "api_keys", {"name": "app", **fields})
        attached = cluster.attached()
        self.api = cluster.at(next(name for name in cluster.nodes if name != attached)).api
        office.wait_until_applied()
        login = envelope({"api_key": self.document["api_key"]})
        self.token = json.loads(Rest(self.api).fetch("PUT", "/v2/api_auth", login))["auth_token"]

    def ask(self, method, path, data=None):
        path = path if path.startswith("/") else f"/v2/accounts/{self.office.id}/{path}"
        status, body = Rest(self.api).raw(
            method, path, envelope(data), {"X-Auth-Token": self.token}
        )
        return status, body.decode()

    def listen(self):
        lines = Lines(self.api, self.token)
        # Until all nodes know who listens.
        time.sleep(1)
        return lines


def hook(office):
    receiver = Receiver()
    office.cluster.run("account", "allow", office.id, receiver.address)
    office.add("webhooks", uri=receiver.url, hook="all", format="json")
    return receiver


def answered(call):
    wait_for("the call is answered", lambda: call.is_up)
    time.sleep(1)
    return call


def press(call, digits):
    call.sound.press(digits)
    time.sleep(SAME_ENTRY_S + len(digits) * 0.3)


def test_an_account_gets_each_of_its_events_with_its_own_data(tenant):
    office, other = tenant(), tenant()
    key, receiver, stranger = Key(office, scopes=["events"]), hook(office), Key(other).listen()
    lines, socket = key.listen(), Socket(key.api, key.token)
    assert socket.succeeds("subscribe", account_id=office.id, binding="call.*.*")
    node = office.cluster.at()
    operator = Lines(node.api, (node.dir / "admin.key").read_text().strip())

    own = {"ticket": "T-77; 50%26 é", "tier": "gold"}
    flow = step("set_variable", step("user", id=office.users["101"]), variable="tier", value="gold")
    flow = step("set_cid", flow, caller_id_name="VIP")
    flow = step("collect_dtmf", flow, collection_name="ticket", timeout=15000)
    first = own | {"tier": "none", "long": "x" * 1000}
    number = office.flow(step("set_variables", flow, custom_application_vars=first))
    caller = answered(office.call("customer", number))
    press(caller, "5")
    called = office.phones["101"].gets_call()
    talk(caller, called)
    press(caller, "6")
    for holds in True, False:
        called.hold(holds)
        time.sleep(1)
    caller.hang_up()

    office.call("102", office.flow(step("pivot", voice_url="http://127.0.0.1:9/"), "201"))
    office.rest("DELETE", f"menus/{office.add('menus')}")
    office.change(f"users/{office.users['103']}", last_name="Three")
    office.phones["103"].ask_to_register(0)
    wait_for("the phone has left", lambda: lines.named("device_unregistered"))
    office.phones["103"].register()
    emergency = office.call("102", "112")
    wait_for("the call is alerted", lambda: lines.named("emergency_call"), 30)
    emergency.hang_up()

    of_legs = "create park answer bridge unbridge hold unhold destroy"
    of_legs = {"dtmf", *(f"channel_{name}" for name in of_legs.split())}
    rest = "call_record device_registered device_unregistered doc_created doc_edited doc_deleted"
    expected = {*of_legs, *rest.split(), "pivot_failed", "emergency_call"}
    missing = lambda events: expected - {event["event"] for event in events}  # noqa: E731
    with contextlib.suppress(AssertionError):
        wait_for("all arrive", lambda: not missing(lines.events) and not missing(socket.events), 30)
    assert not missing(lines.events) and not missing(socket.events)
    assert lines.digits == "56"
    assert not [event for event in stranger.events if event["event"] in of_legs]

    leg = lines.named("dtmf")[0]["leg_id"]
    for listener in lines, operator:
        names = [event["event"] for event in listener.events if event.get("leg_id") == leg]
        assert names[:3] == ["channel_create", "channel_park", "channel_answer"]
        assert names.count("channel_create") == 1

    def hooks(name):
        return [event for event in receiver.events if event["hook_event"] == name]

    def ends(events):
        return [it for it in events if leg in (it["call_id"], it["other_leg_call_id"])]

    wait_for("both legs have ended", lambda: len(ends(hooks("channel_destroy"))) == 2, 30)
    assert leg in [event["call_id"] for event in hooks("channel_create")]
    rings = [it for it in lines.named("channel_create") if it["call_id"] == leg != it["leg_id"]]
    late = [*rings, lines.named("dtmf")[1], *ends(hooks("channel_bridge"))]
    late += [*ends(hooks("channel_destroy")), *ends(lines.named("call_record"))]
    late += ends(json.loads(key.ask("GET", "cdrs")[1])["data"])
    assert [event.get("custom_application_vars") for event in late] == [own] * 9


def mailbox(office):
    box = office.add("vmboxes", mailbox=str(400 + len(office.rest("GET", "vmboxes"))), pin="2468")
    return step("voicemail", id=box, action="check")


def hot_desk(office):
    office.change(f"users/{office.users['103']}", hotdesk={"enabled": True, "id": "2468"})
    return step("hotdesk", action="login")


SECRETS = {
    "mailbox": mailbox,
    "hot desk": hot_desk,
    "conference": lambda it: step("conference", id=it.add("conferences", member={"pins": ["24"]})),
    "DISA": lambda _: step("disa", pin="2468"),
    "menu greeting": lambda it: step("menu", id=it.add("menus", record_pin="2468")),
    "card number": lambda _: step("collect_dtmf", step("sleep", duration=9), max_digits=4),
    "typed ahead": lambda it: step("sleep", mailbox(it), duration=9),
}


@pytest.fixture(scope="module")
def shared(provider):
    office = Tenant(provider)
    return office, Key(office).listen()


@pytest.mark.parametrize("kind", SECRETS)
def test_no_pin_is_an_event(shared, kind):
    office, lines = shared
    lines.events.clear()
    menu = step("menu", id=office.add("menus", timeout=10000))
    menu["children"] = {"7": SECRETS[kind](office)}
    caller = answered(office.call("101", office.flow(menu, str(210 + list(SECRETS).index(kind)))))
    press(caller, "72468#")
    press(caller, "2468#")
    caller.hang_up()
    wait_for("the call ends", lambda: lines.named("channel_destroy"))
    assert lines.digits == "7"
    # DISA has dialed the second entry.
    office.provider.trunk.received.clear()


def test_a_notice_reaches_only_its_account(tenant):
    office = tenant()
    own, other = Key(office).listen(), Key(tenant()).listen()
    office.add("callflows", name="Dead end", numbers=["208"], flow=step("user", id="f" * 32))
    wait_for("the notice comes", lambda: "Dead end" in str(own.named("notice")), 180)
    assert "Dead end" not in str(other.events)


def test_a_timeline_shows_choices_and_extensions_but_no_pin(tenant):
    office = tenant()
    menu = office.add("menus", record_pin="2468", hunt=True, retries=5, timeout=10000)
    caller = answered(office.call("101", office.flow(step("menu", id=menu), "209")))
    for digits in "9#", "2469", "102#":
        press(caller, digits)
    talk(caller, office.phones["102"].gets_call())
    caller.hang_up()
    (call,) = wait_for("the call is listed", lambda: office.rest("GET", "calls"))

    def pressed():
        moments = office.rest("GET", f"calls/{call['id']}/story")["moments"]
        return [it["text"].split()[-1] for it in moments if it["kind"] == "keys"]

    assert wait_for("the timeline has the digits", pressed) == ["9", "102"]


def test_no_digit_of_a_pause_or_for_an_outside_ivr_is_an_event(tenant):
    office = tenant(call_recording={"any": {"any": {"enabled": True}}})
    key = Key(office, scopes=["calls"])
    lines = key.listen()
    caller, called = office.connect("101", "102")
    press(caller, "1")
    channel = f"channels/{lines.named('dtmf')[0]['leg_id']}"
    assert key.ask("POST", channel, PAUSE)[0] == 200
    press(caller, "24"), press(called, "68")
    assert key.ask("POST", channel, {"action": "resume_recording"})[0] == 200
    press(called, "3")
    caller.hang_up()
    caller, bank = office.connect("103", MOBILE)
    press(caller, "2468")
    assert "".join(bank.sound.digits.values()) == "2468"
    assert lines.digits == "13"


def listed(office, number):
    def find():
        calls = [call for call in office.rest("GET", "calls") if not call["is_partial"]]
        return next((call for call in calls if call["dialled"] == number), None)

    call = wait_for("the call is listed", find, 40)
    return call, office.rest("GET", f"calls/{call['id']}/story")


def test_an_applications_call_is_one_entry_in_the_history(tenant):
    office = tenant()
    trunk, own = office.provider.trunk, f"{office.did}101"
    lines = Key(office).listen()
    reminder = office.flow(step("collect_dtmf", step("sleep", duration=2), timeout=10000))

    def place(number, extension=reminder):
        fields = {"extension": extension, "dial_first": "contact", "caller_id_number": own}
        button = office.add("clicktocall", timeout=4, **fields)
        with contextlib.suppress(Failed):
            office.rest("POST", f"clicktocall/{button}/connect", {"contact": number})

    place(f"{MOBILE}1")
    press(answered(trunk.gets_call()), "1")
    call, story = listed(office, f"{MOBILE}1")
    assert [leg["number"] for leg in call["legs"]] == [own, f"{MOBILE}1"]
    assert (call["outcome"], call["is_missed"]) == ("answered", False) and call["talk_ms"] > 1000
    assert texts(story, "calls") == [f"An application calls {MOBILE}1"]
    assert lines.digits == "1"
    assert {event["call_id"] for event in lines.named("channel_destroy")} == {call["id"]}

    for digit, script, disposition in (2, refuses(486), "busy"), (3, [Answer(0, 180)], "no_answer"):
        trunk.script = script
        place(f"{MOBILE}{digit}")
        trunk.script = answers()
        call, _ = listed(office, f"{MOBILE}{digit}")
        assert (call["outcome"], call["is_missed"]) == ("failed", False)
        assert call["legs"][0]["disposition"] == disposition

    place("102")
    call, _ = listed(office, reminder)
    assert (call["outcome"], call["missed_by"]) == ("self_service", [])
    assert [leg["number"] for leg in call["legs"]] == ["102"]

    office.phones["101"].script = refuses(480)
    place(f"{MOBILE}4", "101")
    call, _ = listed(office, f"{MOBILE}4")
    assert call["missed_by"] == [office.users["101"]]
    assert len(office.rest("GET", "calls")) == 5
    assert [one["id"] for one in office.rest("GET", "calls?missed=true")] == [call["id"]]


def test_a_limited_key_reaches_only_the_routes_of_its_scopes(tenant):
    office = tenant()
    child = office.rest("PUT", "", {"name": f"below {office.realm}"})["id"]
    keys = {scope: Key(office, scopes=[scope]) for scope in ("events", "calls", "read")}
    paths = office.cluster.at().ask("GET", "/openapi.json")["paths"]
    for scope, key in keys.items():
        for template, operations in paths.items():
            path = template.replace("{account_id}", office.id).replace("{", "").replace("}", "")
            for method, operation in operations.items():
                if method != "parameters" and operation["x-access"] != ["anybody"]:
                    is_open = scope in operation.get("x-scopes", [])
                    if is_open and (method != "get" or path == "/v2/events"):
                        continue
                    status, _ = key.ask(method.upper(), path)
                    assert (status in (401, 403)) != is_open, (scope, method, template, status)
                    # The account's requests are rate-limited.
                    time.sleep(0.01)
        assert key.ask("GET", f"/v2/accounts/{child}/channels")[0] == 200
        assert key.ask("GET", f"/v2/accounts/{office.provider.id}/channels")[0] == 403

    device = f"devices/{office.devices['101']}"
    assert office.password in Key(office).ask("GET", device)[1]
    status, body = keys["read"].ask("GET", device)
    assert status == 200 and office.password not in body

    button = f"clicktocall/{office.add('clicktocall', extension='101')}/connect"
    office.wait_until_applied()
    assert keys["events"].ask("POST", button, {"contact": "102"})[0] == 403
    assert keys["calls"].ask("POST", button, {"contact": "102"})[0] == 202
    called = answered(office.phones["102"].gets_call())
    channels = office.rest("GET", f"devices/{office.devices['102']}/channels")
    hangup = {"account_id": office.id, "call_id": channels[0]["uuid"]}
    for scope, key in keys.items():
        socket = Socket(key.api, key.token)
        is_done = socket.succeeds("command", command={"action": "hangup"}, **hangup)
        assert is_done == (scope == "calls")
    wait_for("the call ends", lambda: called.has_ended)

    office.change(f"api_keys/{keys['read'].document['id']}", scopes=["events"])
    assert keys["read"].ask("GET", device)[0] == 403
    for wrong in [], ["everything"], "events":
        with pytest.raises(Failed, match="scopes"):
            office.add("api_keys", scopes=wrong)


def test_after_a_takeover_only_new_questions_have_events(tenant):
    office = tenant()
    key = Key(office)
    lines, cluster = key.listen(), office.cluster
    talker, _ = office.connect("101", "102")
    assert key.ask("POST", f"channels/{cluster.calls()[0]['uuid']}", PAUSE)[0] == 200
    choice = step("collect_dtmf", step("sleep", duration=5), timeout=20000)
    pin = step("collect_dtmf", choice, max_digits=4, timeout=60000)
    caller = answered(office.call("customer", office.flow(pin)))
    attached = cluster.attached()
    cluster.kill(attached)
    wait_for(
        "another node attaches", lambda: len(lines.named("missed")) > 0 and cluster.calls(), 30
    )
    time.sleep(3)
    press(talker, "13"), press(caller, "2468"), press(caller, "5")
    assert lines.digits == "5"
    cluster.start_node(attached)
