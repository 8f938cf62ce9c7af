"""Mistakes in a write are warnings, which a strict request turns into errors."""

import json
from urllib.parse import quote

import pytest

from rig.node import Machines
from rig.rest import envelope
from rig.tenant import step

END, ANN = step("hangup"), {"first_name": "Ann", "last_name": "Lee"}
MEMBER = {"id": "<ann>", "endpoint_type": "user"}
TRUNK = {"gateways": [{"server": "127.0.0.1"}], "enabled": False}
HOOK = {"uri": "http://127.0.0.1:9/", "hook": "notice", "enabled": False}
MOBILE = "0170 2222222"


def forward(number, **settings):
    return {"call_forward": {"enabled": True, "number": number} | settings}


# Each with the path and rule of its only warning, and a part of the message.
STEPS = [
    (step("paly"), "module unknown_module `play`?"),
    (step("nomorobo"), "module unknown_module skip"),
    (step("collect_dtmf", END, max_digit=4), "data.max_digit unknown_field `max_digits`?"),
    (step("sleep", END, seconds=5), "data.seconds unknown_field no effect"),
    (END | {"childern": {}}, "childern unknown_field `children`?"),
    (step("device"), "data.id required required"),
    (step("pivot"), "data.voice_url required required"),
    (step("pivot", voice_url="app.example/ivr"), "data.voice_url pattern https://"),
    (step("play", id="gone"), "data.id dangling gone"),
    (step("play", id="<ann>"), "data.id dangling media"),
    (step("answer", step("voicemail", id="<ann>")), "children._.data.id dangling vmbox"),
    (step("collect_dtmf", END, terminators=["x"]), "data.terminators.0 enum #"),
    (step("collect_dtmf", END, max_digits=999), "data.max_digits maximum at most"),
    (step("collect_dtmf", END, collection_name="a b"), "data.collection_name unusable letters"),
    (step("collect_dtmf", END, timeout="5"), "data.timeout unusable milliseconds"),
    (step("park", slot="A"), "data.slot unusable digits"),
    (step("response", code=410), "data.code invalid 486"),
    (step("response", message="Go away"), "data.message invalid cause"),
    (step("disa"), "data.pin invalid anybody"),
    (step("user", id="<ann>", can_call_self=True), "data.can_call_self no_effect stored"),
    (step("ring_group", endpoints=[]), "data.endpoints required required"),
    (step("ring_group", endpoints=[MEMBER], timeout=40), "data.timeout invalid 20 s"),
    (step("ring_group", endpoints=[MEMBER], strategy="sequential"), "data.strategy enum single"),
    (step("ring_group", endpoints=[MEMBER | {"delay": "2 s"}]), "data.endpoints.0.delay type int"),
    (step("ring_group", endpoints=[MEMBER | {"ID": 1}]), "data.endpoints.0.ID unknown_field `id`"),
    (step("temporal_route", timezone="Europe/Wien"), "data.timezone format Vienna"),
    (step("response", END), "children._ unreachable follow"),
    (step("answer"), "children dead_end no use"),
    (step("branch_variable", variable="x") | {"children": {"1": END}}, "children dead_end default"),
    (step("user", id="<ann>") | {"children": {"2": END}}, "children.2 unreachable branch"),
]
NUMBERS = [
    "+49 89 123456 30-49", "089 123456-0 - 99", "200-299", "301-305", "+4989123456XX", "_1XX",
    "+4989123456*", "10[0-9]", "401, 402", "+1312555010", "+4989123456789012", "+089123456",
    "tel:+4989123456", "+49 89 123456 ext 3", "nomatch",
]  # fmt: skip
PATTERNS = [
    "^5(?!0)", "+4989123456..", r"^\+4989123456XX$", r"^\+49 89 \d+", r"/^1\d\d$/",
    r"^089123456(\d\d)$",
]  # fmt: skip
MISTAKES = [
    *(("callflows", {"flow": flow}, f"flow.{warning}") for flow, warning in STEPS),
    *(("callflows", {"flow": END, "numbers": [it]}, "numbers.0 unusable ") for it in NUMBERS),
    *(("callflows", {"flow": END, "patterns": [it]}, "patterns.0 unusable ") for it in PATTERNS),
    (
        "callflows",
        {"flow": step("transfer", target="611"), "numbers": ["611"]},
        "flow.data.target loop back",
    ),
    ("menus", {"timeout": 5}, "timeout unusable milliseconds"),
    ("temporal_rules", {"cycle": "weekly", "wdays": []}, "wdays required every day"),
    ("temporal_rules", {"cycle": "monthly"}, "days required every day"),
    *(
        ("devices", {"caller_id": {"external": it}}, "caller_id.external.number unusable ")
        for it in [{"number": "555"}, {"number": "+1312555"}]
    ),
    ("devices", forward(""), "call_forward.number required off"),
    ("devices", forward("911"), "call_forward.number denied emergency"),
    ("users", ANN | forward("110"), "call_forward.number denied emergency"),
    ("users", ANN | forward(MOBILE), "call_forward.number denied no trunk"),
    ("devices", {"id": "mine"}, "id discarded node"),
    ("devices", {"enabeld": False}, "enabeld unknown_field `enabled`?"),
    ("devices", {"sip": {"userName": "desk"}}, "sip.userName unknown_field `username`?"),
    ("devices", {"owner_id": "gone"}, "owner_id dangling gone"),
    ("devices", {"metaflows": {"numbers": {"1": END}}}, "metaflows.numbers.1.module unusable rec"),
    (
        "devices",
        {"music_on_hold": {"media_id": "silence_stream://100"}},
        "music_on_hold.media_id unusable media",
    ),
    ("conferences", {"play_name": True}, "play_name no_effect stored"),
    ("groups", {"endpoints": {"gone": {"type": "user"}}}, "endpoints.gone dangling gone"),
    ("menus", {"hunt_allow": "(1"}, "hunt_allow unusable brackets"),
    ("vmboxes", {"mailbox": "7", "max_message_count": "all"}, "max_message_count type integer"),
    ("webhooks", HOOK | {"format": "xml"}, "format unusable json"),
    (
        "resources",
        TRUNK | {"formatters": {"from": {"direction": "inbound"}}},
        "formatters.from.direction unusable outbound",
    ),
    ("connectivity", {"servers": [], "nmae": "PBX"}, "nmae unknown_field `name`?"),
]


class Client:
    def __init__(self, node, name):
        self.node = node
        self.id = node.ask("PUT", "/v2/accounts", {"name": name, "country": "DE"})["id"]
        self.base = f"/v2/accounts/{self.id}"
        self.ann = node.ask("PUT", f"{self.base}/users", ANN)["id"]

    def send(self, method, path, data=None, status=None):
        """The response of a request that must have this status, or else succeed."""
        url = path if path.startswith("/") else f"{self.base}/{path}".replace("/?", "?")
        body = None if data is None else envelope(data).replace("<ann>", self.ann)
        got, response = self.node.raw(method, url, body, {"Prefer": "message-codes"})
        assert got == status if status else got < 300, (method, path, data, response)
        return json.loads(response)

    def add(self, collection, **fields):
        return self.send("PUT", collection, {"name": "Main"} | fields)["data"]["id"]

    def warned(self, *request):
        return [f"{it['path']} {it['rule']}" for it in self.send(*request).get("warnings", [])]

    def refused(self, method, path, data=None):
        errors = self.send(method, path, data, 400)["data"]
        return [f"{path} {rule}" for path, rules in errors.items() for rule in rules]

    def stored(self):
        return self.node.fetch("GET", f"{self.base}/export")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Machines(tmp_path_factory.mktemp("warnings")) as machines:
        yield machines.node("a").found()


@pytest.fixture
def client(node, request):
    return Client(node, request.node.name)


@pytest.mark.parametrize("place", range(len(MISTAKES)))
def test_a_mistake_is_a_warning_unless_the_request_is_strict(client, place):
    collection, document, expected = MISTAKES[place]
    (path, rule, words), document = expected.split(" ", 2), {"name": "New"} | document
    before = client.stored()
    assert client.refused("PUT", f"{collection}?strict=true", document) == [f"{path} {rule}"]
    assert client.stored() == before
    response = client.send("PUT", collection, document, 201)
    (warning,) = response["warnings"]
    assert (warning["path"], warning["rule"]) == (path, rule) and words in warning["message"]
    assert response["messages"][warning["message"]]["code"]


@pytest.mark.previous
def test_the_previous_release_stores_and_refuses_the_same(client, machines, previous):
    old = Client(machines.node("old", binary=previous).found(), "Old")

    def result(client, collection, document, status):
        data = client.send("PUT", collection, {"name": "New"} | document, status)["data"]
        kept = data if status == 400 else {name: data[name] for name in document if name != "id"}
        return json.dumps(kept, sort_keys=True).replace(client.ann, "<ann>")

    errors = [
        ("callflows", {"flow": step("ring_group", endpoints=[{"ID": "x"}])}),
        ("callflows", {"flow": step("ring_group", endpoints=[{"id": "x", "endpoint_type": "U"}])}),
        ("callflows", {"flow": END | {"children": {"1": {}, "2": 7}}, "numbers": [""]}),
        ("menus", {"name": None, "retries": 11, "timeout": 1.5, "hunt": "yes", "record_pin": "1"}),
        ("devices", {"sip": {"username": "a b", "method": "x"}, "timezone": "Europe/Wien"}),
    ]
    for status, requests in (201, MISTAKES), (400, errors):
        for collection, document, *_ in requests:
            request = collection, document, status
            assert result(client, *request) == result(old, *request)
    old.node.binary = client.node.binary
    done = old.node.cli("flow", "check", "/dev/stdin", "--account", old.id, stdin=json.dumps(END))
    assert done.returncode == 0 and "upgrade the node" in done.stderr


def test_what_works_has_no_warning(client):
    numbers = ["100", "*97", "#1", "no_match", "MainCallflow", "fax", "+1 312-555-0100", "555-0199"]
    numbers += ["+49 (0)89 123456-30", "089/1234-5678", "+7 495 123-45-67", "+80012345678"]
    patterns = ["^[+]4989123456[34][0-9]$", r"^\*72(\d*)$", r"^9(\d+)$", r"^1000\d$", r"^fax\d"]
    flow = step("user", step("disa", pin=4711), id="<ann>", timeout="20", can_call_self=False)
    flow = step("play", flow, id="tone_stream://%(500,0,440)", answer="true", loop_count="")
    callflow = {"numbers": numbers, "patterns": patterns, "flow": flow, "crm": {"key": 7}}
    saved = client.send("PUT", "callflows?strict=true", callflow)["data"]
    assert "warnings" not in client.send("POST", f"callflows/{saved['id']}", saved)


def test_what_fipple_generates_has_no_warning(client):
    server = {"DIDs": {"+4930123459": {}}, "auth": {"auth_user": "pbx", "auth_password": "Wheel-7"}}
    for path, data in [
        ("people", ANN | {"numbers": ["030 123457"]}),
        ("example", {"number": "+4930123456"}),
        ("star_codes", {}),
        ("customers", {"name": "Customer", "number": "+4930123458", "admin_name": "Bo Ek"}),
        ("connectivity", {"servers": [server]}),
        ("webhooks", HOOK | {"name": "CRM"}),
        ("api_keys", {"name": "CRM"}),
    ]:
        assert client.warned("PUT", f"{path}?strict=true", data) == []
    client.node.run("phone", "add", client.id, "150")
    client.node.run("carrier", "add", client.id, "telco", "--server", "127.0.0.1:9")
    for line in client.stored().splitlines()[1:-1]:
        path = f"/v2/databases/account.{client.id}/documents/{quote(json.loads(line)['id'])}"
        assert client.warned("PATCH", path, {}) == [], line


def test_strictness_refuses_only_new_faults(client):
    path = f"callflows/{client.add('callflows', flow=step('paly'))}?strict=true"
    assert client.warned("PATCH", path, {"name": "Renamed"}) == ["flow.module unknown_module"]
    moved = ["flow.children._.module unknown_module"]
    assert client.warned("POST", path, {"flow": step("answer", step("paly"))}) == moved
    assert client.refused("POST", path, {"flow": step("paly", step("paly"))}) == moved


def test_the_outbound_policy_judges_a_forward(client):
    ann, denied = f"users/{client.ann}?strict=true", ["call_forward.number denied"]
    assert client.warned("PATCH", ann, forward(MOBILE, enabled=False)) == []
    for path in ann, "?strict=true":
        assert client.refused("PATCH", path, forward(MOBILE)) == denied
    client.add("resources", gateways=[{"server": "127.0.0.1", "port": 9}])
    assert client.refused("PATCH", ann, forward("0900 1234567")) == denied
    for path in ann, "?strict=true":
        assert client.warned("PATCH", path, forward(MOBILE)) == []
    barring = f"people/{client.ann}?strict=true", {"may_call": "inside"}
    assert client.warned("PATCH", *barring) == denied
    assert client.refused("PATCH", ann, forward("0170 3333333")) == denied
    phone = {"name": "Desk", "owner_id": "<ann>"} | forward(MOBILE)
    assert client.refused("PUT", "devices?strict=true", phone) == denied


def test_forwards_in_a_loop(client):
    people = [client.send("PUT", "people", ANN | {"extension": it}) for it in ("101", "102", "103")]
    first, second, third = (f"users/{it['data']['id']}?strict=true" for it in people)
    client.add("callflows", numbers=["200"], flow=step("transfer", target="103"))
    client.add("callflows", numbers=["201"], flow=step("echo"))
    assert client.warned("PATCH", first, forward("102")) == []
    assert client.warned("PATCH", second, forward("103")) == []
    for number in "101", "102", "103", "200":
        assert client.refused("PATCH", third, forward(number)) == ["call_forward.number loop"]
    for fine in forward("201"), forward("102", failover=True), forward("102", substitute=False):
        assert client.warned("PATCH", f"{third}&dry_run=true", fine) == []


def test_a_removal_can_be_previewed(client):
    ben, cy, dee = (client.send("PUT", "people", ANN)["data"] for _ in range(3))
    client.send("PATCH", f"users/{ben['id']}", forward(cy["extension"]))
    path = f"people/{cy['id']}?successor="
    for successor in ben, dee:
        (mention,) = client.send("GET", path + successor["id"])["data"]["named_by"]
        assert mention["needs_attention"] == (successor is ben)
    assert client.refused("GET", path + cy["id"]) == ["successor invalid"]


def test_transfers_in_a_loop(client):
    path = f"callflows/{client.add('callflows', numbers=['611'], flow=END)}?strict=true"
    other = client.add("callflows", numbers=["612"], flow=step("transfer", target="611"))
    back = step("transfer", target="612")
    for flow, where in [
        (step("answer", back), "children._.data.target"),
        (step("temporal_route", back), "children._.data.target"),
        (step("callflow", id=other), "data.id"),
    ]:
        callflow = {"numbers": ["611"], "flow": flow}
        assert client.refused("POST", path, callflow) == [f"flow.{where} loop"]
    again = {"numbers": ["611"], "flow": step("user", back, id="<ann>")}
    assert client.warned("POST", path, again) == []


def test_a_group_in_use_needs_a_member(client):
    group = client.add("groups?strict=true", endpoints={})
    flow = step("ring_group", endpoints=[{"id": group, "endpoint_type": "group"}])
    assert client.warned("PUT", "callflows?strict=true", {"name": "Shop", "flow": flow}) == []
    path = f"groups/{group}?strict=true"
    assert client.warned("PATCH", path, {"endpoints": {"<ann>": {"type": "user"}}}) == []
    assert client.refused("PATCH", path, {"endpoints": {"<ann>": None}}) == ["endpoints in_use"]
    assert client.send("GET", "dangling_references")["data"] == []
    assert client.warned("DELETE", f"people/{client.ann}") == ["successor in_use"]
    assert [it["name"] for it in client.send("GET", "dangling_references")["data"]] == ["Shop"]


def test_restoring_an_earlier_version_is_checked(client):
    callflow = client.add("callflows", flow=step("paly"))
    history = f"/v2/databases/account.{client.id}/documents/{callflow}/history"
    path = f"{history}/{client.send('GET', history)['data'][0]['id']}"
    client.send("POST", f"callflows/{callflow}", {"flow": END})
    client.send("POST", f"{path}?strict=true", None, 400)
    assert client.warned("POST", path) == ["flow.module unknown_module"]


def test_other_routes_are_strict_too_and_leave_nothing_behind(client):
    block, callers = "+49 89 123456 30-49", client.add("lists")
    customer = {"name": "Other", "number": block, "admin_name": "Bo Ek"}
    before = client.stored()
    for path, data, error in [
        ("people", ANN | {"numbers": [block]}, "numbers unusable"),
        ("example", {"number": block}, "number unusable"),
        ("customers", customer, "number unusable"),
        (f"phone_numbers/{quote(block)}", {}, "id unusable"),
        ("phone_numbers/collection", {"numbers": ["+4930123400", block]}, "numbers unusable"),
        (f"lists/{callers}/entries", {"pattern": "+49"}, "pattern unusable"),
        ("", {"name": "Other", "limits": {"calls": 2}}, "limits.calls no_effect"),
        ("/v2/schemas/callflows/validation", {"flow": step("paly")}, "flow.module unknown_module"),
        ("/v2/schemas/callflows.sleep/validation", {"seconds": 1}, "seconds unknown_field"),
        ("schemas/devices/validation", {"name": "A", "owner_id": "gone"}, "owner_id dangling"),
    ]:
        assert client.refused("PUT", f"{path}?strict=true", data) == [error]
    raw = f"/v2/databases/account.{client.id}/documents/raw?strict=true"
    client.send("PUT", raw, {"pvt_type": "callflow", "flow": step("paly")}, 400)
    assert client.stored() == before and client.send("GET", "children")["data"] == []


def test_deleting_what_is_in_use(client):
    menu = client.add("menus")
    callflow = client.add("callflows", name="Reception", flow=step("menu", id=menu))
    assert client.refused("DELETE", f"menus/{menu}?strict=true") == ["id in_use"]
    task = "tasks?category=menus&action=delete&strict=true"
    assert client.refused("PUT", task, {"records": [{"id": menu}]}) == ["id in_use"]
    (warning,) = client.send("DELETE", f"menus/{menu}")["warnings"]
    assert warning["message"] == "is used by Reception"
    assert client.warned("DELETE", f"callflows/{callflow}?strict=true") == []


def test_deleting_what_calls_need_although_nothing_names_it(client):
    spare, last = (client.add("resources", gateways=[{"server": "127.0.0.1"}]) for _ in range(2))
    assert client.warned("DELETE", f"resources/{spare}?strict=true") == []
    assert client.refused("DELETE", f"resources/{last}?strict=true") == ["id in_use"]
    for number in ["no_match", "+493023125177"]:
        callflow = client.add("callflows", numbers=[number], flow=step("resources"))
        assert client.refused("DELETE", f"callflows/{callflow}?strict=true") == ["id in_use"]


def test_a_dry_run_changes_nothing(client):
    login = {"username": "desk", "password": "Wheel-7"}
    device = client.add("devices", owner_id="<ann>", sip=login)
    callflow = client.add("callflows", numbers=["200"], flow=END)
    client.add("callflows", numbers=["201"], flow=step("transfer", target="200"))
    client.add("phone_numbers/%2B4930123401", provisional=True)
    before = client.stored(), client.send("GET", "audit")["data"]
    for method, path, data in [
        ("PUT", "users", ANN | login),
        ("PUT", "", {"name": "Below"}),
        ("PUT", "phone_numbers/%2B4930123401", {}),
        ("PATCH", "limits", {"sms_per_day": 1}),
        ("PATCH", f"callflows/{callflow}", {"numbers": ["202"]}),
        ("POST", f"devices/{device}", {"name": "Other", "sip": login}),
        ("DELETE", f"callflows/{callflow}", None),
        ("DELETE", f"users/{client.ann}", None),
        ("DELETE", "", None),
    ]:
        response = client.send(method, f"{path}?dry_run=true", data)
        assert response["dry_run"] and "Wheel-7" not in str(response)
    dry = "callflows?dry-run=true"
    assert client.warned("PUT", dry, {"flow": step("paly")}) == ["flow.module unknown_module"]
    assert client.refused("PUT", dry, {"flow": END, "numbers": ["200"]}) == ["numbers unique"]
    assert client.refused("PUT", "users?dry_run=1", ANN) == ["dry_run type"]
    for path in "people", "example", "star_codes", "connectivity":
        assert client.refused("PUT", f"{path}?dry_run=true", ANN) == ["dry_run unsupported"]
    client.send("PUT", f"/v2/databases/account.{client.id}/documents/x?dry_run=true", {}, 400)
    body = json.dumps({"data": ANN, "dry_run": True})
    assert client.node.raw("PUT", f"{client.base}/users", body)[0] == 400
    assert (client.stored(), client.send("GET", "audit")["data"]) == before
    assert client.send("GET", "children")["data"] == []


def test_imports_are_checked(client):
    dump = {"documents": [{"_id": "ivr", "pvt_type": "callflow", "flow": step("paly")}]}
    assert client.send("POST", "import?strict=true", dump)["data"][0]["outcome"] == "refused"
    assert client.warned("POST", "import", dump) == ["ivr.flow.module unknown_module"]
    flow = step("menu", step("play", id="gone"), id="later")
    export = [
        {"id": "first", "fields": {"pvt_type": "callflow", "flow": flow}},
        {"id": "later", "fields": {"pvt_type": "menu", "name": "Later"}},
    ]
    lost = ["first.flow.children._.data.id dangling"]
    assert client.warned("POST", "import", {"documents": export}) == lost
    task = "tasks?category=devices&action=create"
    rows = {"records": [{"name": "A", "enabled": "true"}, {"name": "B", "owner_id": "gone"}]}
    assert client.refused("PUT", f"{task}&strict=true", rows) == ["rows.3.owner_id dangling"]
    assert client.send("GET", "tasks")["data"] == []
    assert client.warned("PUT", task, rows) == ["rows.3.owner_id dangling"]


def test_commands_print_the_same_warnings(client, tmp_path):
    loop = {"pvt_type": "callflow", "flow": step("noop", step("callflow", id="loop"))}
    done = client.node.cli("docs", "put", f"account.{client.id}", "loop", json.dumps(loop))
    assert done.returncode == 0 and "warning: flow: calls loop" in done.stderr
    file = tmp_path / "flow.json"
    file.write_text(json.dumps(step("answer", step("paly", step("callflow", id="loop")))))
    alone = client.node.cli("flow", "check", file)
    assert alone.returncode == 2 and alone.stdout.startswith("answer > _ > paly: module: fipple")
    whole = client.node.cli("flow", "check", file, "--account", client.id).stdout
    assert whole.startswith(alone.stdout) and "loop: callflow: flow: calls loop" in whole


def test_a_response_has_at_most_a_hundred_warnings(client):
    flow = step("hangup", **{f"setting{count}": 1 for count in range(2000)})
    warnings = client.warned("PUT", "/v2/schemas/callflows/validation", {"flow": flow})
    assert len(warnings) == 101 and warnings[-1].endswith("truncated")
