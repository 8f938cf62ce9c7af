"""Nodes and scripts can get the security fixes in either order, and a notice asks for the rest."""

import time

import pytest

from rig.cluster import SPREADS_S
from rig.hearing import hang_up, talk
from rig.installed import FIPPLE
from rig.office import transfer
from rig.provider import Provider
from rig.running import running_nodes, running_switches
from rig.tenant import MOBILE, Tenant, step
from rig.waiting import wait_for

NAME = "Müller & Söhne"


@pytest.fixture
def office(request, previous, older):
    scripts = previous if older == "scripts" else FIPPLE
    nodes = previous if older == "nodes" else FIPPLE
    with (
        running_switches(request, fipple=scripts) as site,
        running_nodes(*site, nodes, names=["a"]) as cluster,
    ):
        yield Tenant(Provider(cluster))


@pytest.mark.freeswitch
@pytest.mark.parametrize("older", ["scripts", "nodes", "nothing"])
def test_calls_work_and_only_an_exposed_switch_has_a_notice(office, older):
    provider, phones = office.provider, office.phones
    for trunk in provider.rest("GET", path := f"accounts/{provider.id}/resources"):
        provider.rest("PATCH", f"{path}/{trunk['id']}", {"emergency": True})
    office.change(f"users/{office.users['103']}", caller_id={"internal": {"name": NAME}})
    office.flow(step("park", slot="1", default_ringback_timeout=2000), "400")
    queue = office.queue("102")
    time.sleep(2 * SPREADS_S)

    caller, called = office.connect("103", "101")
    assert NAME in called.request.header("From")
    transfer(called, "400")
    talk(caller, recall := phones["101"].gets_call(15))
    transfer(recall, queue)
    talk(caller, agent := phones["102"].gets_call(15))
    hang_up(caller, agent)

    hang_up(*office.connect("customer", "101"))
    for number in (MOBILE, "112"):
        caller = office.call("101", number)
        talk(caller, called := provider.trunk.gets_call(20))
        hang_up(caller, called)
    office.rest("GET", f"devices/{office.devices['101']}/quickcall/103")
    talk(caller := phones["101"].gets_call(), called := phones["103"].gets_call())
    hang_up(caller, called)

    def is_exposed():
        return any("security fixes" in it["title"] for it in provider.rest("GET", "notices"))

    if older == "scripts":
        wait_for("a notice asks for the upgrade", is_exposed, 90, 1)
    else:
        assert not is_exposed()
