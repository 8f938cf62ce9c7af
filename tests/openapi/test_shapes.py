"""What /openapi.json describes is what a node sends."""

import json
import re
import threading
from contextlib import suppress
from http.client import HTTPConnection, HTTPException

import pytest

from openapi.description import Description
from rig.installed import REPOSITORY
from rig.rest import envelope
from rig.tenant import MOBILE, step
from rig.waiting import wait_for
from rig.webhooks import Receiver

NODES = ["a"]
ACCOUNT = "/v2/accounts/{account_id}"

pytestmark = pytest.mark.imports("jsonschema_rs")

# What a new document needs apart from a name.
EXAMPLES = {
    "alerts": {"title": "Maintenance", "message": "Tonight"},
    "call_buttons": {"numbers": ["101"]},
    "callflows": {"numbers": ["400"], "flow": step("paly", step("sleep", duration="long"))},
    "clicktocall": {"extension": "101"},
    "contacts": {"number": MOBILE},
    "groups": {"endpoints": {}},
    "rates": {"prefix": "49", "rate_cost": 0.1},
    "resources": {"gateways": []},
    "temporal_rules": {"cycle": "daily"},
    "users": {"first_name": "Ann", "last_name": "Lee"},
    "vmboxes": {"mailbox": "101", "pin": "739154"},
    "webhooks": {"uri": "http://127.0.0.1:9/", "hook": "tax", "enabled": False},
}

CROSSBAR = [
    "agents",
    "agents/status",
    "apps_store",
    "apps_store/blacklist",
    "channels",
    "connectivity",
    "contact_list",
    "hotdesks",
    "metaflows",
    "notifications",
    "parked_calls",
    "phone_numbers/classifiers",
    "presence",
    "queues/stats",
    "registrations/count",
    "services",
]


@pytest.fixture(scope="module")
def node(provider):
    return provider.cluster.at()


@pytest.fixture(scope="module")
def described(node):
    return Description(node)


@pytest.fixture
def ask(node, described):
    """Returns `data`. After the test, every response must have fitted its route."""
    faults = []

    def ask(method, route, data=None, query="", **names):
        status, body = node.raw(method.upper(), route.format(**names) + query, envelope(data))
        assert status < 300, (route, body)
        found = described.faults(described.response(route, method, status), json.loads(body))
        faults.extend(f"{method} {route} {fault}" for fault in found[:3])
        return json.loads(body)["data"]

    yield ask
    assert not faults, "\n".join(faults)


def listen(node):
    """A list that grows by each live event, until the node stops."""
    connection, events = HTTPConnection(node.api), []
    key = {"X-Auth-Token": (node.dir / "admin.key").read_text().strip()}
    connection.request("GET", "/v2/events?format=lines&headers=true", headers=key)
    stream = connection.getresponse()

    def read():
        with suppress(OSError, HTTPException):
            events.extend(json.loads(line) for line in stream if line.strip())

    threading.Thread(target=read, daemon=True).start()
    return events


def check_events(described, union, key, received):
    """Waits for an event of each schema in a union, and compares all with theirs."""
    variants = described.variants(union, key)

    def has_all():
        # The fields of these two are generated from their structs.
        names = {"notice", "emergency_call", *(event[key] for event in received())}
        seen = [variants[name] for name in names]
        assert not [name for name, variant in variants.items() if variant not in seen]
        return True

    wait_for(f"each kind of {union}", has_all, despite=AssertionError)
    assert not {fault for it in received() for fault in described.faults(variants[it[key]], it)}


def test_documents_and_their_lists(provider, described, tenant, ask):
    names = {"account_id": tenant().id}
    for collection in ask("get", "/v2/schemas"):
        route = f"{ACCOUNT}/{collection}"
        if "requestBody" not in described.api["paths"].get(route, {}).get("put", {}):
            continue
        if f"{route}/{{id}}" in described.api["paths"]:
            name = {"name": "one"} if "name" in described.schemas[collection]["properties"] else {}
            names["id"] = ask("put", route, name | EXAMPLES.get(collection, {}), **names)["id"]
            assert ask("get", route, query="?with_status=true", **names)
            ask("get", route + "/{id}", **names)
    for path in ["", "/phone_numbers", "/limits", "/audit", "/tree"]:
        ask("get", ACCOUNT + path, **names)
    for path in ["", "/children", "/ratedecks"]:
        assert ask("get", ACCOUNT + path, account_id=provider.id)


def test_the_resources_of_crossbar(tenant, ask):
    office = tenant()
    names = {"account_id": office.id}
    office.add("media", language="en-us")
    for path in CROSSBAR:
        ask("get", f"{ACCOUNT}/{path}", **names)
    assert ask("get", f"{ACCOUNT}/registrations", **names)
    assert ask("get", f"{ACCOUNT}/media/languages", **names) == [{"en-us": 1}]
    route = f"{ACCOUNT}/phone_numbers/classifiers/{{number}}"
    assert ask("get", route, number="911", **names)["name"] == "emergency"


def test_the_attempts_of_webhooks_have_pages(node, tenant, ask):
    office, broken = tenant(), Receiver(status=500)
    node.run("account", "allow", office.id, broken.address)
    for _ in range(2):
        office.add("webhooks", uri=broken.url, hook="object", format="json")
    office.add("menus")
    route = f"{ACCOUNT}/webhooks/attempts"
    wait_for("both have failed", lambda: len(ask("get", route, account_id=office.id)) >= 2)
    path = route.format(account_id=office.id) + "?page_size=1"
    first = json.loads(node.fetch("GET", path))
    second = json.loads(node.fetch("GET", f"{path}&start_key={first['next_start_key']}"))
    assert [len(page["data"]) for page in (first, second)] == [1, 1]
    assert first["data"][0]["resp_status_code"] == "500"


def test_each_hook_and_its_sample(described, ask):
    hooks = {hook["id"] for hook in ask("get", "/v2/webhooks")} - {"all"}
    assert hooks == described.variants("WebhookEvent", "hook_event").keys()
    for hook in hooks:
        assert ask("get", "/v2/webhooks/samples/{hook}", hook=hook)


def test_the_manual_has_the_same_live_events(described):
    table = (REPOSITORY / "docs/developer/rest.md").read_text().split("| event | when |")[1]
    first_column = "".join(re.findall(r"(?m)^\|[^|]*", table.split("\n\n")[0]))
    listed = set(re.findall(r"`(\w+)`", first_column))
    assert listed == described.variants("LiveEvent", "event").keys()


def test_the_events_and_records_of_calls_and_texts(provider, node, described, tenant, ask):
    live, receiver, broken = listen(node), Receiver(), Receiver(status=500)
    office = tenant()
    for server in [receiver, broken]:
        node.run("account", "allow", office.id, server.address)
    office.add("webhooks", uri=receiver.url, hook="all", format="json")
    provider.rest(
        "PUT",
        f"accounts/{provider.id}/webhooks",
        {"name": "Tax", "hook": "tax", "uri": receiver.url, "format": "json"},
    )
    node.run("account", "allow", provider.id, receiver.address)
    pivot = office.flow(step("pivot", voice_url=broken.url, method="post"))
    for who, number in [("101", MOBILE), ("customer", "102")]:
        office.connect(who, number)[0].hang_up()
    office.refused("103", pivot)
    text = {"from": f"{office.did}101", "to": "102", "body": "Hello"}
    ask("put", f"{ACCOUNT}/sms", text, account_id=office.id)
    wait_for("each leg has a CDR", lambda: len(office.records()) == 5)
    for route in [f"{ACCOUNT}/cdrs", f"{ACCOUNT}/sms", "/v2/records"]:
        assert ask("get", route, account_id=office.id)

    check_events(described, "WebhookEvent", "hook_event", lambda: receiver.events)

    login = ["--username", "office", "--password", "a-long-password"]
    node.run("carrier", "add", provider.id, "third", "--server", provider.backup.address, *login)
    awaited = {"gateway_state", "switch_load"}
    wait_for("the switch reports", lambda: awaited <= {event["event"] for event in live}, 60)
    provider.switch.crash()
    check_events(described, "LiveEvent", "event", live.copy)
