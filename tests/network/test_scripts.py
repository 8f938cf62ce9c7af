"""A broken script or spool raises a notice and stops no call, and what has piled up arrives."""

import contextlib
import json
import time
import uuid

import pytest

from network.lab import notices
from network.lab.calls import call, leave_message, play_message
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from network.lab.processes import without_node
from rig.script_errors import DELIBERATE
from rig.waiting import wait_for

# More than two listings.
BACKLOG = 2100


@pytest.fixture(scope="module")
def office(internet, kind):
    router = Router(internet, "router", 30, "192.168.10")
    office = Office(kind(router.host("pbx", 5)))
    for _ in range(2):
        office.phone(router, office.pbx.host.ip)
    return office


def path_of(pbx, name):
    return next(pbx.host.folder.rglob(name))


def legs_with_cdrs(office, start=""):
    path = f"accounts/{office.id}/cdrs?page_size=500{start}"
    page = json.loads(office.pbx.request("GET", path)[1])
    yield from (it["call_id"] for it in page["data"])
    if key := page.get("next_start_key"):
        yield from legs_with_cdrs(office, f"&start_key={key}")


@contextlib.contextmanager
def replaced(pbx, name, text):
    script = path_of(pbx, name)
    original = script.read_bytes()
    script.write_text(text)
    try:
        yield
    finally:
        script.write_bytes(original)


def test_a_new_switch_passes_its_self_test(office, kind):
    pbx = office.pbx
    wait_for("it passes", lambda: "," in pbx.api("hash select/fipple_scripts/passed"), 60, 1)
    if kind is Managed:
        scripts = path_of(pbx, "fipple_step.lua").parent.glob("*.lua")
        assert all(script.with_suffix(".luac").exists() for script in scripts)


def test_a_script_that_does_not_compile_is_reported_before_it_runs(office):
    with replaced(office.pbx, "fipple_standby.lua", "for"):
        notice = notices.raised(office.pbx, "switch_self_test")
        assert "fipple_standby.lua:1:" in notice["title"] and notice["severity"] == "critical"
        call(*office.phones, seconds=5)
    notices.cleared(office.pbx, "switch_self_test")
    assert not notices.find(office.pbx, "switch_lua_error")


def test_a_lua_error_is_reported_and_a_managed_switch_needs_no_node_to_note_it(office, kind):
    pbx = office.pbx
    with replaced(pbx, "fipple_fax.lua", f"error('{DELIBERATE}')"):
        pbx.api("sched_api +5 none luarun fipple_fax.lua")
        with without_node(pbx) if kind is Managed else contextlib.nullcontext():
            time.sleep(10)
        pbx.wait_until_attached()
        assert f"fipple_fax.lua:1: {DELIBERATE}" in notices.raised(pbx, "switch_lua_error")["title"]
    notices.cleared(pbx, "switch_lua_error")


def test_a_spool_that_cannot_be_listed_is_reported_and_its_backlog_arrives(office):
    pbx, (ada, ben) = office.pbx, office.phones
    spool = path_of(pbx, "fipple_records")
    spool.chmod(0o300)
    call(ada, ben, seconds=5)
    model = wait_for("the call has a CDR", lambda: list(spool.glob("*.cdr.[jx]*")))[0]
    leave_message(ada, f"*99{ben.extension}")
    assert "cannot list" in notices.raised(pbx, "switch_self_test")["title"]
    assert not notices.find(pbx, "records"), "one cause gives one notice"

    leg, legs = model.name.split(".")[0], sorted(str(uuid.uuid4()) for _ in range(BACKLOG))
    files = [spool / model.name.replace(leg, it) for it in legs]
    for file, other in zip(files, legs, strict=True):
        file.write_text(model.read_text().replace(leg, other))
    unreadable = files[:25]
    for file in unreadable:
        file.chmod(0)
    spool.chmod(0o700)
    wait_for("the others are collected", lambda: sorted(spool.iterdir()) == unreadable, 400, 1)
    for file in unreadable:
        file.chmod(0o644)
    wait_for("all are collected", lambda: not any(spool.iterdir()), 60)
    assert set(legs) <= set(legs_with_cdrs(office))
    play_message(ben, ada)
