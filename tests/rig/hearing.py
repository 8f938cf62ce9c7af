"""Asserts what scripted parties hear and notice."""

import time

from rig.codecs import SAMPLES
from rig.media import SOUNDS
from rig.tones import has_tone
from rig.waiting import wait_for


def talk(*calls, within=10, gives_up=lambda: False):
    """Two parties hear each other, from the moment on at which both have answered."""
    wait_for("somebody answers", lambda: all(call.status == 200 for call in calls), within)
    since = time.monotonic()
    for hearing, speaking in [calls, calls[::-1]]:
        hears(hearing, speaking.sound.plays, within=within, since=since, gives_up=gives_up)


def accept(mobile, within=10):
    """Somebody answers a forwarded call and presses 1. Otherwise, it could be a mailbox."""
    wait_for("the mobile answers", mobile.is_up, within)
    time.sleep(0.5)
    mobile.sound.press("1")


def hears(call, sound, seconds=1, within=10, since=0.0, gives_up=lambda: False):
    """A party hears a sound."""
    end = time.monotonic() + within
    while call.sound.seconds(sound, since) < seconds:
        if time.monotonic() < end and not gives_up():
            time.sleep(0.1)
            continue
        heard = call.sound.story()
        raise AssertionError(
            f"{call.sound.plays} does not hear {sound} for {seconds} s, but {heard}"
        )


def frames_with(call, name):
    """How many of the 20 ms `frames` that a party has recorded have a tone, even among others."""
    frames = ([SAMPLES[byte] for byte in frame] for _, frame in list(call.sound.frames))
    return sum(has_tone(frame, SOUNDS[name][0], 0.25) for frame in frames)


def hang_up(one, other):
    """One party hangs up, and the other one notices."""
    one.hang_up()
    wait_for("the call ends", lambda: other.has_ended, 5)
