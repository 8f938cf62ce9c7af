"""Upgrades the switch's files and the nodes in both orders, during calls."""

from cluster import Cluster
from company import Company, talk
from peer import RINGS, Answer
from stock_switch import install
from waiting import wait_for


def upgrade(program, previous, folder, switch, check):
    """Tries both orders, and returns in how many of the four upgrades a call was lost."""
    failed = 0
    for order in [["switch", "nodes"], ["nodes", "switch"]]:
        place = folder / order[0]
        place.mkdir()
        cluster = Cluster(previous, place, switch)
        prepare(cluster, previous)
        try:
            cluster.start()
            # It stays for both upgrades, like its phones.
            company = Company(cluster, 1)
            for part, other in [(order[0], "old"), (order[1], "new")]:
                title = f"the {part} are upgraded during calls, everything else is {other}"
                title = title.replace("switch are", "switch's files are")
                failed += not check(title, upgraded, company, part, program)
            company.account.remove_carriers()
        finally:
            cluster.stop()
            prepare(cluster, program)
    return failed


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
            prepare(cluster, program)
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


def prepare(cluster, program):
    """Writes the switch's files of a release, and loads them."""
    conf, scripts = (cluster.switch.ask(f"global_getvar {name}_dir") for name in ["conf", "script"])
    install(program, cluster.folder, conf, scripts, cluster.switch.asked())
    for reload in ["reloadxml", "sofia profile internal rescan"]:
        cluster.switch.ask(reload)
