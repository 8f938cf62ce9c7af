"""A script runs each command that creates something twice."""

import json
import shlex
from pathlib import Path

import pytest

from openapi import command_reference
from rig.node import Machines, Node
from rig.ports import free_address
from rig.waiting import eventually
from services.conftest import Office

REFUSED = 4
TELCO = "carrier add {account} telco --server 127.0.0.9 --address 127.0.0.9"
ADA = "person add {account} 'Ada Lovelace'"

# What has to be there first, the command, and its exit code when it is repeated without the flag.
# With 0, it would replace what is there.
CREATING = [
    ([], "account create Shop --realm shop.example", REFUSED),
    ([], "account example {account}", REFUSED),
    ([], "account example {account} --extension 300", REFUSED),
    ([], "account provision {account} --url https://pbx.example", 0),
    ([], "app add {account} 300 http://127.0.0.1:9300/voice", REFUSED),
    ([], TELCO, REFUSED),
    ([], """docs put account.{account} note '{{"text": "hello"}}'""", 0),
    ([], ADA, REFUSED),
    ([], "person add {account} 'van Gogh, Vincent' --extension 120 --login vincent", REFUSED),
    ([], "person import {account} {folder}/names.csv --yes", REFUSED),
    ([], "person import {account} {folder}/extensions.csv --yes", 1),
    ([ADA], "person phone {account} 101 --name Laptop", REFUSED),
    ([f"{ADA} --no-phone"], "person phone {account} 101", 0),
    ([], "phone add {account} 101", REFUSED),
    ([TELCO], "probes add '(312) 555-0142' --account {account} --through telco", REFUSED),
    (["probes remove probe-switches"], "probes add '*'", REFUSED),
    ([], "rates import {folder}/rates.csv --deck retail --currency USD --steps 60/60 --yes", 0),
    pytest.param([], "switch add fs1 {switch}", 0, marks=pytest.mark.simulator),
]

# These need no flag.
REPEATABLE = [
    "account features {account}",
    "account allow {account} 127.0.0.1:9300",
    "account allow {account} 127.0.0.1:9301",
    "credit enable {account}",
    "credit pay {account} 10 --id invoice-1",
    "zones add east {account}",
]


def words(command: str, office: Office, folder: Path, switch: str = "") -> list[str]:
    return shlex.split(command.format(account=office.id, folder=folder, switch=switch))


def revisions(node: Node) -> dict[tuple[str, str], str]:
    """Of all documents, audit logs included, except those that nodes write by themselves."""
    return {
        (database, document["id"]): document["revision"]
        for database in node.run("docs", "list")
        for document in node.run("docs", "list", database)
        if database != "cluster" or document["id"].startswith(("probe", "added_switch", "zone"))
    }


@pytest.mark.parametrize(("before", "command", "code"), CREATING)
def test_a_repeated_command_changes_nothing(
    machines: Machines, office: Office, tmp_path: Path, before: list[str], command: str, code: int
) -> None:
    (tmp_path / "names.csv").write_text("Name,Email\nAda Lovelace,ada@office.example\nBen O,\n")
    (tmp_path / "extensions.csv").write_text("Name,Extension\nAda Lovelace,201\n")
    (tmp_path / "rates.csv").write_text("Destination,Prefix,Rate\nGermany,49,0.01\n")
    node, switch = office.node, free_address()
    for earlier in before:
        node.run(*words(earlier, office, tmp_path))
    typed = words(command, office, tmp_path, switch)
    if "{switch}" in command:
        machines.emulate_switch(switch)
        eventually("it listens", lambda: "login" in node.cli("switch", "check", switch).stdout)
    empty = revisions(node)
    assert "existed" not in node.text(*typed, "--if-missing")
    created = revisions(node)
    assert created != empty

    assert node.run(*typed, "--if-missing")["existed"] is True
    again = node.cli(*typed, "--if-missing")
    assert again.returncode == 0 and "exists already" in again.stdout
    assert revisions(node) == created

    people = office.ask("GET", "people")
    without = node.cli(*typed)
    assert without.returncode == code, without.stderr
    if code == REFUSED:
        assert "exists already" in without.stderr and revisions(node) == created
    assert len(office.ask("GET", "people")) == len(people)


def test_the_table_has_every_command_that_creates_something() -> None:
    rows = [getattr(row, "values", row)[1] for row in CREATING] + REPEATABLE
    covered = {" ".join(command.split()[:2]) for command in rows}
    # A token cannot be shown again, and test_git.py imports accounts.
    covered |= {"token create", "import FILE", "init"}
    for line in command_reference.page().splitlines():
        name = line.removeprefix("| `fipple ").partition("`")[0].split()[:2]
        if "--if-missing" in line or {"add", "create", "import"} & set(name):
            assert " ".join(name) in covered


@pytest.mark.simulator
def test_other_commands_can_be_repeated_as_they_are(
    machines: Machines, office: Office, tmp_path: Path
) -> None:
    node, switch = office.node, free_address()
    machines.emulate_switch(switch)
    eventually("a switch can hold the credit", lambda: node.run("switch", "add", "fs1", switch))
    node.run("token", "create", "--role", "edge", "--zone", "east")
    for command in REPEATABLE:
        node.run(*words(command, office, tmp_path))
    before = revisions(node)
    for command in REPEATABLE:
        node.run(*words(command, office, tmp_path))
        assert revisions(node) == before, command
    assert node.cli("init").returncode == 1
    assert node.run("init", "--if-missing") == node.run("init", "--if-new")
    assert node.run("init", "--if-missing")["existed"] is True


def test_what_belongs_to_another_is_refused_all_the_same(office: Office, tmp_path: Path) -> None:
    node = office.node
    for command in [ADA, TELCO, TELCO.replace("telco", "backup")]:
        node.run(*words(command, office, tmp_path))
    office.ask("PUT", "devices", {"name": "Half", "sip": {"username": "150", "password": "x" * 12}})
    before = revisions(node)
    for command in [
        "account create Bäckerei --realm other.example --if-missing",
        "account create Other --realm office.example --if-missing",
        "person add {account} 'Ben Okafor' --extension 101 --if-missing",
        # Somebody has renumbered her since the script was written.
        f"{ADA} --extension 150 --if-missing",
        "person add {account} 'LOVELACE, ada'",
        "phone add {account} 150 --if-missing",
        TELCO.replace("telco", "Telco"),
        "carrier change {account} backup --name telco",
    ]:
        done = node.cli(*words(command, office, tmp_path))
        assert done.returncode == REFUSED, (command, done.stdout, done.stderr)
    assert revisions(node) == before
    node.run("carrier", "change", office.id, "backup", "--name", "Backup")


def test_two_people_can_share_a_name(office: Office, tmp_path: Path) -> None:
    node, ada = office.node, words(ADA, office, tmp_path)
    node.run(*ada)
    assert "--namesake" in node.cli(*ada).stderr
    node.run(*ada, "--namesake")
    node.run(*ada, "--extension", "110")
    for _ in range(2):
        node.run(*ada, "--extension", "120", "--namesake", "--if-missing")
    assert node.cli(*ada, "--namesake", "--if-missing").returncode == 2
    extensions = sorted(person["extension"] for person in office.ask("GET", "people"))
    assert extensions == ["101", "102", "110", "120"]


def test_a_list_that_has_grown_adds_only_its_new_people(office: Office, tmp_path: Path) -> None:
    file = tmp_path / "people.csv"
    file.write_text("Name,Extension\nAda L,201\nBen O,\n")
    office.node.run("person", "import", office.id, file, "--yes")
    file.write_text("Name,Extension\nAda L,\nBen O,\nAda L,201\nCy P,202\n")
    added = office.node.text("person", "import", office.id, file, "--yes", "--if-missing")
    assert json.loads(added)["added"] == 2
    names = sorted(person["first_name"] for person in office.ask("GET", "people"))
    assert names == ["Ada", "Ada", "Ben", "Cy"]
