"""A misspelled restriction or privacy mode is refused, unless the document already has it."""


def denies(key):
    return {"call_restriction": {key: {"action": "deny"}}}


def test_new_typos_are_refused(node):
    account = node.account("Typos", country="US")
    for key in "internatonal", "International":
        assert "use international" in str(node.request("PATCH", account, denies(key), (400,)))
    privacy = {"caller_id_options": {"outbound_privacy": "ful"}}
    assert "must be full" in str(node.request("PATCH", account, privacy, (400,)))

    for key in "international", "closed_groups", "caribbean", "tollfree_us", "mobile2":
        assert key in node.request("PATCH", account, denies(key))["call_restriction"]

    name = account.removeprefix("accounts/")
    stored = privacy | denies("internatonal")
    node.request("PATCH", f"databases/account.{name}/documents/{name}", stored)
    assert "internatonal" in node.request("PATCH", account, {"name": "Kept"})["call_restriction"]
