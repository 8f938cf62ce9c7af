"""Desk phones' files while a cluster is upgraded."""

import pytest

from rig.installed import FIPPLE
from rig.node import form, meet
from rig.rest import Failed
from rig.waiting import eventually


def test_custom_lines_wait_for_the_upgrade_and_a_phone_keeps_its_password(machines, previous):
    old, new = form([machines.node("a", binary=previous), machines.node("b")])
    site = {"url": "https://pbx.example", "secret": "site-key", "registrar": "192.0.2.10"}
    fields = {"name": "Office", "realm": "o.example", "provision": site}
    account = old.ask("PUT", "/v2/accounts", fields)["id"]
    old.run("phone", "add", account, "101", "--mac", "805ec0000001")
    file = f"/provision/{account}/site-key/805ec0000001.cfg"
    old.fetch("GET", file)
    devices = f"/v2/accounts/{account}/devices"
    device = f"{devices}/{old.ask('GET', devices)[0]['id']}"
    eventually("the phone's key arrives", lambda: b"since_ms" in new.raw("GET", device)[1])
    change = {"provision": {"lines": ["lang.gui = French"]}}
    with pytest.raises(Failed, match="upgrade node a first"):
        new.ask("PATCH", device, change)
    old.stop()
    old.binary = FIPPLE
    meet([old.start(), new])
    old.ask("PATCH", device, change)
    text = old.fetch("GET", file).decode()
    assert text.endswith("lang.gui = French\n")
    assert "user_password" not in text
