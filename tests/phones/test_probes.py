"""Probes through carriers whose faults are known, and between two switches."""

import secrets
import threading
import time
from collections import deque
from select import select

import pytest

from phones.account import MOBILE, Account
from phones.trunks import changed
from rig.launcher import missing
from rig.media import STUDIO
from rig.peer import Answer, Peer, answers, refuses
from rig.waiting import wait_for

pytestmark = [pytest.mark.freeswitch, pytest.mark.group("probes")]

SWITCHES = 1 if missing(needs_second=True) else 2

HOST = "127.0.63.1"


def relay(source, target, delay_s=0.0, loses_every=0):
    """Passes the sound that one call gets on to another call, or back."""
    for call in (source, target):
        STUDIO.remove(call.sound)

    def work():
        waiting, count = deque(), 0
        while not source.has_ended:
            rest = waiting[0][0] - time.monotonic() if waiting else 0.1
            if select([source.sound.socket], [], [], max(0, rest))[0]:
                packet, count = source.sound.socket.recv(2048), count + 1
                if not loses_every or count % loses_every:
                    waiting.append((time.monotonic() + delay_s, packet))
            while waiting and waiting[0][0] <= time.monotonic():
                packet = waiting.popleft()[1]
                if target.sound.there:
                    # FreeSWITCH drops packets that have its own SSRC.
                    target.sound.socket.sendto(
                        packet[:8] + b"echo" + packet[12:], target.sound.there
                    )
        target.hang_up()

    threading.Thread(target=work, daemon=True).start()


class Carrier(Peer):
    """A carrier that does something with each call."""

    def __init__(self, switch):
        host, port = switch.external.rsplit(":", 1)
        super().__init__("mobile", "telco", HOST, (host, int(port)))
        self.treat = lambda call: relay(call, call)

    def receives(self, request):
        super().receives(request)
        self.treat(self.received[-1])


class Lab:
    """An account with two carriers, and a probe through the first."""

    def __init__(self, cluster):
        self.cluster, self.account = cluster, Account(cluster, 1)
        self.carrier, self.backup = Carrier(cluster.switch), Carrier(cluster.switch)
        self.account.add_carrier("telco", self.carrier.address, "--address", HOST, "--order", "99")
        self.account.add_carrier("backup", self.backup.address, "--address", HOST, "--order", "1")
        ask, own = cluster.switch.ask, self.account.id
        wait_for("the gateways are there", lambda: ask("sofia status").count(own) >= 2)
        way = ["--account", self.account.id, "--through", "telco", "--from", "fs1"]
        self.path = f"probes/{cluster.run('probes', 'add', MOBILE, *way)['id']}"
        self.result_after(0)

    def state(self):
        """The probe's only path."""
        return self.account.ask("GET", self.path)["paths"][0]

    def result_after(self, at_ms):
        """Waits for a later result."""

        def later():
            last = self.state()["last"]
            return last and last["at_ms"] > at_ms and last

        return wait_for("the probe has a result", later, 60)

    def call(self, treat, meanwhile=lambda: None, **fields):
        """Has the probe call at once, and returns the result."""
        self.carrier.treat, self.carrier.received = treat, []
        before = self.state()["last"]["at_ms"]
        self.account.ask("PATCH", self.path, {"name": secrets.token_hex(4), **fields})
        meanwhile()
        return self.result_after(before)

    def echo(self, delay_s=0.0, loses_every=0):
        """The result if the carrier sends the sound back."""
        return self.call(lambda call: relay(call, call, delay_s, loses_every))

    def has_notice(self, about):
        """Whether a probe's notice is active."""
        return any(one["key"].startswith(f"probe/{about}") for one in self.cluster.run("notices"))


@pytest.fixture(scope="module")
def lab(cluster):
    lab = Lab(cluster)
    yield lab
    cluster.settle()
    lab.account.remove_carriers()


def test_a_long_delay_fails(lab):
    result = lab.echo(1.2)
    assert result["verdict"] == "failed" and result["delay_ms"] >= 1180, result
    assert lab.echo()["verdict"] == "good"
    assert not lab.backup.received, "a probe has left its carrier"


def test_loss(lab, measured):
    """A path that loses every tenth packet fails."""
    result = lab.echo(loses_every=10)
    assert 7 <= result["lost_percent"] <= 13 and result["verdict"] == "failed", result
    assert lab.echo()["verdict"] == "good" and lab.state()["state"] == "up"
    measured(result["reason"])


def test_own_number(lab, measured):
    """An own number goes out through one carrier, and comes back through the other to `echo`."""
    number = lab.account.number("fax")
    lab.account.add_flow(["fax"], "echo", {}, {})

    def loop(call):
        back = lab.backup.call(number, f"sip:{number}@{lab.cluster.switch.external}")
        relay(call, back, 0.04)
        relay(back, call, 0.04)

    result = lab.call(loop, to=number)
    assert result["verdict"] == "good" and 80 <= result["delay_ms"] <= 200, result
    measured(f"{result['delay_ms']} ms, of which the carriers add 80")


def test_killed(lab):
    """Nodes that die during a call cause no failure, and no second call."""
    for victims in [lambda: [lab.cluster.attached()], lambda: list(lab.cluster.nodes)]:

        def kill(victims=victims):
            wait_for("the call is up", lambda: any(call.is_up() for call in lab.carrier.received))
            lab.cluster.kill(*victims())
            time.sleep(9)
            lab.cluster.settle()

        result = lab.call(lambda call: relay(call, call), kill)
        assert (result["verdict"], len(lab.carrier.received)) == ("good", 1), result
    assert not lab.has_notice("")


def test_bad_carriers(lab):
    """A carrier that refuses calls, plays music or sends no sound is found, and makes a notice."""
    lab.carrier.script = refuses(503)
    assert lab.call(lambda _: None)["cause"] == "NORMAL_TEMPORARY_FAILURE"
    assert lab.state()["state"] == "up", "one failure is no outage"
    lab.carrier.script = answers()
    for treat in [lambda _: None, lambda call: STUDIO.remove(call.sound)]:
        result = lab.call(treat)
        assert "audio does not come back" in result["reason"] and result["answer_ms"], result
    wait_for("a notice appears", lambda: lab.has_notice(lab.account.id), 120)
    metrics = "".join(lab.cluster.ask(node, "GET", "/metrics").decode() for node in "abc")
    assert metrics.count(f'fipple_probe_up{{account="{lab.account.id}"') == 1, "one node reports"
    assert [lab.echo() and lab.state()["state"] for _ in range(2)] == ["down", "up"]
    wait_for("the notice is cleared", lambda: not lab.has_notice(lab.account.id), 120)


def test_failover_codes(lab):
    """The first trunk's own codes decide whether the second gets the call."""
    lab.carrier.script = refuses(486)
    try:
        with changed(lab, "backup", next_codes=[404], final_codes=[502]):
            for script, is_passed_on in [
                ([Answer(0.1, 404)], True),
                ([Answer(0.1, 502)], False),
                ([Answer(0.1, 603)], False),
                # After ringing, only a carrier's own failure counts.
                (refuses(503), True),
                (refuses(404), False),
            ]:
                lab.backup.script, lab.backup.treat = script, lambda _: None
                result = lab.call(lambda _: None, to=MOBILE, through="")
                assert bool(lab.carrier.received) == is_passed_on, (script, result)
    finally:
        lab.carrier.script = lab.backup.script = answers()


def test_between_switches(lab, measured):
    """A new cluster probes its pair of switches, and finds that one has died."""
    if reason := missing(needs_second=True):
        pytest.skip(reason)

    def path():
        probes = lab.cluster.run("probes")["probes"]
        return next(one for one in probes if one["id"] == "probe-switches")["paths"][0]

    wait_for("the pair is up", lambda: path()["state"] == "up", 90)
    calls = lab.cluster.run("probes", "results", "probe-switches")
    assert not [call for call in calls if call["verdict"] == "failed"], calls
    assert "fipple~echo" not in lab.cluster.text("records")
    with lab.cluster.switches[1].dead():
        wait_for("the pair is down", lambda: path()["state"] == "down", 160)
    measured(f"{[call['delay_ms'] for call in calls]} ms; then: {path()['last']['reason']}")
