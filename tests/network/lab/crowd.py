"""Many calls from a trunk to one phone, with long packets, so that the rig needs little CPU."""

import contextlib
import threading
import time
from unittest.mock import patch

from rig.dialog import Dialog
from rig.media import STUDIO
from rig.peer import Answer
from rig.tones import RATE

from . import ears
from .firm import answered

PACKET_MS = 100
PACKET = RATE * PACKET_MS // 1000

# So many calls are set up at a time.
BATCH = 10


class ExactEar(ears.CallEar):
    """A bridge passes G.711 unchanged, and comparing bytes is cheaper than analyzing them."""

    def __init__(self, call, other):
        self.tone = STUDIO.tone(other.sound.plays)[: 2 * PACKET]
        super().__init__(call, other.sound.plays)

    def listen(self):
        self.times += [at for at, data in self.frames() if data and data[:40] in self.tone]


def place(firm, phone, count):
    """Returns both sides of each call."""
    calls, phone.script = [], [Answer(0.05, 200)]
    for first in range(0, count, BATCH):
        numbers = [f"+4917011{number:05}" for number in range(first, min(first + BATCH, count))]
        callers = {one: time.sleep(0.05) or firm.customer_calls(phone, one) for one in numbers}
        for number, caller in callers.items():
            answered(caller, 40)
            calls.append((caller, next(one for one in phone.received if number[1:] in one.remote)))
        phone.received = []
    return calls


def play(sounds, stop):
    """Takes the place of the studio, which wakes for each packet."""
    due = time.monotonic()
    while not stop.wait(max(0, due - time.monotonic())):
        due = max(due + PACKET_MS / 1000, time.monotonic() - 0.2)
        for sound in [one for one in sounds if one.there and not one.ended]:
            sound.post(0, sound.sent * PACKET, STUDIO.tone(sound.plays)[:PACKET])
            sound.receive(time.monotonic())


@contextlib.contextmanager
def crowd(firm, count):
    """Yields the ears of each call, by its number."""
    phone, sounds, stop, plain = firm.phone("101"), [], threading.Event(), Dialog.sdp
    threading.Thread(target=play, args=[sounds, stop], daemon=True).start()
    with (
        patch.object(STUDIO, "add", sounds.append),
        patch.object(Dialog, "sdp", lambda call: f"{plain(call)}a=ptime:{PACKET_MS}\r\n"),
    ):
        try:
            calls = place(firm, phone, count)
            yield {at: [ExactEar(a, b), ExactEar(b, a)] for at, (a, b) in enumerate(calls)}
        finally:
            ears.EARS.clear()
            firm.hang_up()
            stop.set()
