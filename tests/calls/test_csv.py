"""The manual offers an account's lists of calls as CSV, by the Accept header or by `accept=csv`."""

import pytest

from rig.hearing import hang_up
from rig.tenant import Tenant
from rig.waiting import wait_for

pytestmark = pytest.mark.freeswitch

NODES = ["a"]

CDRS = "id,call_id,caller_id_number,caller_id_name,"


@pytest.fixture(scope="module")
def office(provider):
    office = Tenant(provider)
    hang_up(*office.connect("customer", "101"))
    wait_for("both legs have a CDR", lambda: len(office.records()) == 2)
    return office


@pytest.mark.parametrize("way", ["header", "parameter"])
@pytest.mark.parametrize(
    ("route", "heading", "rows"),
    [
        ("cdrs", CDRS, 2),
        ("cdrs/interaction", CDRS, 1),
        ("users/{user}/cdrs", CDRS, 1),
        ("calls", "Time;From;From number;", 1),
    ],
)
def test_it_is_csv(provider, office, route, heading, rows, way):
    path = f"/v2/accounts/{office.id}/{route.format(user=office.users['101'])}"
    query, headers = ("", {"Accept": "text/csv"}) if way == "header" else ("?accept=csv", {})
    status, body = provider.cluster.at().raw("GET", path + query, headers=headers)
    assert status == 200 and body.decode().startswith(f"\ufeff{heading}"), body
    assert len(body.splitlines()) == 1 + rows
