"""What two sites have changed while they were apart does what the notices say."""

import hashlib
import json
import time

import pytest

from rig.apart import apart
from rig.node import Machines, Node
from rig.rest import Failed, Rest, envelope
from rig.waiting import eventually

EXTENSIONS = [str(number) for number in range(150, 162)]

PASSWORD = "Wheel-of-7-spokes"

# A notice waits for the next thorough look, and for its problem to last.
NOTICE_SECONDS = 150


def office(machines: Machines) -> tuple[Node, Node, str]:
    """Two nodes, and the path of their account."""
    head, shop = machines.start(["head", "shop"])
    account = head.ask("PUT", "/v2/accounts", {"name": "Office", "realm": "office.example"})
    head.run("person", "add", "Office", "Front Desk", "--extension", "101")
    return head, shop, f"/v2/accounts/{account['id']}"


def share(node: Node, path: str) -> None:
    assert node.ask("POST", f"{path}/wait", {"timeout": 60})["confirmed"]


def log_in(node: Node, username: str) -> str:
    digest = hashlib.md5(f"{username}:{PASSWORD}".encode()).hexdigest()
    login = envelope({"credentials": digest, "account_name": "Office"})
    return json.loads(Rest(node.api).fetch("PUT", "/v2/user_auth", login))["auth_token"]


def test_the_first_holder_of_an_extension_gets_its_calls(machines: Machines) -> None:
    head, shop, path = office(machines)
    share(head, path)

    def add(node: Node, name: str) -> None:
        for extension in EXTENSIONS:
            node.run("person", "add", "Office", f"{name} {extension}", "--extension", extension)

    apart(head, lambda: add(head, "First"), shop, lambda: add(shop, "Later"))
    everybody = 1 + 2 * len(EXTENSIONS)
    for node in head, shop:
        eventually("they merge", lambda node=node: len(node.run("people", "Office")) == everybody)
        share(node, path)
    for node in head, shop:
        for extension in EXTENSIONS:
            assert f"First {extension}" in node.cli("route", "Office", "101", extension).stdout
            assert f"First {extension}" in node.run("route", "Office", extension, "101")["from"]

    # What points at the extension belongs to its holder, and outlasts the other person.
    [desk] = [one["id"] for one in head.run("people", "Office") if one["extension"] == "101"]
    forward = {"enabled": True, "number": "150"}
    head.ask("PATCH", f"{path}/users/{desk}", {"call_forward": forward})
    assert not head.run("person", "remove", "Office", "Later 150")["named_by"]
    assert head.ask("GET", f"{path}/users/{desk}")["call_forward"].items() >= forward.items()


def test_only_a_field_that_both_have_written_is_left_to_decide(machines: Machines) -> None:
    head, shop, path = office(machines)
    [desk] = [one["id"] for one in head.run("people", "Office")]
    share(head, path)

    def change(node: Node, email: str) -> None:
        time.sleep(1)  # The times of the two edits differ too.
        node.run("person", "change", "Office", "101", "--email", email)

    apart(head, lambda: change(head, "a@office.example"), shop, lambda: change(shop, "b@x.example"))
    eventually("they merge", lambda: "email" in head.cli("docs", "conflicts").stdout)
    *_, advice, _, row = head.cli("docs", "conflicts").stdout.splitlines()
    assert "docs put DATABASE DOCUMENT --merge" in advice
    database, document, field, used, _ = row.split()
    assert (document, field) == (desk, "email")
    head.run("docs", "put", database, document, "--merge", f'{{"email": {used}}}')
    assert desk not in head.cli("docs", "conflicts").stdout


def test_admins_decide_about_removals_that_an_edit_has_undone(machines: Machines) -> None:
    head, shop, path = office(machines)

    def add_user(name: str, **fields: str) -> str:
        login = {"username": name.lower(), "password": PASSWORD, **fields}
        user = head.ask("PUT", f"{path}/users", {"first_name": name, "last_name": "Doe", **login})
        return f"{path}/users/{user['id']}"

    add_user("Boss", priv_level="admin")
    clerk = add_user("Clerk", priv_level="admin")
    head.run("person", "add", "Office", "Night Porter", "--extension", "102")
    trunk = {"name": "Telco", "gateways": [{"server": "127.0.0.1"}]}
    trunk = f"{path}/resources/{head.ask('PUT', f'{path}/resources', trunk)['id']}"
    head.run("docs", "put", "inventory", "drill", '{"shelf": 1}')
    session = log_in(head, "clerk")
    share(head, path)
    eventually("the shop has the drill", lambda: shop.run("docs", "get", "inventory", "drill"))

    def remove() -> None:
        head.run("person", "remove", "Office", "102")
        head.run("docs", "delete", "inventory", "drill")
        for document in clerk, trunk:
            head.ask("DELETE", document)

    def edit() -> None:
        shop.run("person", "change", "Office", "102", "--name", "Day Porter")
        shop.run("docs", "put", "inventory", "drill", '{"shelf": 2}')
        shop.ask("PATCH", clerk, {"email": "clerk@office.example"})
        shop.ask("PATCH", trunk, {"name": "Old Telco"})

    def listed(node: Node) -> dict[str, dict[str, str]]:
        """The first document of each conflict, by name."""
        return {one["value"]: one["documents"][0] for one in node.run("docs", "conflicts")}

    apart(head, remove, shop, edit)
    names = {"Day Porter", "Clerk Doe", "Old Telco", "drill"}
    eventually("both list them", lambda: set(listed(head)) == set(listed(shop)) == names)

    def are_named() -> bool:
        notices = head.text("notices")
        return all(name in notices for name in names)

    eventually("notices name them", are_named, NOTICE_SECONDS)
    assert "Day Porter" in shop.cli("docs", "conflicts").stdout

    # Neither time nor an edit decides it.
    time.sleep(5)
    shop.ask("PATCH", clerk, {"email": "doe@office.example", "enabled": True})
    share(shop, path)
    for node in head, shop:
        assert Rest(node.api).raw("GET", clerk, None, {"X-Auth-Token": session})[0] == 401
        with pytest.raises(Failed, match=": 401"):
            log_in(node, "clerk")

    places, boss = listed(head), log_in(shop, "boss")

    def as_boss(method: str, name: str = "", decision: str = "") -> object:
        place = {key: places[name][key] for key in ("database", "document")} if name else None
        data = place and {"index": "deletion", "value": decision, **place}
        return Rest(shop.api).ask(method, f"{path}/conflicts?auth_token={boss}", data)

    assert "drill" not in str(as_boss("GET")) and "Clerk Doe" in str(as_boss("GET"))
    with pytest.raises(Failed, match=": 403"):
        as_boss("POST", "drill", "delete")
    with pytest.raises(Failed, match="`keep` or `delete`"):
        as_boss("POST", "Clerk Doe", "maybe")
    as_boss("POST", "Clerk Doe", "keep")
    as_boss("POST", "Old Telco", "delete")
    for name, decision in ("Day Porter", "delete"), ("drill", "keep"):
        place = places[name]["database"], places[name]["document"]
        head.run("docs", "resolve", "deletion", decision, *place)
        assert head.cli("docs", "resolve", "deletion", decision, *place).returncode

    eventually("nothing is left to decide", lambda: not listed(head) and not listed(shop))
    for node in head, shop:
        assert log_in(node, "clerk")
        assert "Porter" not in node.text("people", "Office") + node.text("phones", "Office")
        assert node.raw("GET", trunk)[0] == 404
        assert '"shelf":2' in node.text("docs", "get", "inventory", "drill").replace(" ", "")
    eventually("the notices clear", lambda: "restored" not in head.text("notices"), NOTICE_SECONDS)
