"""Extensions and emergency numbers. In Peru, 105 is the police."""


def add_person(node, account, name, status=(201,), **fields):
    person = {"first_name": name, "last_name": "Test", **fields}
    return node.request("PUT", f"{account}/people", person, status)


def warning(node, subject):
    warnings = node.request("GET", "cluster/warnings")
    return "".join(one["message"] for one in warnings if one["subject"] == subject)


def test_new_extensions_avoid_emergency_numbers(node):
    lima = node.account("Lima", timezone="America/Lima")
    extensions = [add_person(node, lima, name)["extension"] for name in "ABCDE"]
    assert extensions == ["101", "102", "103", "104", "106"]
    assert "emergency number" in str(add_person(node, lima, "F", (400,), extension="105"))

    delhi = node.account("Delhi", country="IN")
    assert node.request("PUT", f"{delhi}/example", {})["numbers"] == ["200"]


def test_an_existing_extension_stays_and_raises_a_notice(node):
    account = node.account("Moved", country="US")
    person = f"{account}/people/" + add_person(node, account, "A", extension="105")["id"]
    node.request("PATCH", account, {"country": "PE"})
    assert "105 (Moved)" in warning(node, "emergency_extensions")

    node.request("PATCH", person, {"first_name": "B", "extension": "105"})
    assert node.classify(account, "105")["name"] == "internal"

    flow = next(it for it in node.request("GET", f"{account}/callflows") if "105" in it["numbers"])
    history = f"databases/{account.replace('accounts/', 'account.')}/documents/{flow['id']}/history"
    version = node.request("GET", history)[0]["id"]
    node.request("PATCH", person, {"extension": "205"})
    assert node.classify(account, "105")["name"] == "emergency"
    assert not warning(node, "emergency_extensions")

    node.request("POST", f"{history}/{version}")
    assert "105 (Moved)" in warning(node, "emergency_extensions")


def test_unknown_emergency_numbers_raise_a_notice(node):
    account = node.account("Nowhere", timezone="UTC")
    phone = {"name": "Desk", "sip": {"username": "desk", "password": "long enough"}}
    node.request("PUT", f"{account}/devices", phone)
    assert "Nowhere" in warning(node, "emergency_numbers")
    node.request("PATCH", account, {"country": "GN"})
    assert "Nowhere" in warning(node, "emergency_numbers")
    node.request("PATCH", account, {"country": "PE"})
    assert not warning(node, "emergency_numbers")


def test_click_to_call_refuses_an_emergency_alias_unless_it_is_an_extension(node):
    account = node.account("Buttons", country="US")
    echo = {"flow": {"module": "echo", "data": {}}}
    node.request("PUT", f"{account}/callflows", echo | {"numbers": ["200"]})
    button = {"name": "Sales", "extension": "200", "whitelist": [".*"]}
    path = f"{account}/clicktocall"
    path += f"/{node.request('PUT', path, button)['id']}/connect"
    assert "emergency" in str(node.request("POST", path, {"contact": "1911"}, (400,)))
    node.request("PUT", f"{account}/callflows", echo | {"numbers": ["1911"]})
    # It now fails only for want of a switch.
    node.request("POST", path, {"contact": "1911"}, (503,))
