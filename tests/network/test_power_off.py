"""An office with three machines loses each in turn. Its phones know only what fipple printed."""

import contextlib
import re
import time

import pytest

from network.lab.calls import PERIOD_SECONDS, call, connected, talk
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.waiting import wait_for

FAILOVER_SECONDS = 120

# baresip waits up to four minutes after repeated failures. Desk phones are set to one.
FAILBACK_SECONDS = 300

OUTSIDE = "+13125550177"


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def router(internet):
    return Router(internet, "router", 10, "192.168.1")


@pytest.fixture(scope="module")
def office(router):
    return Office(Managed(router.host("first", 10)))


@pytest.fixture(scope="module")
def mobile(office, internet):
    return office.connect_carrier(internet)


@pytest.fixture(scope="module")
def machines(office, router, mobile):
    """The others join an office that is in use. Their names sort before the first one's."""
    others = [
        Managed(router.host(name, number)).join(office.pbx, flags=f"--name {name}")
        for name, number in [("ab", 11), ("aa", 12)]
    ]
    for machine in [office.pbx, *others]:
        wait_for(f"{machine.name} names a backup", lambda it=machine: servers(it)["backup"], 60)
    return [office.pbx, *others]


@pytest.fixture(scope="module")
def desks(office, router, machines):
    """Two phones that stay registered with both servers."""
    phones = [office.person(router), office.person(router)]
    for phone in phones:
        login = phone.login
        phone.start(login["server"], backup=login["backup_server"], regint=login["expiry_seconds"])
    return phones


@pytest.fixture(scope="module")
def app(office, router, internet, machines):
    """A phone that follows the SRV records, and registers with one server at a time."""
    phone, records = office.person(router), office.pbx.fipple("account dns Office")
    internet.publish(records)
    phone.proxy = re.search(r"outbound proxy is (\S+),", records)[1]
    return restart(phone)


def restart(app):
    """baresip tries a dead SRV target for 32 s in each request, unless TCP fails to connect."""
    app.host.power_off()
    app.host.sh("ip neighbor flush all")
    return app.start(app.proxy, transport="tcp", regint=app.login["expiry_seconds"])


def servers(machine, flags=""):
    return machine.json(f"account switches Office {flags}")["zones"][0]


def names(zone):
    return [zone[role]["switch"] for role in ("primary", "backup")]


def works_by(deadline, caller, number, callee):
    """Redials until a call connects, which must have audio. Returns when it connected."""
    while True:
        with contextlib.ExitStack() as stack:
            try:
                stack.enter_context(connected(caller, number, callee))
            except AssertionError as failure:
                print(failure)
                if time.monotonic() > deadline:
                    raise
                time.sleep(2)
                continue
            connected_at = time.monotonic()
            assert connected_at < deadline, f"{caller.name} reaches {number} too late"
            talk((caller, callee), seconds=PERIOD_SECONDS)
            return connected_at


def test_every_machine_names_the_same_servers(machines):
    for machine in machines:
        assert names(servers(machine)) == [machines[0].name, machines[1].name]


def test_older_phones_are_listed_until_they_are_updated(machines):
    advice = machines[0].fipple("account switches Office")
    assert "joined or moved: 101" in advice and f"{machines[1].host.ip}:5060" in advice
    assert "joined" not in machines[0].sh(advice.splitlines()[-1])


@pytest.mark.parametrize("lost", range(3), ids=["primary", "backup", "third"])
def test_phones_survive_a_power_cut_and_reunite(router, machines, desks, app, mobile, lost):
    (one, two), machine = desks, machines[lost]
    one.select_line()
    call(one, two, seconds=PERIOD_SECONDS)
    with router.unplugged(machine.host):
        start = time.monotonic()
        machine.power_off()

        def works(caller, number, callee):
            if caller in desks:
                line = 1 if machine is machines[0] else 0
                wait_for("the phone fails over", lambda: caller.select_line() == line, 100)
            connected_at = works_by(start + FAILOVER_SECONDS, caller, number, callee)
            print(f"{caller.name} reaches {number} after {connected_at - start:.0f} s")

        works(mobile, one.did, one)
        works(mobile, app.did, restart(app))
        works(one, "911", mobile)
        works(one, OUTSIDE, mobile)
        works(one, two.extension, two)
        call(app, two, seconds=PERIOD_SECONDS)
        assert names(servers(machines[lost - 1])) == [it.name for it in machines[:2]]
        lines = [it is not machine for it in machines[:2]]
        wait_for("the phones notice", lambda: all(it.lines() == lines for it in desks), 100)
    machine.power_on()
    start, ids = time.monotonic(), {phone.login["id"] for phone in [*desks, app]}

    def is_reunited():
        is_registered = all(all(desk.lines()) for desk in desks)
        time.sleep(2)
        at = {it["switch"] for it in machines[0].json("phones") if it["id"] in ids}
        return is_registered and at == {machines[0].name}

    wait_for("the phones are back on the primary", is_reunited, FAILBACK_SECONDS)
    print(f"reunited after {time.monotonic() - start:.0f} s")
    for caller, callee in [(one, app), (app, two)]:
        caller.select_line()
        with connected(caller, callee.extension, callee):
            talk((caller, callee), seconds=PERIOD_SECONDS)
            assert [len(it.legs()) for it in machines] == [2, 0, 0], [it.legs() for it in machines]
    call(mobile, two, two.did, seconds=PERIOD_SECONDS)


def test_a_desk_phone_fetches_the_switches_that_an_operator_prefers(machines):
    first, second, third = machines
    url = first.fipple("account provision Office --url https://pbx.test")
    assert second.host.ip in first.fipple("phone add Office 300 --mac 80:5e:c0:12:34:56")
    url = url.replace("https://pbx.test", "http://127.0.0.1:8000") + "805ec0123456.cfg"
    assert "no switch" in first.fipple("account switches Office --prefer typo", check=False)
    for choice, expected in [(third.name, [third, first]), ("default", [first, second])]:
        assert names(servers(first, f"--prefer {choice}")) == [it.name for it in expected]
        proxies = re.findall(r"proxy\.\d\.address = (.*)", first.sh(f"curl -sSf {url}"))
        assert proxies == [it.host.ip for it in expected]
