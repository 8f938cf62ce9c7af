"""The German console translates the node's sentences, and not the names in them."""

import json
import subprocess
from pathlib import Path

import pytest

from rig.rest import envelope

pytestmark = pytest.mark.needs("node")

# The last two are whole templates.
NAMES = ["Bank of America", "Support calls Berlin", "Operator Desk", "Main number", "Good Friday"]

TRANSLATE = """
import { readFileSync } from "node:fs";
globalThis.localStorage = { getItem: () => "de" };
Object.defineProperty(globalThis, "navigator", { value: { languages: ["de"] } });
globalThis.fetch = async (path) => ({ json: () => JSON.parse(readFileSync(`.${path}`)) });
const code = readFileSync("console/words.js").toString("base64");
const { learn, told } = await import(`data:text/javascript;base64,${code}`);
const [messages, text] = JSON.parse(readFileSync(0));
learn({ "Good Friday": { code: "good_friday", arguments: [] } }); // as the list of holidays does
learn(messages);
process.stdout.write(told(text));
"""


def ask(office, method, path, body=None):
    """Returns a response's data, and a function that translates a sentence of it."""
    path = f"/v2/accounts/{office.id}/{path}"
    answer = json.loads(office.node.raw(method, path, body, {"Prefer": "message-codes"})[1])

    def german(text):
        shown = subprocess.check_output(
            ["node", "--input-type=module", "--eval", TRANSLATE],
            input=json.dumps([answer["messages"], text]),
            cwd=Path(__file__).parents[2] / "node",
            encoding="utf-8",
        )
        assert shown != text, "it is still English"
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
