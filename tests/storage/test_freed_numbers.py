"""A node accepts a number that it has just freed, although the other nodes lag behind."""

import contextlib
import signal
import threading

from storage.test_backup_schedule import office


@contextlib.contextmanager
def lagging(nodes):
    """They wake up in time to answer, and find the deletion and the question together."""
    timers = [threading.Timer(0.4, node.process.send_signal, [signal.SIGCONT]) for node in nodes]
    for node, timer in zip(nodes, timers, strict=True):
        node.process.send_signal(signal.SIGSTOP)
        timer.start()
    yield
    for timer in timers:
        timer.join()


def test_dids_move_and_extensions_are_reused_at_once(cluster):
    a, *others = cluster.start("abc")
    reseller = office(a)
    customer = (
        "/v2/accounts/" + a.ask("PUT", reseller, {"name": "Shop", "realm": "shop.test"})["id"]
    )
    for number in range(200, 230):
        did = f"phone_numbers/%2B13125550{number}"
        flow = {"numbers": [str(number)], "flow": {"module": "hangup"}}
        a.ask("PUT", f"{reseller}/{did}", {})
        with lagging(others):
            a.ask("PUT", f"{customer}/{did}/activate", {})
        old = a.ask("PUT", f"{customer}/callflows", flow)["id"]
        with lagging(others):
            a.ask("DELETE", f"{customer}/callflows/{old}")
            a.ask("PUT", f"{customer}/callflows", flow)
    assert not a.run("docs", "conflicts")
