"""The manual's reference and the operation IDs. UPDATE_DOCS=1 writes both."""

import os
import re

import pytest

from openapi import command_reference, reference, route_reference
from rig.installed import REPOSITORY

OPERATION_IDS = REPOSITORY / "tests/openapi/operation-ids.txt"
IS_UPDATE = "UPDATE_DOCS" in os.environ
ADVICE = "run this test again with UPDATE_DOCS=1"


@pytest.fixture
def node(machines):
    return machines.node("a").found()


def check(page, generated):
    path = REPOSITORY / "docs" / page
    if IS_UPDATE:
        path.write_text(generated)
    assert path.read_text() == generated, ADVICE


def test_the_reference_of_modules_fields_and_routes_is_up_to_date(node):
    schemas = node.ask("GET", "/v2/schemas/all")["$defs"]
    check("office/modules.md", reference.modules_page(schemas))
    check("reference/fields.md", reference.fields_page(schemas))
    check("reference/routes.md", route_reference.page(node.ask("GET", "/openapi.json")))


def test_the_reference_of_commands_is_complete_and_up_to_date(tmp_path):
    generated = command_reference.page()
    command_reference.fipple("manual", "--out", tmp_path)
    for man_page in tmp_path.iterdir():
        assert f"`{man_page.stem}" in re.sub(r"( [A-Z]+)* ", "-", generated)
    check("reference/commands.md", generated)


def test_operation_ids_are_unique_and_never_change(node):
    lines = sorted(
        f"{operation['operationId']} {method.upper()} {path}\n"
        for path, operations in node.ask("GET", "/openapi.json")["paths"].items()
        for method, operation in operations.items()
        if method != "parameters"
    )
    assert len({re.match(r"[a-z0-9_]+ ", line)[0] for line in lines}) == len(lines)
    lost = set(OPERATION_IDS.read_text().splitlines(keepends=True)) - set(lines)
    assert not lost, "clients call these: keep their names with EXCEPTIONS in operation_ids.rs"
    if IS_UPDATE:
        OPERATION_IDS.write_text("".join(lines))
    assert OPERATION_IDS.read_text() == "".join(lines), ADVICE
