"""Supervisors, by who hears whom, and the figures that they read. 102 and 104 are at fs2."""

import hashlib
import json
import time

import pytest

from calls.test_queues import SETTLES_S, Center
from rig.hearing import frames_with
from rig.office import transfer
from rig.peer import Answer
from rig.quirks import Quirks
from rig.rest import Rest, envelope
from rig.tenant import step
from rig.waiting import wait_for

SWITCHES = 2

# What the switch plays when a supervisor joins.
TONE = "warning"


class Desk(Center):
    def log_in(self, name, role="supervisor", queues=None):
        """Returns a function that sends this user's requests, and gives their status and data."""
        user, client = self.users[name], Rest(self.cluster.at().api)
        login = {"username": f"user{name}", "password": self.password}
        self.rest("PATCH", f"people/{user}", {"role": role, **login})
        self.change(f"users/{user}", supervised_queues=queues)
        digest = hashlib.md5(":".join(login.values()).encode()).hexdigest()
        body = envelope({"credentials": digest, "account_realm": self.realm})
        token = json.loads(client.fetch("PUT", "/v2/user_auth", body))["auth_token"]

        def ask(method, path, data=None):
            path = f"/v2/accounts/{self.id}/{path}"
            status, answer = client.raw(method, path, envelope(data), {"X-Auth-Token": token})
            return status, json.loads(answer).get("data")

        return ask

    def conversation(self):
        def shown():
            return [it["call"]["call_id"] for it in self.board()["agents"] if it["call"]]

        return wait_for("the wallboard has the call", shown)[0]

    def eavesdrop(self, ask, **wanted):
        wanted["call_id"] = wanted.get("call_id") or self.conversation()
        return ask("PUT", f"queues/{self.queue}/eavesdrop", wanted)[0]

    def join(self, ask, name):
        assert self.eavesdrop(ask) == 202
        return self.answer(self.rung(name))

    def audit(self):
        return [it["eavesdrop"] for it in self.rest("GET", "audit?filter_action=eavesdrop")][::-1]


@pytest.fixture
def desk(provider):
    yield lambda *agents, **settings: Desk(provider, *agents, **settings)
    provider.cluster.settle()
    provider.end_calls()


def record(*legs):
    for leg in legs:
        leg.sound.frames = []


def check_audio(heard):
    """Each party hears these others, and nothing of the rest."""

    def is_audible():
        return all(frames_with(it, one.sound.plays) > 40 for it in heard for one in heard[it])

    # The first round lets a new mode take effect.
    for _ in range(2):
        record(*heard)
        wait_for("everybody is heard", is_audible, 15, 0.5)
    for leg, others in heard.items():
        for silent in set(heard) - {leg, *others}:
            assert not frames_with(leg, silent.sound.plays), f"{leg.party} hears {silent.party}"


def check_mode(mode, caller, agent, supervisor):
    check_audio(
        {
            supervisor: [caller, agent],
            agent: [caller] if mode == "listen" else [caller, supervisor],
            caller: [agent, supervisor] if mode == "full" else [agent],
        }
    )


@pytest.mark.parametrize(
    ("name", "boss", "wideband"),
    [("101", "103", "103"), ("102", "103", "102"), ("101", "104", "101")],
)
def test_who_hears_whom_in_each_mode(desk, name, boss, wideband):
    office = desk([name])
    prefers = Quirks(codecs=("G722", "PCMU"), has_own_order=True)
    office.quirks_of = lambda party: prefers if party == wideband else Quirks()
    ask = office.log_in(boss, queues=[office.queue])
    caller, agent = office.connect("customer", "300", name)
    record(caller, agent)
    supervisor = office.join(ask, boss)
    time.sleep(1)
    assert frames_with(caller, TONE) == frames_with(agent, TONE) == 0
    supervisor.sound.press("123")
    check_mode("listen", caller, agent, supervisor)
    for mode in ("whisper", "full", "listen"):
        assert office.eavesdrop(ask, mode=mode) == 202
        check_mode(mode, caller, agent, supervisor)
    assert [(it["mode"], it["supervisor_name"], it["agent_name"]) for it in office.audit()] == [
        (mode, f"User {boss}", f"User {name}") for mode in ("listen", "whisper", "full", "listen")
    ]
    supervisor.hang_up()
    office.talk(caller, agent)
    again = office.join(ask, boss)
    caller.hang_up()
    wait_for("the supervisor's call ends too", lambda: again.has_ended)
    assert office.report(1)["total"]["offered"] == 1


def test_it_outlasts_a_hold_and_all_nodes(desk):
    office = desk(["101"])
    office.change(f"devices/{office.devices['107']}", owner_id=office.users["103"])
    ask = office.log_in("103", queues=[office.queue])
    caller, agent = office.connect("customer", "300", "101")
    office.eavesdrop(ask, mode="whisper")
    second_phone, supervisor = office.rung("107"), office.answer(office.rung("103"))
    [entry] = office.rest("GET", "audit?filter_action=eavesdrop")
    assert entry["by"]["id"] == office.users["103"] and entry["at_ms"] > office.since_ms
    office.cluster.kill(*office.cluster.nodes)
    for holds in (True, False):
        agent.hold(holds)
        time.sleep(1)
    check_mode("whisper", caller, agent, supervisor)
    agent.hang_up()
    wait_for("it ends", lambda: supervisor.has_ended and second_phone.has_ended)


def test_a_tone_tells_the_agent_or_both(desk):
    office = desk(["101"], eavesdrop_tone="agent")
    ask = office.log_in("103", queues=[office.queue])
    caller, agent = office.connect("customer", "300", "101")
    record(caller, agent)
    office.join(ask, "103")
    wait_for("the agent hears it", lambda: frames_with(agent, TONE) > 10)
    office.configure_queue(eavesdrop_tone="both")
    assert not frames_with(caller, TONE)
    record(caller, agent)
    office.eavesdrop(ask, mode="full")
    wait_for("both hear it", lambda: min(frames_with(it, TONE) for it in (caller, agent)) > 10)


@pytest.mark.parametrize(("name", "mover"), [("101", "101"), ("102", "102"), ("101", "105")])
def test_a_transfer_ends_it(desk, name, mover):
    office = desk([name])
    ask = office.log_in("103", queues=[office.queue])
    caller, agent = office.connect("105", "300", name)
    call, supervisor = office.conversation(), office.join(ask, "103")
    check_mode("listen", caller, agent, supervisor)
    leaves, stays = (agent, caller) if mover == name else (caller, agent)
    consultation, colleague = office.connect(mover, "104")
    transfer(leaves, consultation)
    office.talk(stays, colleague)
    assert supervisor.has_ended and not frames_with(supervisor, colleague.sound.plays)
    assert office.eavesdrop(ask, call_id=call) == 404


@pytest.mark.parametrize(("boss", "other"), [("103", "105"), ("104", "102")])
def test_it_cannot_be_picked_up_or_passed_on(desk, boss, other):
    office = desk(["101"])
    ask = office.log_in(boss, queues=[office.queue])
    caller, agent = office.connect("customer", "300", "101")
    office.eavesdrop(ask)
    supervisor, picker = office.rung(boss), office.dial(other, f"**{boss}")
    wait_for("the pickup fails", lambda: picker.has_ended, 20)
    assert not supervisor.has_ended
    check_mode("listen", caller, agent, office.answer(supervisor))
    consultation, colleague = office.connect(boss, other)
    transfer(supervisor, consultation)
    time.sleep(1)
    record(colleague)
    office.talk(caller, agent)
    assert not frames_with(colleague, caller.sound.plays)


def test_only_the_queues_supervisors_may_and_only_on_its_calls(desk):
    office, stranger = desk(["101"]), desk(["101"])
    own = office.log_in("103", queues=[office.queue])
    stranger.connect("customer", "300", "101")
    office.connect("101", "105")
    [private] = office.rest("GET", "calls/live")
    for leg in [stranger.conversation(), *(it["id"] for it in private["legs"])]:
        assert office.eavesdrop(own, call_id=leg) == 404
    office.hang_up()
    office.connect("customer", "300", "101")
    for role, queues in [("", [office.queue]), ("supervisor", None), ("supervisor", [])]:
        other = office.log_in("104", role, queues)
        assert office.eavesdrop(other) == office.eavesdrop(other, id=office.users["103"]) == 403
    user = f"users/{office.users['104']}"
    assert other("PATCH", user, {"supervised_queues": [office.queue]})[0] == 400
    assert office.eavesdrop(own, id=office.devices["105"]) == 403
    assert office.eavesdrop(own, mode="shout") == 400
    assert not office.audit() and not office.ringing()
    assert own("GET", "audit")[1] == []
    # This phone is not registered, and its forwarding does not count.
    assert office.eavesdrop(office.log_in("109", queues=[office.queue])) == 409
    wanted = {"call_id": office.conversation(), "id": office.devices["103"]}
    office.rest("PUT", f"queues/{office.queue}/eavesdrop", wanted)
    ringing = office.rung("103")
    office.legs[-2].hang_up()
    wait_for("the phone stops ringing with the call", lambda: ringing.has_ended, 5)


@pytest.mark.parametrize("place", [0, 1])
def test_nobody_joins_a_dispatchers_callback(desk, place):
    office = desk(["101"])
    ask, switch = office.log_in("103", queues=[office.queue]), office.cluster.switches[place]
    office.connect(("105", "104")[place], "300", "101")
    [call] = office.rest("GET", "calls/live")
    # What a node sets on each call to a number that has just made an emergency call.
    assert "+OK" in switch.ask(f"uuid_setvar {call['id']} fipple_emergency_callback true")
    assert office.eavesdrop(ask) == 403


def test_kazoos_step_is_reported_as_unsupported(desk, provider):
    office = desk([])
    flow = {"numbers": ["555"], "flow": step("eavesdrop", user_id=office.users["101"])}
    answer = json.loads(provider.ask("PUT", f"accounts/{office.id}/callflows", envelope(flow)))
    assert "no module `eavesdrop`" in answer["warnings"][0]["message"]


def test_a_supervisor_sees_only_their_queues(desk):
    office = desk(["101"])
    other = office.add("queues", name="Personnel")
    office.flow(step("acdc_member", id=other), "301")
    limited, unlimited = office.log_in("103", queues=[office.queue]), office.log_in("107")
    office.connect("customer", "300", "101")
    office.dial("104", "300")
    office.dial("customer", "301")
    office.connect("105", "108")
    time.sleep(SETTLES_S)

    def dialed(ask, path):
        return sorted(it["dialled"][-3:] for it in ask("GET", path)[1])

    for path in ("calls/live", "calls"):
        wait_for("all are listed", lambda path=path: len(dialed(unlimited, path)) == 4, 40)
        assert dialed(limited, path) == ["300", "300"]
        office.hang_up()
    for call in unlimited("GET", "calls")[1]:
        for path in (f"calls/{call['id']}", f"calls/{call['id']}/story"):
            assert limited("GET", path)[0] == (200 if call["dialled"].endswith("300") else 404)
    assert not dialed(limited, f"calls?user={office.users['105']}")
    for path in (f"queues/{other}", f"queues/{other}/board", f"queues/report?queue_id={other}"):
        assert (limited("GET", path)[0], unlimited("GET", path)[0]) == (404, 200)
    assert [it["name"] for it in limited("GET", "queues")[1]] == ["Support"]
    assert [it["name"] for it in limited("GET", "queues/stats")[1]["stats"]] == ["Support"]
    office.change(f"users/{office.users['108']}", queues=[other])
    assert list(limited("GET", "agents/status")[1]) == [office.users["101"]]
    assert limited("POST", f"agents/{office.users['108']}/status", {"status": "login"})[0] == 404
    office.report(3)
    assert limited("GET", "queues/report")[1]["total"]["offered"] == 2
    office.rest("DELETE", f"queues/{office.queue}?force=true")
    assert limited("GET", f"queues/{other}/board")[0] == 404


def test_figures_agree_and_outlast_the_configuration(desk, provider):
    office = desk(["102"], max_queue_size=1, service_level_seconds=600)
    office.configure_queue(name="007.50")
    caller, ringing = office.dial("customer", "300"), office.rung("102")
    time.sleep(1.5)
    office.talk(caller, office.answer(ringing))
    # Only the transferred caller waits, not the consultation too.
    held, receptionist = office.connect("customer", "105")
    office.configure_queue(max_queue_size=0)
    consultation = office.dial("105", "300")
    wait_for("it waits", lambda: office.board()["waiting"])
    transfer(receptionist, consultation)
    office.configure_queue(max_queue_size=1)
    office.connect("104", "300", "108")
    held.hang_up()
    office.finish()
    report, figures = office.report(3), office.board()["figures"]
    assert figures.pop("is_complete") and figures.items() <= report["total"].items()
    names = ("answered", "abandoned", "overflowed", "service_level")
    assert [figures[name] for name in names] == [1, 1, 1, 33]
    office.change(f"users/{office.users['102']}", last_name="Married")
    office.configure_queue(name="Sales", service_level_seconds=1, connection_timeout=1)
    assert office.report(3) == report and figures.items() <= office.board()["figures"].items()
    office.rest("DELETE", f"queues/{office.queue}?force=true")
    office.rest("DELETE", f"users/{office.users['102']}?force=true")
    assert office.report(3) == report
    assert office.rest("GET", f"queues/report?queue_id={office.queue}") == report
    text = provider.ask("GET", f"accounts/{office.id}/queues/report?accept=csv").decode()
    assert text.splitlines()[1].startswith('"=""007.50""";3;1;1;1;')


@pytest.mark.parametrize("name", ["101", "102"])
def test_a_callback_is_shown_can_be_joined_and_counts_once(desk, name):
    breakout = {"dtmf": "1", "attempts": 2, "retry_delay": 5}
    office = desk([name], breakout=breakout, pause_reasons=["Lunch"])
    pause = {"status": "pause", "reason": "Lunch"}
    office.rest("POST", f"agents/{office.users[name]}/status", pause)
    ask = office.log_in("103", queues=[office.queue])
    office.flow(step("acdc_member", id=office.queue, priority=5), "301")

    def line():
        return [(it["priority"], it["is_callback"]) for it in office.board()["waiting"]]

    caller = office.dial("customer", "300")
    wait_for("it waits", line)
    time.sleep(1)
    caller.sound.press("1")
    wait_for("the queue hangs up", lambda: caller.has_ended, 20)
    vip = office.dial("105", "301")
    wait_for("the later caller is ahead", lambda: line() == [(5, False), (0, True)])
    assert office.board()["agents"][0]["pause_reason"] == "Lunch"
    vip.hang_up()
    office.status(name, "resume")
    first = office.answer(office.rung(name))
    office.rung(office.customer).answer(Answer(0, 486))
    wait_for("the first attempt ends", lambda: first.has_ended, 20)
    agent = office.answer(office.rung(name, 30))
    customer = office.answer(office.rung(office.customer))
    check_mode("listen", customer, agent, office.join(ask, "103"))
    assert office.board()["agents"][0]["call"]["number"] == office.customer
    office.finish()
    report = office.report(2)
    names = ("offered", "answered", "abandoned", "callbacks_requested", "callbacks_completed")
    for figures in (report["total"], office.board()["figures"]):
        assert [figures[it] for it in names] == [2, 0, 1, 1, 1]
    [row] = report["agents"]
    assert row["name"] == f"User {name}" and row["talk_seconds"] >= 1
