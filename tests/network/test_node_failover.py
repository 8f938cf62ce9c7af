"""Three machines, each joined with one line. Their nodes die, and their switches keep working."""

import contextlib
import os
import signal
import time

import pytest

from network.lab.calls import call, talk
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.waiting import wait_for

FAULTS = [(number, signal.SIGKILL) for number in range(3)] + [(0, signal.SIGSTOP)]


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def router(internet):
    return Router(internet, "office", 10, "192.168.1")


@pytest.fixture(scope="module")
def office(router):
    return Office(Managed(router.host("first", 5)))


@pytest.fixture(scope="module")
def machines(router, office):
    others = [Managed(router.host(f"pbx{number}", number)).join(office.pbx) for number in (6, 7)]
    return [office.pbx, *others]


def links(witness, pbx):
    """How each live node is linked to the switch of `pbx`."""
    return {
        member["name"]: switch["link"]
        for member in witness.json("members")
        for switch in member["switches"]
        if switch["name"] == pbx.name and member["state"] == "alive"
    }


def wait_until_home(pbx, machines):
    usual = {one.name: "attached" if one is pbx else "standby" for one in machines}
    wait_for(f"{pbx.name} controls its own switch", lambda: links(pbx, pbx) == usual, 60)


@contextlib.contextmanager
def without_node(pbx, pid, how=signal.SIGKILL):
    """The node stays down during the block, because it cannot read its key when it restarts."""
    (pbx.data / "node.key").chmod(0)
    os.kill(pid, how)
    try:
        yield
    finally:
        (pbx.data / "node.key").chmod(0o600)
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)


def add_ivr(office, callee):
    """Returns the number of an IVR whose option 1 rings this phone."""
    callflows = office.rest("GET", "callflows")
    target = next(it for it in callflows if callee.extension in it.get("numbers", []))
    menu = office.rest("PUT", "menus", {"name": callee.name, "timeout": 30_000, "hunt": False})
    option = {"module": "callflow", "data": {"id": target["id"]}}
    flow = {"module": "menu", "data": {"id": menu["id"]}, "children": {"1": option}}
    office.rest("PUT", "callflows", {"numbers": [f"5{callee.extension}"], "flow": flow})
    return f"5{callee.extension}"


@pytest.mark.parametrize(("victim", "how"), FAULTS)
def test_an_ivr_continues_and_a_new_phone_registers(router, office, machines, victim, how):
    fail_over(router, office, machines, victim, how)


def fail_over(router, office, machines, victim, how):
    """Returns how long the caller in the IVR has waited."""
    pbx, office.pbx = machines[victim], machines[victim - 1]
    caller, callee = (office.phone(router, pbx.host.ip) for _ in range(2))
    ivr, pid = add_ivr(office, callee), pbx.json("up")["node_pid"]
    wait_until_home(pbx, machines)
    caller.do("dial", ivr)
    wait_for("the IVR answers", caller.is_talking)
    time.sleep(2)

    with without_node(pbx, pid, how):
        died = time.monotonic()
        caller.do("sndcode", "1")
        wait_for("option 1 rings", lambda: "INVITE sip:" in callee.log)
        waited = time.monotonic() - died
        print(f"the IVR on {pbx.name} continued {waited:.1f} s after {how.name}")
        talk((caller, callee), seconds=5)
        callee.do("hangup")

        new = office.phone(router, pbx.host.ip)
        lookup = f"find_user_xml id {new.login['username']} {new.login['realm']}"
        # The switch's own copy of the directory lacks this attribute.
        assert "cacheable" in office.pbx.fipple(f"api {pbx.name} '{lookup}'")
        call(new, callee, seconds=5)
        caller.do("dial", ivr)
        wait_for("the IVR answers again", caller.is_talking)

    pbx.fipple("up")
    wait_until_home(pbx, machines)
    caller.do("sndcode", "1")
    wait_for("the IVR continues after the handback", callee.is_talking)
    for phone in (caller, callee, new):
        phone.stop()
    return waited


def test_a_standby_with_a_new_dhcp_lease_stands_by_again(router, machines):
    first, moved = machines[0], machines[2]
    moved.host.ip = f"{router.lan}.37"
    moved.host.sh(f"""ip -4 addr flush eth0; ip addr add {moved.host.ip}/24 dev eth0
                      ip route replace default via {router.lan}.1""")
    wait_for("its address is known", lambda: f"{moved.host.ip}:7400" in first.fipple("members"))
    # Until the keeper has given up the old address.
    time.sleep(10)
    wait_until_home(first, machines)


def test_a_keeper_drops_a_revoked_member_while_its_node_is_dead(machines):
    operator, pbx, thief = machines
    wait_until_home(pbx, machines)
    # The thief must not hear of its revocation, or it would stop by itself.
    deaf = f"ip route add blackhole {operator.host.ip}"
    with without_node(pbx, pbx.json("up")["node_pid"]):
        thief.host.sh(deaf)
        assert thief.name in links(thief, pbx)
        operator.fipple(f"revoke {thief.name}")
        wait_for("the thief loses the switch", lambda: thief.name not in links(thief, pbx), 5)
        wait_for("the other takes it", lambda: links(operator, pbx) == {operator.name: "attached"})
