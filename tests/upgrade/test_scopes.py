"""An older member would give a limited API key all rights."""

import pytest

from rig.installed import FIPPLE
from rig.node import form, meet
from rig.rest import Failed, Rest, envelope


def test_scopes_wait_for_the_upgrade(machines, previous):
    old, new = form([machines.node("a", binary=previous), machines.node("b")])
    account = new.ask("PUT", "/v2/accounts", {"name": "Office", "realm": "office.example"})
    keys, limited = f"/v2/accounts/{account['id']}/api_keys", {"name": "CRM", "scopes": ["events"]}
    key = f"{keys}/{new.ask('PUT', keys, {'name': 'all'})['id']}"
    for method, path in ("PUT", keys), ("PATCH", key):
        with pytest.raises(Failed, match="upgrade node a first"):
            new.ask(method, path, limited)
    old.stop()
    old.binary = FIPPLE
    meet([old.start(), new])
    assert new.ask("PATCH", key, limited)["scopes"] == ["events"]
    assert "scopes" not in new.ask("PATCH", key, {"scopes": None})


def test_a_downgrade_locks_limited_keys_out(machines, previous):
    (node,) = form([machines.node("a")])
    account = node.ask("PUT", "/v2/accounts", {"name": "Office", "realm": "office.example"})
    path, secrets = f"/v2/accounts/{account['id']}/api_keys", []
    for first, later in (["read"], ["read"]), (None, ["read"]), (["read"], None):
        key = node.ask("PUT", path, {"name": "CRM", "scopes": first})
        node.ask("PATCH", f"{path}/{key['id']}", {"scopes": later})
        secrets.append(envelope({"api_key": key["api_key"]}))

    def logins():
        return [Rest(node.api).raw("PUT", "/v2/api_auth", it)[0] for it in secrets]

    assert logins() == [201, 201, 201]
    node.stop()
    node.binary = previous
    node.start()
    assert logins() == [401, 401, 201]
