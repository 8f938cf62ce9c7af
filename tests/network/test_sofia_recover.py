"""A self-managed switch with `track-calls` crashes, and its operator runs `sofia recover`."""

import os
import signal
import time
from types import SimpleNamespace

import pytest

from network.lab import ears, freeswitch, processes
from network.lab.books import Books, eventually_none
from network.lab.firm import Firm, answered, connect
from network.lab.pbx import Stock
from network.lab.softphones import Softphones
from network.lab.strict import reinvited
from rig.waiting import wait_for

# For 20 legs, so that a port which is given out twice shows.
PORTS = '<param name="rtp-start-port" value="20000"/><param name="rtp-end-port" value="20040"/>'
TRACKING = '<param name="track-calls" value="true"/>'


@pytest.fixture(scope="module")
def kind():
    return Stock


def add_settings(file, settings):
    file.write_text(file.read_text().replace("</settings>", f"{settings}</settings>"))


@pytest.fixture(scope="module")
def firm(internet):
    with Firm(internet, pbx := Stock(internet.host("pbx", 10))) as firm:
        pbx.power_off()
        add_settings(pbx.conf / "autoload_configs/switch.conf.xml", PORTS)
        for profile in ("internal", "external"):
            add_settings(pbx.conf / f"sip_profiles/{profile}.xml", TRACKING)
        pbx.power_on()
        yield firm


def crash(pbx):
    pid = processes.find(pbx, "switch")
    os.kill(pid, signal.SIGKILL)
    wait_for("the switch is gone", lambda: pid not in processes.pids(pbx))
    freeswitch.start(pbx.host)
    wait_for("SIP is back", pbx.has_sip, 60)


@pytest.fixture(scope="module")
def recovered(firm):
    pbx = firm.pbx
    a, b, c, d = map(firm.phone, ["101", "102", "103", "104"])
    calls = [connect(a.call(b.user), b) for _ in range(3)]
    softphones = Softphones(firm, ["baresip udp"])
    books = Books(firm)
    # So that a CDR which begins with the recovery begins well after its answer.
    time.sleep(4)
    began = time.monotonic()
    crash(pbx)
    # An operator is slower than the node, which looks for the CDRs of lost legs every 5 s.
    time.sleep(12)
    print(pbx.api("sofia recover"))
    wait_for("all are back", lambda: all(reinvited(one, began) for both in calls for one in both))
    for both in calls:
        ears.talk(*both)
    return SimpleNamespace(calls=calls, softphones=softphones, books=books, c=c, d=d)


def test_baresip_hears_again(recovered):
    """With the old SSRC, it drops all packets if their new sequence numbers seem to be old."""
    assert not ears.deaf(recovered.softphones.ears, 15)


def test_dtmf_still_works(recovered):
    for call in recovered.calls[0]:
        assert "telephone-event/0" not in call.peer.requests["INVITE"].body
    recovered.softphones.send_digits("baresip udp")


def test_new_calls_get_other_ports(recovered):
    c, d = recovered.c, recovered.d
    try:
        calls = recovered.calls + [connect(c.call(d.user), d) for _ in range(5)]
        ports = [call.sound.there for both in calls for call in both]
        assert len(set(ports)) == len(ports)
        for both in calls:
            ears.talk(*both)
    finally:
        c.forget()
        time.sleep(2)


def test_a_recovered_caller_can_be_transferred(recovered):
    caller, callee = recovered.calls[0]
    callee.transfer(recovered.c.user)
    ears.talk(caller, recovered.c.gets_call(20))


def test_cdrs_keep_their_parties_and_times(firm, recovered):
    recovered.softphones.close()
    firm.hang_up()
    eventually_none(recovered.books.of_records, 30)


def test_without_a_node_a_recovered_caller_gets_the_fallback(firm):
    pbx = firm.pbx
    firm.flow(["700"], "play", {"id": "silence_stream://120000"})
    pbx.wait_until_applied()
    call = answered(firm.phone("106").call("700"))
    # The switch writes the row in the background.
    time.sleep(3)
    crash(pbx)
    # The lab reaches the switch only through the node.
    pbx.api("sched_api +3 none sofia recover")
    os.kill(processes.find(pbx, "node"), signal.SIGKILL)
    ear = ears.CallEar(call, "busy")
    wait_for("the caller hears a busy tone", lambda: len(ear.times) > 3, 30)
