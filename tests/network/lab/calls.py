"""Makes calls, and judges them by what each side hears."""

import contextlib
import re
import time

from rig.waiting import wait_for

# A call whose ACK gets lost ends after 32 seconds.
CALL_SECONDS = 40

# Each side must hear the other for at least half of each such period.
PERIOD_SECONDS = 5


@contextlib.contextmanager
def connected(caller, number, callee):
    """A call that is up during the block. Then the callee hangs up, which must reach the caller."""
    mark = len(caller.log)
    try:
        caller.do("dial", number)
        wait_for(f"{number} answers", lambda: caller.is_talking() or caller.is_idle())
        reason = re.findall("session closed: (.*)", caller.log[mark:])
        assert caller.is_talking(), f"{caller.name} cannot call {number}: {reason}"
        wait_for(f"{callee.name} gets the call", callee.is_talking, 5)
        yield
        callee.do("hangup")
        wait_for(f"the BYE of {callee.name} reaches {caller.name}", caller.is_idle, 10)
    finally:
        for phone in (caller, callee):
            phone.do("hangup")


def talk(*pairs, seconds=CALL_SECONDS):
    """Asserts that the phones of each pair hear each other throughout."""
    ears = [ear for a, b in pairs for ear in ((a, b), (b, a))]
    for elapsed in range(0, seconds, PERIOD_SECONDS):
        marks = [listener.recorded() for listener, _ in ears]
        time.sleep(PERIOD_SECONDS)
        for (listener, speaker), mark in zip(ears, marks, strict=True):
            assert listener.is_talking(), f"{listener.name} is cut off after {elapsed} s"
            heard = listener.heard(speaker.tone, mark)
            assert heard >= PERIOD_SECONDS / 2, (
                f"after {elapsed} s, {listener.name} hears {speaker.name} for {heard:.1f} s"
            )


def call(caller, callee, number=None, seconds=CALL_SECONDS):
    """Asserts that a whole call works. By default, the caller dials the callee's extension."""
    with connected(caller, number or callee.extension, callee):
        talk((caller, callee), seconds=seconds)


@contextlib.contextmanager
def dialing(phone, number):
    """Yields a function that waits until the phone has heard a tone in this call."""
    mark = phone.recorded()
    phone.do("dial", number)
    try:
        yield lambda source, seconds=2: wait_for(
            f"{phone.name} hears {source.name}",
            lambda: time.sleep(2) or phone.heard(source.tone, mark) >= seconds,
            45,
        )
    finally:
        phone.do("hangup")


def leave_message(caller, number):
    with dialing(caller, number):
        wait_for("the mailbox answers", caller.is_talking)
        time.sleep(20)


def play_message(owner, caller, code="*97"):
    with dialing(owner, code) as hear:
        wait_for("the mailbox answers", owner.is_talking)
        time.sleep(6)
        owner.do("sndcode", "1")
        hear(caller)
