"""Every list in /openapi.json has pages and CSV, except for the feeds."""

import csv
import io
import json
import re
from urllib.parse import urlencode

import pytest

from rig.hearing import hang_up
from rig.tenant import MOBILE, Tenant, step
from rig.waiting import wait_for

pytestmark = pytest.mark.freeswitch

NODES = ["a"]
SWITCHES = 2
ACCOUNT = "/v2/accounts/{account_id}"

FEEDS = {
    f"{ACCOUNT}/_changes",
    "/v2/databases/{database}/changes",
    "/v2/records/feed",
    "/v2/records/new",
}

# The required parameters, by the end of the path.
QUERIES = {"search": {"t": "account", "q": "name", "v": "t"}, "new": {"after": 0}}

# What a new document needs apart from a name.
EXAMPLES = {
    "alerts": {"title": "Maintenance", "message": "Tonight"},
    "call_buttons": {"numbers": ["101"]},
    "callflows": {"numbers": ["400"], "flow": step("sleep", duration=1)},
    "clicktocall": {"extension": "101"},
    "contacts": {"number": MOBILE},
    "groups": {"endpoints": {}},
    "probes": {"to": MOBILE, "enabled": False},
    "rates": {"prefix": "49", "rate_cost": 0.1},
    "resources": {"gateways": []},
    "temporal_rules": {"cycle": "daily"},
    "vmboxes": {"mailbox": "101", "pin": "739154"},
    "webhooks": {"uri": "http://127.0.0.1:9/", "hook": "tax", "enabled": False},
}


class Lists:
    """The list routes of a node, for an office that has made a call."""

    def __init__(self, provider):
        self.node, self.office = provider.cluster.at(), Tenant(provider)
        hang_up(*self.office.connect("customer", "101"))
        wait_for("both legs have a CDR", lambda: len(self.office.records()) == 2)
        self.call = self.office.records()[0]["call"]
        self.api = self.node.ask("GET", "/openapi.json")
        self.ids = {
            "users": self.office.users["101"],
            "devices": self.office.devices["101"],
            "phone_numbers": f"{self.office.did}101",
            "holidays": "DE",
            "ledgers": "sms",
            "languages": "en-us",
            "prompts": "vm-enter_pass",
            "samples": "channel_create",
            "tasks": self.add_task(),
            "v2/probes": self.node.ask("GET", "/v2/probes")[0]["id"],
        }
        self.urls = {route: self.url(route) for route in self.routes()}

    def add_task(self):
        rows = "first_name,last_name\nAnn,Lee\n"
        task = self.office.rest("PUT", "tasks?category=users&action=create", rows, "text/csv")
        return task["id"]

    def routes(self):
        gets = {path: one["get"] for path, one in self.api["paths"].items() if "get" in one}
        lists = [path for path, get in gets.items() if get["operationId"].startswith("list_")]
        return [path for path in lists if path.startswith("/v2")]

    def parameters(self, route):
        shared = self.api["components"]["parameters"]
        references = self.api["paths"][route]["get"].get("parameters", [])
        return {shared[one["$ref"].split("/")[-1]]["name"] for one in references}

    def offers_csv(self, route):
        return "accept=csv" in self.api["paths"][route]["get"]["responses"]["200"]["description"]

    def document(self, collection):
        if collection not in self.ids:
            self.ids[collection] = self.office.add(collection, **EXAMPLES.get(collection, {}))
        return self.ids[collection]

    def url(self, route):
        """A route with names that exist."""
        names = {
            "account_id": self.office.id,
            "database": f"account.{self.office.id}",
            "document": self.office.id,
            "uuid": self.call,
            "interaction_id": self.call,
        }
        route = re.sub(r"\{(\w+)\}", lambda found: names.get(found[1], found[0]), route)
        member = r"(v2/probes|\w+)/\{\w+\}"
        return re.sub(member, lambda found: f"{found[1]}/{self.document(found[1])}", route)

    def get(self, route, headers=None, **query):
        query |= QUERIES.get(route.rpartition("/")[2], {})
        return self.node.raw("GET", f"{self.urls[route]}?{urlencode(query)}", headers=headers)

    def pages(self, route, **query):
        """The entries of each page."""
        pages = []
        while True:
            status, body = self.get(route, **query)
            assert status == 200, body
            page = json.loads(body)
            data = page["data"]
            pages.append(list(data["numbers"]) if isinstance(data, dict) else data)
            if "next_start_key" in page:
                query["start_key"] = page["next_start_key"]
            elif "next" in page:
                query["after"] = page["next"]
            else:
                return pages

    def count(self, route):
        return sum(map(len, self.pages(route)))

    def check_each(self, check):
        """Runs a check on every list but the feeds, and names all that fail."""
        faults = []
        for route in sorted(self.urls.keys() - FEEDS):
            try:
                # Some lists grow by themselves, between two requests.
                wait_for(route, lambda route=route: check(route) or True, 2, despite=AssertionError)
            except Exception as error:
                faults.append(f"{route}: {error}")
        assert not faults, "\n".join(faults)


@pytest.fixture(scope="module")
def lists(provider):
    return Lists(provider)


def test_every_list_has_pages(lists):
    divided = set()

    def check(route):
        parameters = lists.parameters(route)
        assert parameters & {"start_key", "after"}
        sizes = parameters & {"page_size", "limit"}
        for name in sizes:
            count = lists.count(route)
            size = count // 3 + 1
            pages = lists.pages(route, **{name: size})
            assert max(map(len, pages)) <= size and sum(map(len, pages)) == count
            divided.update([route] if count > size else [])

    lists.check_each(check)
    # One of each kind: documents, the journal, the operator's form, and whole lists of both forms.
    kinds = [f"{ACCOUNT}/users", f"{ACCOUNT}/cdrs", "/v2/records", "/v2/schemas", "/v2"]
    assert divided >= set(kinds)


@pytest.mark.parametrize("way", [{"headers": {"Accept": "text/csv"}}, {"accept": "csv"}])
def test_every_list_comes_as_csv(lists, way):
    def check(route):
        assert lists.offers_csv(route)
        status, body = lists.get(route, **way)
        assert status == 200 and body.decode().startswith("\ufeff"), body[:200]
        separator = ";" if route == f"{ACCOUNT}/calls" else ","
        rows = csv.DictReader(io.StringIO(body.decode("utf-8-sig")), delimiter=separator)
        entries = [entry for page in lists.pages(route) for entry in page]
        # Kazoo's form of some empty lists is one object without fields, which has no cells.
        assert len(list(rows)) == (0 if entries == [{}] else len(entries))

    lists.check_each(check)


@pytest.mark.parametrize("route", sorted(FEEDS))
def test_a_feed_refuses_csv(lists, route):
    assert not lists.offers_csv(route) and "page_size" not in lists.parameters(route)
    assert lists.get(route)[0] == 200
    for way in [{"headers": {"Accept": "text/csv"}}, {"accept": "csv"}]:
        assert lists.get(route, **way)[0] == 400, way


@pytest.mark.parametrize("route", [f"{ACCOUNT}/charges", f"{ACCOUNT}/_changes"])
def test_a_list_that_chooses_its_page_size_still_accepts_one(lists, route):
    """Clients of 0.3.0 send it with every list."""
    assert lists.get(route, page_size=1)[0] == 200


def test_a_whole_list_stays_whole_unless_the_client_asks_for_pages(lists):
    (whole,) = lists.pages("/v2")
    assert len(whole) > 400
    assert [one for page in lists.pages("/v2", page_size=70) for one in page] == whole


def test_a_long_file_has_each_document_once_and_no_formula(lists, tenant):
    office = tenant()
    contacts = [
        {"_id": f"{serial:032x}", "pvt_type": "contact", "name": f"={serial}+1", "number": MOBILE}
        for serial in range(1, 1_101)
    ]
    office.rest("POST", "import", {"documents": contacts})
    body = lists.node.fetch("GET", f"/v2/accounts/{office.id}/contacts?accept=csv")
    rows = csv.DictReader(io.StringIO(body.decode("utf-8-sig")))
    assert [row["name"] for row in rows] == [f"'{contact['name']}" for contact in contacts]
