"""The German console translates the node's sentences, and not the names in them."""

import json
import socket
import subprocess
from pathlib import Path

import pytest

from rig.rest import envelope
from rig.waiting import wait_for

pytestmark = pytest.mark.needs("node")

# The last two are whole templates.
NAMES = ["Bank of America", "Support calls Berlin", "Operator Desk", "Main number", "Good Friday"]

TRANSLATE = """
import { readFileSync } from "node:fs";
globalThis.localStorage = { getItem: () => "de" };
Object.defineProperty(globalThis, "navigator", { value: { languages: ["de"] } });
const request = fetch;
globalThis.fetch = (path) => request(`http://${process.argv[1]}${path}`);
const code = readFileSync("console/words.js").toString("base64");
const { learn, stated } = await import(`data:text/javascript;base64,${code}`);
const [messages, text] = JSON.parse(readFileSync(0));
learn({ "Good Friday": { code: "good_friday", arguments: [] } }); // as the list of holidays does
learn(messages);
process.stdout.write(stated(text));
"""


def ask(office, method, path, body=None):
    """Returns a response's data, and a function that translates a sentence of it."""
    path = f"/v2/accounts/{office.id}/{path}"
    answer = json.loads(office.node.raw(method, path, body, {"Prefer": "message-codes"})[1])

    def german(text):
        shown = subprocess.check_output(
            ["node", "--input-type=module", "--eval", TRANSLATE, office.node.api],
            input=json.dumps([answer["messages"], text]),
            cwd=Path(__file__).parents[2] / "node",
            encoding="utf-8",
        )
        assert shown.lower() != text.lower(), "it is still English"
        return shown

    return answer["data"], german


def test_validation_errors(office):
    for number, name in enumerate(NAMES, 201):
        office.ask("PUT", "vmboxes", {"name": name, "mailbox": str(number)})
        person = {"first_name": "A", "last_name": "B", "extension": str(number)}
        data, german = ask(office, "PUT", "people", envelope(person))
        assert name in german(data["extension"]["unique"]["message"])


def test_notices(office):
    office.ask("PUT", "people", {"first_name": "A", "last_name": "B"})
    (phone,) = office.ask("GET", "devices")
    for name in NAMES:
        office.node.ask("PATCH", f"/v2/accounts/{office.id}", {"name": name})
        office.ask("PATCH", f"devices/{phone['id']}", {"name": name})
        data, german = ask(office, "GET", "emergency")
        notices = {one["key"].split("/")[0]: one for one in data["problems"]}
        assert name in german(notices["emergency_route"]["effect"])
        assert name in german(notices["emergency_callback"]["title"])


def test_dry_runs(office):
    office.ask("PUT", "people", {"first_name": "Bank of", "last_name": "America"})
    office.ask("PUT", "callflows", {"numbers": ["no_match"], "flow": {"module": "resources"}})
    (user,) = office.ask("GET", "users")
    barred = {"call_restriction": {"international": {"action": "deny"}}}
    office.ask("PATCH", f"users/{user['id']}", barred)
    data, german = ask(office, "GET", "route?from=101&number=%2B442079460142")
    assert data["refusal"]["set_by_name"] == "Bank of America"
    assert "the user" in data["refusal"]["message"]
    assert "the user" not in german(data["refusal"]["message"])


def test_import_reports(office):
    path = "ratedecks/raw?name=retail&currency=EUR&steps=1/1"
    for name in NAMES:
        data, german = ask(office, "POST", path, f"Prefix,Rate\n4930,{name}\n".encode())
        ((problem,),) = (rules.values() for rules in data.values())
        shown = german(problem["message"])
        assert name in shown and "Zeile 2" in shown and "price" not in shown


def test_import_previews(office):
    path = "ratedecks/raw?name=retail&currency=EUR&steps=1/1&preview=true"
    data, german = ask(office, "POST", path, b"Prefix,Rate\n4930,Good Friday\n")
    assert "Good Friday" in german(data["layout"]["problem"])
    data, german = ask(office, "POST", path, b"Prefix,Rate in cents\n4930,2\n")
    assert "Rate in cents" in german(data["notes"][0])
    data, german = ask(office, "POST", "people/raw?preview=true", b"Name\nAda\nTotal\n")
    assert "left out" not in german(data["notes"][0])


def test_rejections(office):
    data, german = ask(office, "GET", "faxes/inbox/lost")
    assert '"lost"' in german(data["message"])


def test_a_value_gets_no_capital(office):
    person = {"first_name": "A", "last_name": "B", "numbers": ["not known"]}
    data, german = ask(office, "PUT", "people", envelope(person))
    assert german(data["numbers"]["pattern"]["message"]).startswith("not known ist")


def test_failed_rows(office):
    rows = b"Name;Extension;Numbers\nGood Friday;201;\nBob;201;\nCy;203;4,93E+11\n"
    task = "tasks/" + ask(office, "POST", "people/raw", rows)[0]["task_id"]
    wait_for("the import", lambda: office.ask("GET", task).get("end_timestamp"))
    assert "pvt_reasons" not in office.ask("GET", task)
    (taken, rounded), german = ask(office, "GET", f"{task}/failures")
    assert taken == {"row": "3", "error": "Invalid data: extension: 201 belongs to Good Friday."}
    assert "Durchwahl: 201 gehört schon zu Good Friday" in german(taken["error"])
    assert german(rounded["error"]).startswith("4,93E+11 ist")


def test_unreadable_files(office):
    data, german = ask(office, "POST", "people/raw?preview=true", b"%PDF-1.7")
    assert "ein PDF" in german(data["layout"]["problem"])
    assert german("extension") == "Durchwahl"


def test_webhooks(office):
    hook = {"name": "CRM", "hook": "channel_create", "uri": "ftp://127.0.0.1/"}
    data, german = ask(office, "PUT", "webhooks", envelope(hook))
    (problem,) = data["uri"].values()
    assert "eine URL" in german(problem["message"])
    data, german = ask(office, "POST", "allowed_addresses", envelope({"addresses": ["my server"]}))
    assert '"my server" ist' in german(data["addresses"]["format"]["message"])
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        ask(office, "POST", "allowed_addresses", envelope({"addresses": [address]}))
        saved = office.ask("PUT", "webhooks", hook | {"uri": f"http://{address}/"})
        data, german = ask(office, "POST", f"webhooks/{saved['id']}/test", envelope({}))
    assert german(data["problem"]).startswith("Der Server ist nicht erreichbar: ")


def test_unusable_trunks(office):
    office.ask("PUT", "resources", {"name": "T", "gateways": [{"server": "http://127.0.0.1/x"}]})
    (gateway,), german = ask(office, "GET", "resources/status")
    assert '"http://127.0.0.1/x" ist' in german(gateway["why"])
