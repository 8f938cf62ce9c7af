"""The preview of an import equals its result, for random files and random accounts."""

import json
import random
import re

import pytest

from rig.waiting import wait_for

SEEDS = range(6)

# Few values, so that they collide with each other and with the account's. Some are unusable.
PEOPLE = {
    "Extension": ["", "", "", "101", "170", "171", "172", "173", "911", "n/a", "7"],
    "Email": ["", "", "a@office.example", "b@office.example", "c(at)office.example"],
    "Direct Dial": ["", "", "", "", "312 555 0100", "+13125550101", "555", "4,93E+11"],
    "MAC": ["", "", "", "", "805ec0000001", "80:5E:C0:00:00:02", "805ec0000002", "80-5e"],
    "PIN": ["", "", "", "", "4711", "12"],
    "Username": ["", "", "", "", "ann", "ANN", "bob"],
    "SIP username": ["", "", "", "", "desk", "171", "101"],
    "Voicemail": ["", "", "", "yes", "no", "maybe"],
}

CONTACTS = {
    "Phone": ["", "312 555 0100", "+13125550100", "312 555 0101 x12", "5550102", "none"],
    "Mobile": ["", "", "773 555 0100", "773 555 0101 / -12"],
    "Company": ["", "Mill", "Forge"],
}


def sheet(dice, columns, names):
    rows = [[name, *map(dice.choice, columns.values())] for name in names]
    lines = [";".join(cells) for cells in [["Name", *columns], *rows]]
    return "\n".join(lines).encode()


def send(office, path, file):
    """Returns the status, and the data."""
    status, body = office.node.raw("POST", f"/v2/accounts/{office.id}/{path}", file)
    return status, json.loads(body)["data"]


def without_ids(error):
    return re.sub(r"[0-9a-f]{32}", "ID", error)


@pytest.fixture(params=SEEDS)
def dice(request):
    return random.Random(f"{request.config.option.seed} {request.param}")


def test_people(office, dice):
    present = {"first_name": "Ann", "last_name": "Lee", "mac_address": "805ec0000001"}
    office.ask("PUT", "people", present | {"numbers": ["+13125550100"]})
    if dice.random() < 0.5:
        limited = dice.choice(["users", "devices", "vmboxes"])
        office.ask("PATCH", "limits", {"quantities": {limited: dice.randint(2, 6)}})
    path = f"people/raw?strict={dice.choice(['true', 'false'])}"
    file = sheet(dice, PEOPLE, [f"Person {number}" for number in range(40)])

    _, preview = send(office, f"{path}&preview=true", file)
    assert len(office.ask("GET", "people")) == 1
    task = f"tasks/{send(office, path, file)[1]['task_id']}"
    wait_for("the task ends", lambda: office.ask("GET", task).get("end_timestamp"), 60)

    refused = {one["row"]: without_ids(one["error"]) for one in preview["refused"]}
    failures = office.ask("GET", f"{task}/failures")
    assert refused == {one["row"]: without_ids(one["error"]) for one in failures}
    assert f"(rows {', '.join(refused)})" in " ".join(preview["notes"])
    promised = {it["name"]: it["extension"] for it in preview["extensions"] if not it["is_refused"]}
    added = [one for one in office.ask("GET", "people") if one["first_name"] == "Person"]
    assert promised == {f"Person {one['last_name']}": one["extension"] for one in added}
    assert promised, "every row is refused"


def test_contacts(office, dice):
    def some():
        return sheet(dice, CONTACTS, dice.choices(["Ann", "Bob", "Cy", "Di", ""], k=20))

    def stored():
        return {one["id"]: one for one in office.ask("GET", "contacts?paginate=false")}

    send(office, "contacts/raw", some())
    before, file = stored(), some()
    if dice.random() < 0.5:
        office.ask("PATCH", "limits", {"quantities": {"contacts": len(before) + 1}})

    _, preview = send(office, "contacts/raw?preview=true", file)
    assert stored() == before
    status, result = send(office, "contacts/raw", file)

    after = stored()
    if preview["layout"]["problem"]:
        assert status == 403 and after == before
        return
    assert result == preview
    assert preview["new"] == len(after.keys() - before.keys())
    assert preview["updated"] == sum(after[key] != before[key] for key in before)
