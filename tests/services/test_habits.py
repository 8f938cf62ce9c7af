"""What people, their tools and their proxies do a little differently."""

import hashlib
import json

import pytest

from rig.rest import Failed


def test_an_accent_may_be_written_apart(office):
    node, apart = office.node, "Ba\u0308ckerei"
    with pytest.raises(Failed, match="unique"):
        node.ask("PUT", "/v2/accounts", {"name": apart})
    node.ask("PUT", "/v2/accounts", {"name": "Backerei"})
    node.run("phone", "add", apart.upper(), "101")
    user = {"first_name": "Ada", "last_name": "L", "username": "ada", "password": "Wheel-7"}
    office.ask("PUT", "users", user)
    login = {"credentials": hashlib.md5(b"ada:Wheel-7").hexdigest(), "account_name": apart}
    assert node.ask("PUT", "/v2/user_auth", login)["account_id"] == office.id


def test_requests_survive_a_proxy(office):
    node, path = office.node, f"/v2/accounts/{office.id}"
    weak = f'W/"{json.loads(node.raw("GET", path)[1])["revision"]}"'
    assert node.raw("GET", path, headers={"If-None-Match": weak})[0] == 304
    change = json.dumps({"data": {"org": "x"}})
    assert [node.raw("PATCH", path, change, {"If-Match": weak})[0] for _ in range(2)] == [200, 409]
    for listed in ["/v2/accounts/", "/v2/cluster/members/", "/v2/accounts/?page_size=1"]:
        assert node.raw("GET", listed)[0] == 200, listed


@pytest.mark.parametrize("editor", ["{}", "'{}' --wait", '"{}" -w'])
def test_an_editor_may_have_a_space_in_its_path(node, tmp_path, editor):
    program = tmp_path / "My Editor"
    program.write_text('#!/bin/bash\nsed -i s/one/two/ "${!#}"\n')
    program.chmod(0o755)
    node.run("docs", "put", "account.1", "d", '{"name": "one"}')
    node.env |= {"VISUAL": "", "EDITOR": editor.format(program)}
    node.run("docs", "edit", "account.1", "d")
    assert "two" in node.cli("docs", "get", "account.1", "d").stdout


def test_values_without_effect_are_refused(office):
    office.ask("PUT", "callflows", {"numbers": ["sales"], "flow": {"module": "hangup"}})
    first = office.ask("PUT", "devices", {"name": "Desk", "mac_address": "80:5e:c0:12:34:56"})
    for fields, said in [
        ({"mac_address": "805EC0123456"}, "Desk has it"),
        ({"sip": {"username": "bob@office.example"}}, "without @"),
        ({"call_forward": {"number": "my mobile"}}, "phone number"),
    ]:
        with pytest.raises(Failed, match=said):
            office.ask("PUT", "devices", {"name": "Other"} | fields)
    for number in ["sales", "+1 (415) 555-0123", ""]:
        office.ask("PATCH", f"devices/{first['id']}", {"call_forward": {"number": number}})


def test_a_successor_inherits_the_callflow_of_a_deleted_phone(office):
    old = office.node.run("phone", "add", office.id, "101", "--number", "+13125550100")
    office.ask("DELETE", f"devices/{old['id']}")
    new = office.node.run("phone", "add", office.id, "101")
    (listed,) = (one for one in office.ask("GET", "callflows") if "101" in one["numbers"])
    callflow = office.ask("GET", f"callflows/{listed['id']}")
    assert callflow["flow"]["data"]["id"] == new["id"] and "+13125550100" in callflow["numbers"]


def test_a_check_finds_a_document_of_the_wrong_kind(office, tmp_path):
    user = office.ask("PUT", "users", {"first_name": "Ann", "last_name": "Lee"})["id"]
    for module, data, is_right in [
        ("user", {"id": user}, True),
        ("voicemail", {"id": user}, False),
        ("ring_group", {"endpoints": [{"id": user, "endpoint_type": "user"}]}, True),
        ("ring_group", {"endpoints": [{"id": user}]}, False),
    ]:
        (tmp_path / "flow.json").write_text(json.dumps({"module": module, "data": data}))
        done = office.node.cli("flow", "check", tmp_path / "flow.json", "--account", office.id)
        assert ("is not a document of" not in done.stdout) == is_right == (done.returncode == 0)


def test_a_closure_repeats_and_has_hours(office):
    closure = {"from": "2031-03-03", "start": "13:00", "rrule": "FREQ=MONTHLY;BYDAY=1MO"}
    rule = {"name": "Training", "cycle": "holidays", "closures": [closure]}
    rule = office.ask("PUT", "temporal_rules", rule)
    office.ask("POST", f"temporal_rules/{rule['id']}", rule | {"name": "Saved again"})
    times = ["2031-04-07T12:59", "2031-04-07T13:00", "2031-04-14T13:00"]
    applying = [office.ask("GET", f"hours?at={time}")["applying"] for time in times]
    assert applying == [[], [rule["id"]], []]
    for wrong in [
        {"until": "2031-03-01"},
        {"to": "2031-03-09"},
        {"start": "13:00", "end": "09:00"},
    ]:
        with pytest.raises(Failed, match=r"closures\.0"):
            office.ask(
                "PUT", "temporal_rules", rule | {"closures": [{"from": "2031-03-03"} | wrong]}
            )
