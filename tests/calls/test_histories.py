"""After any transfers, a call is right in audio, money, recordings, lists, timeline and display."""

import json
import random
import threading
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from calls.applications import Applications
from calls.histories import invent, pairs, remote_phones, shrink
from calls.player import Player
from rig.office import Office
from rig.waiting import wait_for

STREAMS, SWITCHES = True, 2


def pytest_generate_tests(metafunc):
    if "history" not in metafunc.fixturenames:
        return
    options = metafunc.config.option
    dice = random.Random(options.seed)
    found = [] if options.no_pairs else pairs()
    found = options.history or found + [
        invent(dice, options.scatter) for _ in range(options.random)
    ]
    names = [history.replace(" ", "+") for history in found]
    metafunc.parametrize("history", found, ids=names)


class Killer:
    """Kills the attached node again and again. A change of settings could die with its node, so
    those wait, and the kills wait for them."""

    def __init__(self, cluster):
        self.cluster, self.is_over = cluster, threading.Event()
        self.turn, self.changes = threading.Lock(), set()

    @contextmanager
    def held_off(self):
        with self.turn:
            self.changes.add(threading.get_ident())
        try:
            yield
        finally:
            self.changes.remove(threading.get_ident())

    def run(self):
        while not self.is_over.wait(random.uniform(6, 10)):
            with self.turn:
                while self.changes:
                    time.sleep(0.1)
                if attached := self.cluster.attached():
                    self.cluster.kill(attached)
                self.is_over.wait(2.5)
                self.cluster.settle()


class Crasher:
    """Kills FreeSWITCH once all running histories wait for that: it restores no ringing leg."""

    def __init__(self, switch):
        self.switch, self.changed = switch, threading.Condition()
        self.busy = self.waiting = self.crashes = 0

    @contextmanager
    def playing(self):
        with self.changed:
            self.busy += 1
        try:
            yield
        finally:
            with self.changed:
                self.busy -= 1
                self.changed.notify_all()

    def crash(self):
        with self.changed:
            self.waiting, before = self.waiting + 1, self.crashes
            self.changed.wait_for(lambda: self.crashes > before or self.waiting == self.busy)
            if self.crashes == before:
                self.waiting, self.crashes = 0, before + 1
                self.changed.notify_all()
                self.switch.kill()
                time.sleep(1)
                wait_for("the switch is back", self.switch.is_ready, 60)


def capture(file, history, office):
    talks = [sorted(leg.party for leg in legs) for legs in office.talks]
    content = {"history": history, "talks": talks, "records": office.own_records()}
    line = json.dumps(content, separators=(",", ":"))
    with open(file, "a") as lines:
        lines.write(f"{line}\n")


def trace(file, office):
    """Writes the SIP messages of all parties in order, what they heard, and the CDRs."""
    ids = {leg.id: leg.party for leg in office.legs}
    logs = [entry for peer in {leg.peer for leg in office.legs} for entry in list(peer.trace)]
    sip = [
        f"{at:.3f} {ids[call]} {call[:4]} {what}" for at, call, what in sorted(logs) if call in ids
    ]
    heard = [f"{leg.party}: {leg.sound.story()}" for leg in office.legs]
    content = {"sip": sip, "heard": heard, "records": office.own_records()}
    file.write_text(json.dumps(content, indent=1))


@pytest.fixture(scope="module")
def offices():
    return []


@pytest.fixture(scope="module")
def results(request, provider, offices):
    """Plays all selected histories in the background."""
    items = [item for item in request.session.items if item.function is test_history]
    histories = list(dict.fromkeys(item.callspec.params["history"] for item in items))
    options, applications = request.config.option, Applications()
    # The players that are free, by the phones that their office has at the second switch.
    idle, building, killer = defaultdict(list), threading.Lock(), Killer(provider.cluster)
    crasher = Crasher(provider.switch)

    @crasher.playing()
    def play(history, cdrs=None):
        remote = remote_phones(history)
        with killer.held_off():
            with building:
                player = idle[remote].pop() if idle[remote] else None
                office = player.office if player else Office(provider, remote=remote)
                offices.extend([] if player else [office])
            player = player or Player(office, applications, patience_s=3 * bool(options.kills))
            moves = player.prepare(history)
        try:
            faults = player.play(history, moves, options.crashes and crasher.crash)
            if faults:
                trace(provider.cluster.folder / f"{history.replace(' ', '+')}.json", office)
            elif cdrs:
                capture(cdrs, history, office)
            return faults
        finally:
            office.hang_up()
            for leg in office.legs:
                leg.peer.dialogs.pop(leg.id, None)
            idle[remote].append(player)

    def play_and_shrink(history):
        faults = play(history, options.cdrs)
        if faults and options.shrink and (shortest := shrink(history, play)) != history:
            faults.append(f"{shortest} fails too")
        return faults

    with ThreadPoolExecutor(options.lanes) as pool, ThreadPoolExecutor(1) as background:
        if options.kills:
            background.submit(killer.run)
        yield {history: pool.submit(play_and_shrink, history) for history in histories}
        killer.is_over.set()
        print(f"{provider.cluster.killed} nodes were killed")
        pool.shutdown(cancel_futures=True)
    provider.end_calls()


def test_history(results, history):
    faults = results[history].result()
    assert not faults, "; ".join(faults)


def past_calls(office):
    """What the list says about each call and its parties."""
    calls = office.rest("GET", "calls?page_size=100")
    told = ("dialled", "dialled_name", "result", "user_outcomes", "missed_by")
    return {
        call["id"]: [[call[name] for name in told], [party_of(leg) for leg in call["legs"]]]
        for call in calls
    }


def party_of(leg):
    return leg["name"], leg["number"], leg["user_id"], leg["has_talked"]


def test_renames_and_removals_change_no_past_call(results, offices):
    for result in results.values():
        result.result()
    for office in offices:
        before, people = past_calls(office), [*office.users.values()]
        for number, person in enumerate(people, 701):
            office.rest("PATCH", f"people/{person}", {"last_name": "New", "extension": f"{number}"})
        office.wait_until_applied()
        assert past_calls(office) == before, "after the renames"
        for person in people[1:]:
            office.rest("DELETE", f"people/{person}?successor={people[0]}")
        office.wait_until_applied()
        assert past_calls(office) == before, "after the removals"
