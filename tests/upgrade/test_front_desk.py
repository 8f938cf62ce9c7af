"""Shared mailboxes, night service and feature keys while a cluster is upgraded."""

import pytest

from rig.installed import FIPPLE
from rig.node import form, meet
from rig.rest import Failed
from rig.tenant import step


def test_new_settings_wait_for_the_upgrade_but_the_example_does_not(machines, previous):
    old, new = form([machines.node("a", binary=previous), machines.node("b")])
    account = new.ask("PUT", "/v2/accounts", {"name": "Office", "realm": "o.example"})["id"]

    def add(kind, **fields):
        return new.ask("PUT", f"/v2/accounts/{account}/{kind}", fields)["id"]

    user = add("users", first_name="Ann", last_name="Lee")
    add("example")
    toggle = step("temporal_route", action="toggle")
    keys = {"2": {"type": "presence", "value": f"forward+{user}"}}
    recent = [
        ("vmboxes", {"mailbox": "400", "members": [user]}),
        ("vmboxes", {"mailbox": "401", "operator_number": "100"}),
        ("temporal_rules", {"cycle": "date", "reset_time": 0}),
        ("temporal_rules", {"cycle": "date", "allowed_users": []}),
        ("callflows", {"numbers": ["*82"], "flow": toggle}),
        ("devices", {"provision": {"combo_keys": keys}}),
    ]
    for kind, fields in recent:
        with pytest.raises(Failed, match="upgrade node a first"):
            add(kind, name="New", **fields)
    old.stop()
    old.binary = FIPPLE
    meet([old.start(), new])
    for kind, fields in recent:
        add(kind, name="New", **fields)
