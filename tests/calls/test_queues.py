"""Queues whose callers and agents are at two switches. fs1 is the home switch."""

import csv
import html
import io
import random
import threading
import time
from itertools import dropwhile

import pytest

from calls.test_histories import Killer
from rig.hearing import hears
from rig.media import SILENCE, SOUNDS
from rig.node import frozen
from rig.office import Office, transfer
from rig.peer import Answer, answers
from rig.ports import address
from rig.tenant import step
from rig.tones import PIECE_S
from rig.waiting import wait_for

SWITCHES = 2

AGENTS = ["101", "102", "103", "104", "107"]

# Longer than a queue takes to ring a free agent, or to hear of a call at the other switch.
SETTLES_S = 2.5

# How long a directory lookup waits for each node: see xml_curl.conf.xml.
LOOKUP_S = 2


class Center(Office):
    """The even phones are at the second switch. 300 leads to the queue, and on to 108."""

    def __init__(self, provider, agents=AGENTS[:3], **settings):
        super().__init__(provider, remote=("102", "104", "108"), call_recording=None)
        self.queue = self.add("queues", name="Support", **settings)
        self.flow(step("acdc_member", self.ring("108"), id=self.queue), "300")
        self.rest("POST", f"queues/{self.queue}/roster", self.ids(agents))
        for name in agents:
            self.status(name, "login")
        self.wait_until_applied()

    def ids(self, names):
        listed = ",".join(f'"{self.users[name]}"' for name in names)
        return f'{{"data": [{listed}]}}'.encode()

    def status(self, name, status):
        return self.rest("POST", f"agents/{self.users[name]}/status", {"status": status})

    def configure_queue(self, **settings):
        self.rest("PATCH", f"queues/{self.queue}", settings)
        self.wait_until_applied()

    def board(self):
        return self.rest("GET", f"queues/{self.queue}/board")

    def shows(self, name, status):
        def shown():
            return next(it["status"] for it in self.board()["agents"] if it["name"].endswith(name))

        wait_for(f"the wallboard has {name} as {status}", lambda: shown() == status)

    def ringing(self):
        return sorted(
            name for name in AGENTS if any(not it.has_ended for it in self.phones[name].received)
        )

    def first_rung(self):
        wait_for("an agent rings", self.ringing)
        time.sleep(0.5)
        return self.ringing()

    def miss(self, *names):
        legs = [self.rung(name) for name in names]
        wait_for("the phones ring out", lambda: all(leg.has_ended for leg in legs))

    def serve_one(self):
        """Returns the agent who rings for a customer, after they have talked."""
        caller = self.dial("customer", "300")
        [name] = self.first_rung()
        self.talk(caller, self.answer(self.rung(name)))
        caller.hang_up()
        self.shows(name, "ready")
        return name

    def report(self, offered):
        def complete():
            report = self.rest("GET", "queues/report")
            return report if report["total"]["offered"] >= offered else None

        return wait_for("the report has all calls", complete, 60)


@pytest.fixture
def center(provider):
    yield lambda *agents, **settings: Center(provider, *agents, **settings)
    provider.cluster.settle()
    provider.end_calls()


def test_all_free_agents_ring_and_only_one_gets_the_caller(center):
    office = center()
    caller = office.dial("104", "300")
    assert office.first_rung() == ["101", "102", "103"]
    office.talk(caller, office.answer(office.rung("102")))
    assert not office.ringing()
    office.shows("102", "talking")


def test_round_robin_takes_turns(center):
    office = center(strategy="round_robin")
    served = [office.serve_one() for _ in range(4)]
    assert sorted(served[:3]) == AGENTS[:3] and served[3] == served[0]


def test_the_longest_idle_agent_rings(center):
    office = center(strategy="agent_order")
    for name in ("102", "103", "101"):
        office.configure_queue(agent_order=[office.users[name]])
        assert office.serve_one() == name
    office.configure_queue(strategy="most_idle")
    assert [office.serve_one() for _ in range(2)] == ["102", "103"]


def test_a_fixed_order_goes_on_when_nobody_answers(center):
    office = center(strategy="agent_order", agent_ring_timeout=2)
    office.configure_queue(agent_order=[office.users[name] for name in ("103", "102", "101")])
    office.dial("customer", "300")
    for name in ("103", "102", "101", "103"):
        office.rung(name, 5)
        assert not office.ringing()


def test_dnd_pause_and_other_calls_keep_agents_from_ringing(center):
    office = center(AGENTS[:4])
    office.change(f"users/{office.users['101']}", do_not_disturb={"enabled": True})
    assert office.status("103", "pause")["status"] == "paused"
    # The home switch has no part in this call.
    busy, _ = office.connect("102", "104")
    office.wait_until_applied()
    time.sleep(SETTLES_S)
    office.dial("customer", "300")
    time.sleep(SETTLES_S)
    assert not office.ringing()
    for name, status in {"101": "dnd", "102": "talking", "103": "paused"}.items():
        office.shows(name, status)
    assert office.board()["today"]["longest_wait_seconds"] >= 2
    office.status("102", "logout")
    office.shows("102", "logged_out")
    office.status("102", "login")
    busy.hang_up()
    wait_for("both ring", lambda: office.ringing() == ["102", "104"])


def test_unanswered_callers_log_nobody_out(center):
    office = center(["101", "102"], agent_ring_timeout=1, enter_when_empty=False)
    for rings in (4, 1, 1, 1):
        caller = office.dial("customer", "300")
        for _ in range(rings):
            office.miss("101", "102")
        caller.hang_up()
    office.configure_queue(agent_ring_timeout=15)
    office.connect("customer", "300", "102")


def test_automatic_logout_counts_callers_and_raises_a_notice(center):
    office = center(["101"], agent_ring_timeout=1, enter_when_empty=False)
    office.change("", max_connect_failures=2)
    first = office.dial("customer", "300")
    for _ in range(4):
        office.miss("101")
    first.hang_up()
    office.connect("customer", "300", "108")
    office.shows("101", "logged_out")
    office.hang_up()

    def titles():
        notices = office.rest("GET", "notices")
        return [it["title"] for it in notices if it["key"].startswith("agents_logged_out")]

    [title] = wait_for("there is a notice", titles, 150, 2)
    assert title.endswith(": User 101")
    office.status("101", "login")
    wait_for("the notice is cleared", lambda: not titles(), 150, 2)


def test_a_phone_that_declines_is_not_rung_every_second(center):
    office = center(["101"])
    office.phones["101"].script = [Answer(0, 486)]
    office.dial("customer", "300")
    first, second = (office.phones["101"].gets_call(within=20) for _ in range(2))
    assert second.began - first.began >= 9


def test_a_caller_waits_through_a_pause_but_not_for_a_closed_queue(center):
    office = center(["101"], agent_ring_timeout=2, enter_when_empty=False)
    caller, _ = office.dial("customer", "300"), office.rung("101")
    office.status("101", "pause")
    time.sleep(2 * SETTLES_S)
    assert office.board()["waiting"] and not office.ringing()
    office.status("101", "resume")
    office.rung("101")
    office.status("101", "logout")
    office.talk(caller, office.answer(office.rung("108")))


def test_permanent_agents_need_no_login_and_are_never_logged_out(center):
    office = center(["101"], agent_ring_timeout=2, enter_when_empty=False)
    office.status("101", "logout")
    office.change("", max_connect_failures=1)
    office.rest("POST", f"queues/{office.queue}/roster", office.ids(["101", "102"]))
    office.configure_queue(permanent_agents=True)
    caller = office.dial("customer", "300")
    for _ in range(2):
        office.miss("101", "102")
    caller.hang_up()
    office.status("101", "logout")
    office.shows("101", "paused")
    office.configure_queue(permanent_agents=False)
    office.shows("102", "logged_out")


def test_wrap_up_delays_the_next_caller(center):
    office = center(["102"], agent_wrapup_time=4)
    first, _ = office.connect("customer", "300", "102")
    office.dial("104", "300")
    first.hang_up()
    ended = time.monotonic()
    office.shows("102", "wrap_up")
    office.rung("102")
    assert time.monotonic() - ended >= 4


def test_a_feature_code_logs_in_at_every_switch(center):
    office = center([])
    for action in ("login", "logout"):
        code = office.flow(step("acdc_queue", id=office.queue, action=action), f"31{len(action)}")
        call = office.dial("102", code)
        wait_for("the prompt is over", lambda call=call: call.has_ended)
        office.wait_until_applied()
        caller = office.dial("customer", "300")
        time.sleep(SETTLES_S)
        assert office.ringing() == (["102"] if action == "login" else [])
        caller.hang_up()
        wait_for("nobody rings", lambda: not office.ringing())


def test_an_agent_who_leaves_the_roster_is_logged_out(center):
    office = center(["101", "102"])
    office.rest("POST", f"queues/{office.queue}/roster", office.ids(["102"]))
    office.wait_until_applied()
    office.dial("customer", "300")
    assert office.first_rung() == ["102"]


def test_a_forwarded_agent_pays_for_the_call(center):
    office = center(["101"])
    mobile = f"{office.mobile}1"
    forward = {"enabled": True, "number": mobile, "require_keypress": False}
    office.change(f"users/{office.users['101']}", call_forward=forward)
    caller, agent = office.connect("104", "300", mobile)
    caller.hang_up()
    office.check_money(agent)
    assert [(it["name"], it["answered"]) for it in office.report(1)["agents"]] == [("User 101", 1)]


def test_agents_see_the_queue_and_the_callflows_prefix(center):
    office = center(["101", "102"], show_queue_name=True)
    waits = step("acdc_member", id=office.queue)
    office.dial("104", office.flow(step("prepend_cid", waits, caller_id_name_prefix="VIP ")))
    for name in ("101", "102"):
        assert office.rung(name).request.header("From").startswith('"Support - VIP User 104"')


@pytest.mark.parametrize("caller", ["103", "104"])
def test_overflow_by_length_and_by_wait(center, caller):
    office = center([], max_queue_size=1, connection_timeout=6)
    first = office.dial(caller, "300")
    entered = time.monotonic()
    wait_for("it waits", lambda: office.board()["waiting"])
    second, overflow = office.dial("102", "300"), office.rung("108")
    assert overflow.request.header("From").startswith('"User 102"')
    office.talk(second, office.answer(overflow))
    second.hang_up()
    office.talk(first, office.answer(office.rung("108")))
    assert time.monotonic() - entered > 5
    office.hang_up()
    total = office.report(2)["total"]
    assert (total["offered"], total["overflowed"], total["service_level"]) == (2, 2, 0)


def test_a_caller_who_hangs_up_has_abandoned_and_stays_anonymous(center, provider):
    office = center(["102"])
    caller = provider.trunk.call(f"{office.did}300", None, office.customer, None, ["Privacy: id"])
    rung = office.rung("102")
    assert [it["number"] for it in office.board()["waiting"]] == ["anonymous"]
    caller.hang_up()
    wait_for("the phone stops ringing", lambda: rung.has_ended, 2)
    assert office.report(1)["total"]["abandoned"] == office.board()["today"]["abandoned"] == 1


@pytest.mark.parametrize("agent", ["101", "102"])
@pytest.mark.parametrize("kind", ["blind", "attended"])
def test_an_agent_transfers_a_caller_back_into_the_queue(center, agent, kind):
    office = center([agent])
    caller, first = office.connect("customer", "300", agent)
    target = "300" if kind == "blind" else office.dial(agent, "300")
    time.sleep(SETTLES_S)
    transfer(first, target)
    if kind == "attended":
        target.hang_up()
    again = office.rung(agent)
    assert office.customer in again.request.header("From")
    office.talk(caller, office.answer(again))
    office.hang_up()
    total = office.report(2)["total"]
    assert (total["offered"], total["answered"]) == (2, 2)


@pytest.mark.parametrize(("agent", "picker"), [("101", "103"), ("101", "104"), ("102", "104")])
def test_a_colleague_picks_up_and_gets_the_credit(center, agent, picker):
    office = center([agent])
    caller, _ = office.dial("customer", "300"), office.rung(agent)
    time.sleep(1)
    office.talk(caller, office.dial(picker, f"**{agent}"))
    office.shows(agent, "ready")
    office.hang_up()
    [row] = office.report(1)["agents"]
    assert row["name"] == f"User {picker}" and row["talk_seconds"] >= 1


def test_a_carried_call_is_listed_once_and_leaves_a_deleted_queue(center):
    office = center(["101"])

    def live():
        calls = office.rest("GET", "calls/live")
        return [(it["dialled"], [leg["number"] for leg in it["legs"]]) for it in calls]

    office.connect("104", "300", "101")
    assert live() == [("300", ["104", "101"])]
    waiting = office.dial("102", "300")
    wait_for("it waits", lambda: office.board()["waiting"])
    office.rest("DELETE", f"queues/{office.queue}?force=true")
    office.talk(waiting, office.answer(office.rung("108", 5)))


def test_no_agent_rings_for_a_caller_who_left_during_a_slow_lookup(center, provider):
    office, cluster = center(["101"], agent_wrapup_time=0), provider.cluster
    lookup_s = LOOKUP_S * len(cluster.switches[0].asked())
    _, agent = office.connect("customer", "300", "101")
    caller = office.dial("customer", "300")
    wait_for("it waits", lambda: office.board()["waiting"])
    with frozen(*cluster.nodes.values()):
        cluster.switches[0].ask("xml_flush_cache")
        agent.hang_up()
        # An offer looks up the recording settings, and then the dial string.
        time.sleep(lookup_s + 1.25)
        caller.hang_up()
        time.sleep(0.25)
    cluster.settle()
    time.sleep(lookup_s + SETTLES_S)
    assert not office.phones["101"].received
    office.connect("customer", "300", "101")


def test_callers_are_served_in_order_while_all_nodes_are_dead(center, provider):
    office = center(["102"])

    def knows_the_agent():
        copies = (provider.cluster.folder / "fs1").rglob(f"fipple_phones.{office.id}.xml")
        texts = (html.unescape(file.read_text()) for file in copies)
        return any(f"external/{office.devices['102']}" in text for text in texts)

    wait_for("the home switch has its copy of the phones", knows_the_agent, 70)
    first, agent = office.connect("customer", "300", "102")
    second = office.dial("104", "300")
    wait_for("it waits", lambda: office.board()["waiting"])
    provider.cluster.kill(*provider.cluster.nodes)
    third = office.dial("customer", "300")
    wait_for("the switch answers by itself", third.is_up, 20)
    for caller in (second, third):
        agent.hang_up()
        agent = office.answer(office.rung("102"))
        office.talk(caller, agent)
    assert first.has_ended and second.has_ended


def test_a_caller_stays_when_the_home_switch_dies(center, provider):
    office = center(["102"])
    busy, _ = office.connect("102", "108")
    caller = office.dial("104", "300")
    wait_for("it waits", lambda: [it["switch"] for it in office.board()["waiting"]] == ["fs1"])
    with provider.switch.dead():
        busy.hang_up()
        office.talk(caller, office.answer(office.rung("102", 20)))
        board = office.board()
        assert (board["home_switch"], board["switch"]) == ("fs1", "fs2")
        caller.hang_up()
    assert office.report(1)["total"]["average_wait_seconds"] >= 6


class Shift:
    """Five agents who answer after a second, and talk for one to two."""

    def __init__(self, office, dice):
        self.office, self.dice, self.talks, self.is_over = office, dice, [], False
        self.callers, self.turn = {}, threading.Lock()

    def wait_for_offers(self):
        """Two INVITEs that are on their way together can overtake each other, above all through
        the second switch. So the next agent becomes free, or caller enters, when none is."""

        def have_arrived():
            rung = sum(len(self.office.phones[name].dialogs) for name in AGENTS)
            return rung >= min(len(self.callers), len(self.talks) + len(AGENTS))

        wait_for("the free agents ring", have_arrived, 60, 0.05)

    def work(self, name):
        phone = self.office.phones[name]
        phone.script = answers(after=1)
        while not self.is_over:
            if not phone.received:
                time.sleep(0.05)
                continue
            leg = phone.received.pop(0)
            wait_for("it is answered", lambda leg=leg: leg.status)
            number = leg.request.header("From").split("sip:")[1].split("@")[0]
            assert leg.status == 200, f"{name} was rung for {number}, whom another agent has"
            time.sleep(self.dice.uniform(1, 2))
            hears(leg, self.callers[number].sound.plays, 0.2)
            with self.turn:
                self.wait_for_offers()
                leg.hang_up()
                self.talks.append((leg.began, number, name, leg))


def test_many_calls_with_nodes_killed_are_served_once_in_order_and_reported(
    center, provider, request
):
    count, dice = request.config.option.queue_calls, random.Random(request.config.option.seed)
    office = center(AGENTS, strategy="most_idle", service_level_seconds=3600)
    shift, killer = Shift(office, dice), Killer(provider.cluster)
    callers = shift.callers
    threads = [threading.Thread(target=shift.work, args=[name]) for name in AGENTS]
    threads.append(threading.Thread(target=killer.run))
    for thread in threads:
        thread.start()
    try:
        for serial in range(count):
            wait_for("there is room", lambda: len(callers) - len(shift.talks) < 9, 30)
            number, switch = f"+49160555{serial:04}", dice.choice(provider.cluster.switches)
            provider.trunk.switch = address(switch.external)
            tone = dice.choice(list(SOUNDS)[11:])
            call = callers[number] = provider.trunk.call(f"{office.did}300", None, number, tone)
            # The order of arrival is only defined once a caller is in the queue.
            wait_for("the queue answers", lambda call=call: call.status == 200, 20)
            wait_for(
                "it has entered",
                lambda number=number: (
                    number[1:] in provider.switch.ask("fifo list")
                    or any(it[1] == number for it in shift.talks)
                ),
            )
            shift.wait_for_offers()
        wait_for("all are served", lambda: len(shift.talks) >= count, 60)
    finally:
        shift.is_over = True
        killer.is_over.set()
        for thread in threads:
            thread.join()
        provider.trunk.switch = provider.backup.switch
    print(f"{provider.cluster.killed} nodes were killed")
    assert [number for _, number, *_ in sorted(shift.talks)] == list(callers)
    report = office.report(count)
    assert (report["total"]["offered"], report["total"]["answered"]) == (count, count)
    for row in report["agents"]:
        own = [leg for _, _, name, leg in shift.talks if row["name"].endswith(name)]
        assert row["answered"] == len(own)
        # The switch connects a call after the agent's answer, and before the first audio.
        most = sum(leg.sound.ended - leg.answered for leg in own)
        audible = [list(dropwhile(lambda it: it == SILENCE, leg.sound.heard())) for leg in own]
        least, slack = PIECE_S * sum(map(len, audible)), 1 + 0.2 * len(own)
        assert least - slack <= row["talk_seconds"] <= most + slack
    text = provider.ask("GET", f"accounts/{office.id}/queues/report?accept=csv&by=hour")
    rows = csv.DictReader(io.StringIO(text.decode("utf-8-sig")), delimiter=";")
    assert sum(int(row["Answered"]) for row in rows) == count
