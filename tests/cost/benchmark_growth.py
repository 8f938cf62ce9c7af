"""Work that must not grow faster than what it is for."""

import os
import re
import signal
import socket
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from urllib.parse import unquote

import pytest

from cost.benchmark_calls import listed, measure, used, warm_up
from cost.contenders import cpu_seconds
from cost.traffic import LOOP, SIP_PORT
from rig.waiting import wait_for

ACCOUNTS, TRUNKS_EACH = 20, 50


@pytest.mark.parametrize("others", ["trunk", "phone"])
def test_a_prepaid_call_beside_500_others(start, others):
    """Calls to phones load the switch as much, but are not prepaid."""
    [pbx] = start("fipple")
    pbx.run("account limit Office 1000")
    warm_up([pbx])
    calls = pbx.phones.offer(others, 8, 500, 3600, "none")
    LOOP.run(70)
    assert Counter(call.status for call in calls) == {200: 500}
    idle = used([pbx], 30)
    [result] = measure([pbx], "trunk", 60, idle)
    print(f"\n500 calls to a {others} take {idle[0]['switch']:.2f} cores")
    print(f"a prepaid call beside them, in ms: {listed(result)}")
    assert not any(call.was_dropped for call in calls)


@contextmanager
def uploads(switch):
    """Counts the commands that write files, by script."""
    counts, (host, port) = Counter(), switch.address.split(":")

    def count(lines):
        for line in lines:
            counts.update(re.findall(r"Argument: (\w+\.lua) (?:put|add) ", unquote(line[:200])))

    with socket.create_connection((host, port)) as link:
        link.sendall(f"auth {switch.password}\n\nevent plain API\n\n".encode())
        reader = threading.Thread(target=count, args=[link.makefile()])
        reader.start()
        yield counts
        link.sendall(b"exit\n\n")
        reader.join()


def test_a_thousand_trunks(start):
    [pbx] = start("fipple")
    LOOP.run(2)

    def add_account(number):
        own = pbx.put("accounts", {"name": f"A{number}", "realm": f"a{number}.example"})["id"]
        for trunk in range(TRUNKS_EACH):
            login = {"username": f"{number}-{trunk}", "password": "secret"}
            gateways = [{"server": pbx.address, "port": SIP_PORT, **login}]
            pbx.put(f"accounts/{own}/resources", {"name": f"t{trunk}", "gateways": gateways})

    def has_all():
        LOOP.run(0.5)
        lists = (pbx.switch.ask(f"sofia profile external gwlist {it}", 60) for it in ("up", "down"))
        return sum(name.endswith("-1") for name in " ".join(lists).split()) > ACCOUNTS * TRUNKS_EACH

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(add_account, range(ACCOUNTS)))
    pbx.stop()
    for file in (pbx.folder / "switch/storage").glob("fipple_*.*"):
        file.unlink()
    began = time.monotonic()
    pbx.up()
    wait_for("a switch without files has all trunks", has_all, 90, 0)
    seconds = cpu_seconds(pbx.processes["switch"])
    print(f"\nall run after {time.monotonic() - began:.1f} s, {seconds:.1f} s of the switch's CPU")

    def is_calm():
        with uploads(pbx.switch) as counts:
            LOOP.run(6)
        return not counts

    wait_for("the switch has all files", is_calm, 90)
    with uploads(pbx.switch) as counts:
        os.kill(pbx.processes["node"], signal.SIGKILL)
        LOOP.run(15)
    call = pbx.phones.dial("phone", 0.5)
    LOOP.run(2)
    assert call.is_complete
    assert not counts, "the next attach has sent files again"
