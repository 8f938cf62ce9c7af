"""Upgrades the switch's files and the nodes in both orders, during calls."""

import pytest

from phones.company import Company
from rig.hearing import talk
from rig.installed import FIPPLE
from rig.peer import RINGS, Answer
from rig.running import running_nodes, running_switches
from rig.stock_switch import StockSwitch, install
from rig.waiting import wait_for

pytestmark = [pytest.mark.freeswitch, pytest.mark.group("upgrade")]


@pytest.fixture
def cluster(request, previous):
    """Nodes and a stock switch, both of the previous release."""
    with running_switches(request, fipple=previous, kind=StockSwitch) as (folder, [switch]):
        prepare(switch, folder, previous)
        try:
            with running_nodes(folder, [switch], previous) as running:
                yield running
        finally:
            prepare(switch, folder, FIPPLE)


@pytest.mark.parametrize("order", [["switch", "nodes"], ["nodes", "switch"]], ids="-then-".join)
def test_no_call_is_lost(cluster, order):
    # It stays for both upgrades, like its phones.
    company = Company(cluster, 1)
    for part in order:
        print(f"upgrading the {part}")
        upgraded(company, part, FIPPLE)
    company.account.remove_carriers()


def test_an_older_node_takes_no_call_from_an_unapproved_server(cluster):
    """It would not check whose DID that is."""
    company = Company(cluster, 1)
    prepare(cluster.switch, cluster.folder, FIPPLE)
    server, noted = company.stranger, f"hash select/fipple_servers/{company.elsewhere}"
    company.account.add_carrier("own", server.address, "--username", "own", "--password", "secret")
    wait_for("its address is noted", lambda: "=" in cluster.switch.ask(noted), 60)
    company.account.ask("PUT", f"phone_numbers/{(did := company.account.number('desk'))}", {})
    company.phone("101")
    call = server.call(did, caller="+491701111111")
    assert wait_for("the call gets a final response", lambda: call.status) == 404
    cluster.run("carrier", "remove", company.account.id, "own")
    company.account.remove_carriers()


def upgraded(company, part, program):
    """Upgrades one part while people talk, ring, choose from a menu and are parked."""
    cluster = company.cluster
    try:
        talking = company.customer_calls()
        desk = company.phone("101").gets_call()
        talk(talking, desk)
        company.phone("103").script = [RINGS]
        calling = company.customer_calls("long")
        ringing = company.phone("103").gets_call()
        choosing, parked = company.customer_calls("menu"), company.customer_calls("parking")
        for call in [choosing, parked]:
            wait_for("the switch answers", call.is_up)
        colleagues = [company.phone(name) for name in ["102", "104", "106"]]

        if part == "switch":
            prepare(cluster.switch, cluster.folder, program)
        else:
            cluster.fipple = program
            for name in list(cluster.nodes):
                cluster.restart(name)
                cluster.settle()
        fence = cluster.run("switches")[0]["fence"]
        assert fence == "strict", f"the fence is {fence}"

        talk(talking, desk)
        desk.transfer("102")
        talk(talking, colleagues[0].gets_call())
        ringing.answer(Answer(0, 200))
        talk(calling, ringing)
        choosing.sound.press("1")
        talk(choosing, colleagues[1].gets_call())
        talk(parked, colleagues[2].call("801"))
    except AssertionError as error:
        raise AssertionError(f"{error}\n{company.story()}") from error
    finally:
        company.forget()


def prepare(switch, folder, program):
    """Writes the switch's files of a release, and loads them."""
    conf, scripts = (switch.ask(f"global_getvar {name}_dir") for name in ["conf", "script"])
    install(program, folder, conf, scripts, switch.asked())
    for reload in ["reloadxml", "sofia profile internal rescan"]:
        switch.ask(reload)
