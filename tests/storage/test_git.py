"""An account lives in a file: export it, edit it, look at the diff, and import it."""

import json
from pathlib import Path
from typing import Any

import pytest

from rig.node import Machines, Node, start_all
from storage.bakery import Bakery, add_greeting, audio_hash

Documents = dict[str, dict[str, Any]]


class Checkout:
    """An account's file, as its editor sees it."""

    def __init__(self, node: Node, account: str) -> None:
        self.node, self.id = node, account
        self.file = node.cluster.folder / "office.jsonl"
        self.path, self.database = f"/v2/accounts/{account}", f"account.{account}"

    def export(self, *flags: str) -> str:
        self.node.run("export", self.id, self.file, "--config-only", *flags)
        return self.file.read_text()

    def read(self) -> Documents:
        lines = map(json.loads, self.export("--no-audio").splitlines())
        return {line["id"]: line["fields"] for line in lines if "id" in line}

    def write(self, documents: Documents) -> None:
        first, *_, last = self.file.read_text().splitlines()
        lines = [json.dumps({"id": id, "fields": fields}) for id, fields in documents.items()]
        self.file.write_text("\n".join([first, *lines, last, ""]))

    def revisions(self) -> dict[str, str]:
        """Of all documents, the audit log included."""
        return {one["id"]: one["revision"] for one in self.node.run("docs", "list", self.database)}

    def put(self, id: str, fields: dict[str, Any], *flags: str) -> None:
        self.node.run("docs", "put", self.database, id, json.dumps(fields), *flags)

    def stored(self, id: str) -> dict[str, Any]:
        return self.node.run("docs", "get", self.database, id)["data"]

    def apply(self, *flags: str) -> dict[str, dict[str, Any]]:
        """Imports it as the dry run predicts, and only once. Returns what was not the same."""

        def differing(*more: str) -> dict[str, dict[str, Any]]:
            report = self.node.run("import", self.file, *flags, *more)
            found = {one["id"]: one for one in report["documents"] if one["outcome"] != "same"}
            changing = {one["outcome"] for one in found.values()} - {"kept", "skipped"}
            assert report["changed"] == bool(changing)
            return found

        before = self.revisions()
        predicted = differing("--dry-run")
        assert self.revisions() == before
        assert differing() == predicted
        after = self.revisions()
        for again in (differing("--dry-run"), differing()):
            assert {one["outcome"] for one in again.values()} <= {"kept"}, again
        assert self.revisions() == after
        return predicted

    def refusal(self, *flags: str) -> str:
        """What an import prints that fails, and changes nothing."""
        before = self.revisions()
        done = self.node.cli("import", self.file, *flags)
        assert done.returncode != 0 and self.revisions() == before, done.stdout
        return done.stdout + done.stderr


def named(documents: Documents, kind: str, name: str) -> str:
    (id,) = (
        id
        for id, fields in documents.items()
        if fields["pvt_type"] == kind and fields.get("name", fields.get("first_name")) == name
    )
    return id


def outcomes(report: dict[str, dict[str, Any]]) -> list[str]:
    return sorted(f"{one['outcome']} {one['type']}" for one in report.values())


@pytest.fixture
def office(machines: Machines) -> Checkout:
    node = machines.node("a").found()
    zone = ["--timezone", "America/Chicago"]
    account = node.run("account", "create", "Office", "--realm", "office.example", *zone)["id"]
    node.run("person", "add", "Office", "Ada", "--login", "ada", "--number", "+13125550101")
    node.run("person", "add", "Office", "Ben")
    return Checkout(node, account)


def test_export_import_export_is_stable(machines: Machines, office: Checkout) -> None:
    node, login = office.node, ["--username", "trunk", "--password", "hunter22"]
    node.run("carrier", "add", "Office", "telco", "--server", "127.0.0.9", *login)
    node.run("probes", "add", "+13125550142", "--account", "Office")
    for command in ("example", "features"):
        node.run("account", command, "Office")
    node.ask("PUT", f"{office.path}/api_keys", {"name": "CRM"})
    node.ask("PUT", f"{office.path}/vmboxes", {"name": "Spare", "mailbox": "300"})
    greeting = add_greeting(node, office.path)
    for flags in ([], ["--secrets"]):
        text = office.export(*flags)
        assert ("hunter22" in text) == bool(flags)
        assert office.apply("--prune") == {}
        assert office.export(*flags) == text
    assert node.text("export", "office", "-", "--config-only", "--secrets") == text

    other = Checkout(machines.node("b").found(), office.id)
    assert other.node.run("import", other.file, "--prune", "--dry-run")["changed"]
    assert other.node.ask("GET", "/v2/accounts") == []
    other.node.run("import", other.file, "--prune")
    assert other.export("--secrets") == text
    assert audio_hash(other.node, greeting) == audio_hash(node, greeting)


def test_a_file_without_secrets_can_be_imported_twice_elsewhere(
    machines: Machines, office: Checkout
) -> None:
    office.export()
    other = Checkout(machines.node("b").found(), office.id)
    assert "has its sip.password" in other.node.cli("import", other.file).stdout
    assert other.apply("--prune") == {}


def test_the_dry_run_shows_the_diff(office: Checkout) -> None:
    documents = office.read()
    phone, flow = named(documents, "device", "Ada"), named(documents, "callflow", "Ben")
    documents[phone] |= {"name": "Front desk"}
    documents[phone]["sip"]["password"] = "a-new-password"
    documents["sales"] = {"pvt_type": "group", "name": "Sales", "endpoints": {}}
    del documents[flow]
    office.write(documents)
    printed = office.node.cli("import", office.file, "--prune", "--dry-run").stdout
    for lines in [
        f'~ device Front desk ({phone})\n    name: "Ada" -> "Front desk"\n'
        '    sip.password: "(secret)" -> "(secret)"\n',
        "+ group Sales (sales)\n",
        f"- callflow Ben ({flow})\n",
        "created: 1, replaced: 1, unchanged: 8, deleted: 1\nThis was a dry run",
    ]:
        assert lines in printed
    assert outcomes(office.apply()) == ["changed device", "new group"]
    assert outcomes(office.apply("--prune")) == ["deleted callflow"]
    assert "a-new-password" in office.export("--secrets")


def test_what_nodes_note_is_neither_exported_nor_reverted(office: Checkout) -> None:
    office.put("typed", {"pvt_type": "media", "name": "Hello", "media_source": "tts"})
    documents, text = office.read(), office.export()
    notes = {
        "typed": {"sound": {"hash": "0" * 64, "spoken": "0" * 64}},
        named(documents, "device", "Ada"): {"pvt_switch": "fs1", "provision": {"secret": "key"}},
        named(documents, "vmbox", "Ada"): {"wrong_pins": 5, "locked_until": 4_000_000_000},
        named(documents, "user", "Ada"): {"pvt_second_factor": {"secret": "00", "step": 1}},
    }
    for id, fields in notes.items():
        office.put(id, fields, "--merge")
    assert office.export() == text
    office.write({id: fields | {"note": "edited"} for id, fields in documents.items()})
    office.apply()
    for id, fields in notes.items():
        assert office.stored(id).keys() >= {"note", *fields}


def test_pruning_everything_loses_no_message_or_recording(machines: Machines) -> None:
    alpha, *_ = start_all(machines.unpack())
    bakery, office = Bakery(alpha), Checkout(alpha, Bakery.id)
    owner = alpha.run("person", "add", "Bakery", "Fay Fax")["id"]
    others = {
        "fax-1": {"pvt_type": "fax", "owner_id": owner, "direction": "inbound"},
        "box": {"pvt_type": "faxbox", "name": "From Kazoo"},
        "spoken-name": {"pvt_type": "media", "name": "Name", "media_source": "recording"},
    }
    for id, fields in others.items():
        office.put(id, fields)
    before = bakery.contents(alpha)
    assert bakery.voicemail and bakery.recordings and all(before["audio"].values())
    documents = office.read()
    kinds = {fields["pvt_type"] for fields in documents.values()}
    assert not kinds & {"message", "recording", "fax", "payment", "ratedeck"}
    office.write({id: documents[id] for id in (office.id, "limits")})
    report = office.apply("--prune")
    kept = [line for line in outcomes(report) if not line.startswith("deleted")]
    assert kept == ["kept media", "kept vmbox"] and "deleted vmbox" in outcomes(report)
    assert alpha.ask("GET", f"{office.path}/users") == []
    assert bakery.contents(alpha) == before

    everything = office.revisions().keys()
    assert everything >= others.keys()
    alpha.ask("POST", f"{office.path}/import", {"documents": [], "delete": list(everything)})
    assert everything - office.revisions().keys() == {"limits"}


@pytest.mark.parametrize("contacts", [0, 600], ids=["small", "several requests"])
def test_unique_values_move_between_documents(office: Checkout, contacts: int) -> None:
    documents = office.read()
    contact = {"pvt_type": "contact", "name": "Somebody"}
    padding = {f"contact-{number}": contact for number in range(contacts)}
    office.write(documents | padding)
    office.node.run("import", office.file)
    for kind, field in [("callflow", "numbers"), ("vmbox", "mailbox"), ("device", "sip")]:
        ada, ben = (documents[named(documents, kind, name)] for name in ("Ada", "Ben"))
        ada[field], ben[field] = ben[field], ada[field]
    hers = {id: fields for id, fields in documents.items() if fields.get("name") == "Ada"}
    office.write(hers | padding | documents)
    assert len(office.apply("--prune")) == 6
    assert office.read() == documents | padding

    documents["successor"] = documents.pop(named(documents, "callflow", "Ben"))
    office.write(padding | documents)
    assert "refused callflow Ben (successor)" in office.refusal("--dry-run")
    assert outcomes(office.apply("--prune")) == ["deleted callflow", "new callflow"]


def test_a_mistake_stops_pruning_before_it_begins(office: Checkout) -> None:
    documents = office.read()
    ben, flow = named(documents, "user", "Ben"), named(documents, "callflow", "Ben")
    del documents[named(documents, "vmbox", "Ben")]
    twin = {"pvt_type": "vmbox", "name": "Twin", "mailbox": "300"}

    def without(unwanted: str) -> Documents:
        return {id: fields for id, fields in documents.items() if id != unwanted}

    for mistaken, complaint in [
        (documents | {"copy": documents[flow]}, "102"),
        (documents | {"one": twin, "two": twin}, "300"),
        (documents | {"typo": {"pvt_type": "grup"}}, "not a type of configuration"),
        (documents | {"no id": twin}, "line 11: an ID has"),
        (without(ben), "Delete their phones too"),
        (without(office.id), "the account's own document"),
    ]:
        office.write(mistaken)
        assert complaint in office.refusal("--prune")
    office.write(documents)
    first, *lines, last = office.file.read_text().splitlines()
    for damaged, complaint in [
        ([first, *lines[:-1]], "the end is missing"),
        ([first, *lines[:-1], last, lines[-1]], "move it above"),
        ([first, *lines, lines[0], last], "an earlier line has the ID"),
        ([first, "<<<<<<< HEAD", *lines, last], "line 2"),
        ([first, *lines, '{"id": "sales", "name": "Sales"}', last], 'needs "id" and "fields"'),
    ]:
        office.file.write_text("\n".join(damaged))
        assert complaint in office.refusal("--prune")
    office.file.write_text("\n".join([first, *lines, "", last]))
    (deleted,) = office.apply("--prune").values()
    assert deleted["note"] == "still used by Ben"


def test_an_edited_rule_and_password_take_effect(office: Checkout) -> None:
    documents = office.read()
    closures = [{"from": "2031-03-03", "rrule": "FREQ=DAILY;COUNT=2"}]
    documents["closed"] = {"pvt_type": "temporal_rule", "name": "Closed", "closures": closures}
    documents[named(documents, "user", "Ben")] |= {"username": "ben", "password": "long-enough-1"}
    office.write(documents)
    office.apply()
    assert "2031-03-04" in json.dumps(office.stored("closed")["pvt_repeats"])
    assert all(person["can_log_in"] for person in office.node.run("people", "Office"))


def test_a_full_export_has_a_dry_run_and_prunes_too(office: Checkout) -> None:
    office.node.run("export", office.id, office.file)
    office.node.run("person", "add", "Office", "Cy")
    assert office.apply() == {}
    kinds = ["callflow", "device", "user", "vmbox"]
    assert outcomes(office.apply("--prune")) == [f"deleted {kind}" for kind in kinds]


def test_the_previous_release_writes_nothing_that_it_would_get_wrong(
    machines: Machines, office: Checkout, previous: Path
) -> None:
    office.export()
    old = machines.node("old", binary=previous).found()
    assert old.cli("import", office.file).returncode == 1
    old.binary = office.node.binary
    for flags in ([], ["--dry-run"], ["--prune"]):
        assert "restart it first" in old.cli("import", office.file, *flags).stderr
    assert old.ask("GET", "/v2/accounts") == []
