"""Late offers, hold, PRACK and codec choice with third-party SIP stacks."""

import time

import pytest

from phones.stacks import Linphone, Twinkle
from rig.hearing import hears
from rig.peer import RINGS, Answer
from rig.ports import HOST
from rig.tenant import CUSTOMER, MOBILE
from rig.waiting import wait_for

pytestmark = [pytest.mark.group("stacks"), pytest.mark.needs("linphonec", "twinkle-console")]

NODES = ["a"]

each_role = pytest.mark.parametrize("role", ["phone", "trunk"])


@pytest.fixture
def office(tenant):
    return tenant()


@pytest.fixture
def start(provider, office, machines):
    """Starts a stack as the phone 102, or as the preferred trunk."""
    switch, run = provider.switch, provider.cluster.run

    def start(kind, role, **settings):
        if role == "phone":
            login = {"username": "102", "realm": office.realm, "password": office.password}
            stack = kind("102", machines.folder, login, switch.sip, settings)
        else:
            login = {"username": CUSTOMER, "realm": HOST, "password": ""}
            stack = kind("customer", machines.folder, login, switch.external, settings)
            where = ["--server", stack.address, "--address", HOST, "--no-ping", "--order", "0"]
            run("carrier", "add", provider.id, "stack", *where)
            machines.callback(run, "carrier", "remove", provider.id, "stack")
            wait_for("the switch has it", lambda: stack.address in switch.ask("sofia status"))
            office.wait_until_applied()
        machines.callback(stack.stop)
        stack.start()
        return stack

    return start


@pytest.fixture
def strict_trunk(provider, start):
    provider.switch.configure(prack=True)
    yield start(Twinkle, "trunk", ext_100rel="required")
    provider.switch.configure(prack=False)


def call_desk(office, stack):
    stack.dial("101" if stack.name in office.phones else f"{office.did}101")
    return office.phones["101"].gets_call()


def talk(stack, leg):
    stack.hears(leg.sound.plays)
    hears(leg, stack.name, since=time.monotonic())


def hang_up(leg, stack):
    leg.hang_up()
    wait_for("the stack gets the BYE", lambda: stack.traced("BYE sip:"), 5)


@each_role
def test_a_late_offer_rings_before_it_is_answered(office, start, role):
    office.phones["101"].script = [RINGS]
    stack = start(Linphone, role, sdp_200_ack=1)
    desk = call_desk(office, stack)
    wait_for("the caller has ringback", lambda: stack.traced("SIP/2.0 180"), 5)
    time.sleep(1)
    assert not stack.traced("m=audio")
    assert " connected." not in stack.log
    desk.answer(Answer(0, 200))
    talk(stack, desk)
    hang_up(desk, stack)


@each_role
@pytest.mark.parametrize(
    ("kind", "settings", "form"),
    [
        pytest.param(Linphone, {}, "a=sendonly", id="linphone-sendonly"),
        pytest.param(Twinkle, {"hold_variant": "rfc3264"}, "a=sendonly", id="twinkle-sendonly"),
        pytest.param(Twinkle, {"hold_variant": "rfc2543"}, "c=IN IP4 0.0.0.0", id="twinkle-zero"),
    ],
)
def test_a_held_call_is_resumed(office, start, role, kind, settings, form):
    office.add_music()
    stack = start(kind, role, **settings)
    talk(stack, desk := call_desk(office, stack))
    # A trunk's own audio is passed on: Linphone holds with its tone, and Twinkle sends nothing.
    for _ in range(2):
        stack.hold()
        assert stack.traced(form)
        if role == "phone":
            hears(desk, "music", since=time.monotonic())
        elif kind is Linphone:
            hears(desk, stack.name, since=time.monotonic())
        else:
            time.sleep(1)
        stack.resume()
        talk(stack, desk)
    assert role == "phone" or not desk.sound.seconds("music")
    hang_up(desk, stack)


def test_an_opus_phone_calls_a_trunk_in_g711(provider, start):
    stack = start(Linphone, "phone")
    stack.dial(MOBILE)
    talk(stack, mobile := provider.trunk.gets_call())
    first_codecs = stack.traced(r"m=audio \d+ \S+ (\d+)")
    assert stack.traced(f"a=rtpmap:{first_codecs[0]} opus/")
    assert (first_codecs[-1], mobile.sound.codec.name) == ("0", "PCMU")
    hang_up(mobile, stack)


def wait_for_prack(trunk):
    accepted = r"SIP/2.0 200 .*\n(?:.+\n)*CSeq: \d+ PRACK"
    wait_for("the PRACK is accepted", lambda: trunk.traced(accepted), 10)


def test_a_trunk_that_requires_100rel_calls(office, strict_trunk):
    office.phones["101"].script = [RINGS]
    desk = call_desk(office, strict_trunk)
    wait_for_prack(strict_trunk)
    desk.answer(Answer(0, 200))
    talk(strict_trunk, desk)
    hang_up(desk, strict_trunk)


def test_a_trunk_that_requires_100rel_is_called(office, strict_trunk):
    desk = office.call("101", CUSTOMER)
    wait_for_prack(strict_trunk)
    strict_trunk.type("answer")
    talk(strict_trunk, desk)
    hang_up(desk, strict_trunk)
