"""A caller who waits for a node hears something, and nobody else does."""

import contextlib
import time

import pytest

from rig import node
from rig.audit import pieces
from rig.codecs import SAMPLES
from rig.hearing import hears, talk
from rig.media import SOUNDS
from rig.tenant import step
from rig.tones import has_tone
from rig.waiting import eventually, wait_for

NODES = ["a", "b"]
SWITCHES = 2
SETTINGS = '[[flow]]\nname = "greet"\nsteps = [{ do = "answer" }]\n'

COMFORT_HZ = 400
RINGING = 180

# A 20 ms frame of ringback can have half of its energy near that frequency.
PURE_SHARE = 0.9

# Long enough for two beeps.
TWO_BEEPS_S = 6


@contextlib.contextmanager
def killed(cluster):
    cluster.stop()
    try:
        yield
    finally:
        cluster.settle()


@contextlib.contextmanager
def frozen(cluster):
    try:
        with node.frozen(*cluster.nodes.values()):
            yield
    finally:
        cluster.settle()


def beeps(call):
    """When each beep began that a party has heard."""
    starts, last = [], 0
    for at, frame in list(call.sound.frames):
        if has_tone([SAMPLES[byte] for byte in frame], COMFORT_HZ, PURE_SHARE):
            starts += [at] if at - last > 1 else []
            last = at
    return starts


def listening(call):
    call.sound.frames = []
    return call


def menu(office, sound, children):
    greeting = {"greeting": f"tone_stream://%(30000,0,{SOUNDS[sound][0]})"}
    return step("menu", id=office.add("menus", media=greeting)) | {"children": children}


def two_menus(office):
    """1 leads to a menu with music, and 2 from there to the phone 102."""
    second = menu(office, "music", {"2": step("user", id=office.users["102"])})
    return menu(office, "announcement", {"1": second})


def in_menu(office, flow):
    caller = listening(office.call("customer", office.flow(flow)))
    hears(caller, "announcement")
    return caller


@pytest.mark.parametrize("outage", [killed, frozen])
def test_a_caller_in_a_menu_hears_beeps_and_then_continues(tenant, provider, outage):
    office = tenant()
    talkers = [listening(leg) for leg in office.connect("101", "103")]
    caller = in_menu(office, two_menus(office))
    with outage(provider.cluster):
        time.sleep(TWO_BEEPS_S)
        assert not beeps(caller), "the greeting is a step, which needs no node"
        caller.sound.press("1")
        wait_for("it beeps twice", lambda: len(beeps(caller)) >= 2, 15, 0.5)
        talk(*talkers)
    hears(caller, "music", within=20)
    heard = len(beeps(caller))
    caller.sound.press("2")
    talk(caller, office.phones["102"].gets_call())
    time.sleep(TWO_BEEPS_S)
    assert len(beeps(caller)) == heard
    assert not any(beeps(leg) for leg in talkers)


def test_the_beeps_are_not_recorded(tenant, provider):
    office = tenant()
    caller = in_menu(office, step("record_call", two_menus(office), action="start"))
    with frozen(provider.cluster):
        caller.sound.press("1")
        wait_for("it beeps twice", lambda: len(beeps(caller)) >= 2, 15, 0.5)
    hears(caller, "music", within=20)
    caller.hang_up()
    [found] = wait_for("it is stored", lambda: office.rest("GET", "recordings"), 40, 0.5)
    path = f"accounts/{office.id}/recordings/{found['id']}/raw"
    recording = pieces(eventually("it has audio", lambda: provider.ask("GET", path)))

    def has(frequency):
        return any(has_tone(piece, frequency, 0.05) for piece in recording)

    assert has(SOUNDS["announcement"][0]) and has(SOUNDS["music"][0])
    assert not has(COMFORT_HZ)


def test_a_new_call_rings_without_being_answered(tenant, provider):
    office = tenant()
    with frozen(provider.cluster):
        caller = office.call("customer", "101")
        wait_for("it rings", lambda: RINGING in caller.progress, 8)
        assert set(caller.progress) <= {100, RINGING} and not caller.status
    talk(caller, office.phones["101"].gets_call())


def test_a_switch_that_starts_without_nodes_rings_too(tenant, provider):
    office = tenant()
    with killed(provider.cluster):
        with provider.switch.dead():
            pass
        caller = office.call("customer", "101")
        wait_for("it rings", lambda: RINGING in caller.progress, 8)
        assert not caller.status
        hears(listening(caller), "busy", within=20)
        time.sleep(TWO_BEEPS_S)
        assert not beeps(caller), "the fallback needs no node"


def test_a_transferred_caller_hears_beeps(tenant, provider):
    office = tenant()
    caller, desk = office.connect("customer", "101")
    with frozen(provider.cluster):
        listening(caller)
        desk.transfer("102")
        wait_for("it beeps", lambda: beeps(caller), 8, 0.5)
    talk(caller, office.phones["102"].gets_call(), within=20)


@pytest.mark.parametrize("is_recorded", [False, True], ids=["unrecorded", "recorded"])
def test_another_switch_beeps_unless_the_first_one_records(tenant, provider, is_recorded):
    office = tenant(remote=["102"], call_recording={"any": {"any": {"enabled": is_recorded}}})
    caller, desk = office.connect("customer", "102")
    with frozen(provider.cluster):
        listening(caller)
        desk.transfer("103")
        time.sleep(TWO_BEEPS_S)
        assert bool(beeps(caller)) != is_recorded
    talk(caller, office.phones["103"].gets_call(), within=20)


@pytest.mark.parametrize("flow", ["park", "greet"])
def test_a_call_that_waits_for_commands_stays_silent(tenant, provider, flow):
    office = tenant()
    provider.cluster.run("originate", f"user/101@{office.realm}", "--switch", "fs1", "--flow", flow)
    desk = listening(office.phones["101"].gets_call())
    time.sleep(TWO_BEEPS_S)
    assert desk.is_up() and not beeps(desk)


def test_the_tone_can_be_turned_off(tenant, provider):
    office = tenant()
    caller = in_menu(office, two_menus(office))
    provider.switch.ask("global_setvar fipple_comfort_tone=false")
    with frozen(provider.cluster):
        try:
            caller.sound.press("1")
            time.sleep(TWO_BEEPS_S)
            assert not beeps(caller)
        finally:
            provider.switch.ask("global_setvar fipple_comfort_tone=true")
        wait_for("it beeps", lambda: beeps(caller), 8, 0.5)
