"""After any transfers, a call is right in audio, money, recordings, lists, timeline and display."""

import json
import queue
import random
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from applications import Applications
from histories import invent, pairs, shrink
from office import Office
from player import Player

STREAMS = True

# How many histories run at once, each in an office of its own. Two cores carry that much audio.
LANES = 5


def pytest_generate_tests(metafunc):
    options = metafunc.config.option
    dice = random.Random(options.seed)
    found = options.history or pairs() + [invent(dice) for _ in range(options.random)]
    names = [history.replace(" ", "+") for history in found]
    metafunc.parametrize("history", found, ids=names)


def kill_nodes(cluster, is_over):
    while not is_over.wait(random.uniform(10, 16)):
        if attached := cluster.attached():
            cluster.kill(attached)
            is_over.wait(2.5)
            cluster.settle()


def capture(file, history, office):
    talks = [sorted(leg.party for leg in legs) for legs in office.talks]
    line = json.dumps({"history": history, "talks": talks, "records": office.own_records()})
    with open(file, "a") as lines:
        lines.write(f"{line}\n")


@pytest.fixture(scope="module")
def results(request, provider):
    """Plays all selected histories in the background."""
    items = [item for item in request.session.items if item.module is request.module]
    histories = list(dict.fromkeys(item.callspec.params["history"] for item in items))
    kills, applications, players = request.config.option.kills, Applications(), queue.Queue()

    def play(history):
        player = players.get()
        try:
            faults = player.play(history)
            if not faults and request.config.option.cdrs:
                capture(request.config.option.cdrs, history, player.office)
            if faults and (shortest := shrink(history, player.play)) != history:
                faults.append(f"{shortest} fails too")
            return faults
        finally:
            player.office.hang_up()
            players.put(player)

    is_over = threading.Event()
    with ThreadPoolExecutor(LANES) as pool, ThreadPoolExecutor(1) as killer:
        for office in pool.map(lambda _: Office(provider), histories[:LANES]):
            players.put(Player(office, applications, patience_s=3 * kills))
        if kills:
            killer.submit(kill_nodes, provider.cluster, is_over)
        yield {history: pool.submit(play, history) for history in histories}
        is_over.set()
        pool.shutdown(cancel_futures=True)
    provider.end_calls()


def test_history(results, history):
    assert not results[history].result()
