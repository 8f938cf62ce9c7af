"""While a mobile rings, its caller hears ringback, however the carrier signals that."""

import time

import pytest

from rig.hearing import hears
from rig.peer import Answer
from rig.tenant import MOBILE, step
from rig.waiting import wait_for

EARLY_MEDIA = Answer(0.1, 183, sound="announcement")


def has_ringback(caller):
    """A phone makes the tone itself after a 180, unless it has got media."""
    if {183, 200} & {*caller.progress, caller.status}:
        return caller.sound.seconds("ringing") >= 0.5
    return 180 in caller.progress


def expect_ringback(caller, trunk):
    mobile = trunk.gets_call()
    wait_for("the caller has ringback", lambda: has_ringback(caller), 8)
    assert not mobile.has_ended and not caller.sound.seconds("announcement")


@pytest.fixture
def office(tenant, provider):
    provider.trunk.script = provider.backup.script = [EARLY_MEDIA]
    # The rig recognizes the North American tone.
    office = tenant(country="US")
    office.phones["101"].script = []
    return office


@pytest.mark.parametrize("who", ["customer", "102"])
@pytest.mark.parametrize(
    "script",
    [
        [EARLY_MEDIA],
        [EARLY_MEDIA, Answer(0.5, 180)],
        [Answer(0.1, 180, sound="announcement")],
        [Answer(0.1, 183)],
        [Answer(0.1, 200, sound="announcement")],
    ],
    ids=["183", "183 and 180", "180 with SDP", "183 without SDP", "voicemail"],
)
def test_a_forwarded_call(office, provider, who, script):
    provider.trunk.script = script
    expect_ringback(office.call(who, "109"), provider.trunk)


def unconfirmed(office):
    office.change(f"users/{office.users['109']}", call_forward={"require_keypress": False})
    return "109"


def greeted(office, **how):
    rings = step("user", id=office.users[unconfirmed(office)])
    return office.flow(step("play", rings, id="silence_stream://500", **how))


PATHS = {
    "without confirmation": unconfirmed,
    "ring group": lambda office: office.group(),
    "offnet": lambda office: office.flow(step("offnet", to_did=MOBILE, ignore_early_media=True)),
    "after a greeting": greeted,
    "after early media": lambda office: greeted(office, answer=False),
}


@pytest.mark.parametrize("path", PATHS)
def test_other_paths_to_a_mobile(office, provider, path):
    expect_ringback(office.call("customer", PATHS[path](office)), provider.trunk)


@pytest.mark.parametrize("path", ["without confirmation", "ring group"])
def test_the_next_trunk(office, provider, path):
    provider.trunk.script = [Answer(0.1, 503)]
    expect_ringback(office.call("customer", PATHS[path](office)), provider.backup)


def test_a_phone_that_redirects(office, provider):
    office.phones["101"].script = [Answer(0.1, 302, (f"Contact: <sip:{MOBILE}@{office.realm}>",))]
    caller = office.call("customer", "101")
    provider.trunk.gets_call()
    wait_for("it rings", lambda: has_ringback(caller) or caller.sound.seconds("announcement"), 8)


def test_a_transferred_caller(office):
    caller, desk = office.connect("customer", "102")
    desk.transfer("109")
    hears(caller, "ringing", 0.5, since=time.monotonic())
