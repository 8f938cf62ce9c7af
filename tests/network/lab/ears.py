"""Measures for how long a party does not hear the tone that it should."""

import array
import itertools
import statistics
import threading
import time

from rig.media import SAMPLES, SOUNDS
from rig.tones import RATE, has_tone

# Each ear is sampled this often, in seconds, for one packet's worth of audio.
STEP_SECONDS, LENGTH = 0.1, 160

# The share of the energy that the tone must have. It is low enough for a conference of three.
SHARE = 0.3

# An ear hears if it has had the tone for most of this time, in seconds.
STEADY_SECONDS = 1.5

EARS = []


class Ear:
    def __init__(self, frequency):
        self.frequency, self.times = frequency, []
        EARS.append(self)

    def listen(self):
        """`news` has the age in seconds and the samples of what has come, the oldest first."""
        now = time.monotonic()
        self.times += [
            now - age for age, samples in self.news() if has_tone(samples, self.frequency, SHARE)
        ]

    def hears(self):
        now = time.monotonic()
        recent = [at for at in self.times[-30:] if at > now - STEADY_SECONDS]
        return len(recent) > 0.6 * STEADY_SECONDS / STEP_SECONDS and recent[-1] > now - 0.5

    def silence(self, since):
        """The longest time without the tone, in seconds. It is at least `STEP_SECONDS`."""
        times = [since, *sorted(at for at in self.times if at > since), time.monotonic()]
        return max(after - before for before, after in itertools.pairwise(times))

    def close(self):
        if self in EARS:
            EARS.remove(self)


class CallEar(Ear):
    """That of a scripted peer in one call. `sound` is a name of `media.SOUNDS`."""

    def __init__(self, call, sound):
        self.call, call.sound.frames = call, []
        super().__init__(SOUNDS[sound][0])

    def frames(self):
        sound = self.call.sound
        frames, sound.frames = sound.frames, []
        # A long call would fill the memory.
        sound.pieces.clear()
        return frames

    def news(self):
        return [(0, [SAMPLES[byte] for byte in data[:LENGTH]]) for _, data in self.frames()[-1:]]


class PhoneEar(Ear):
    """That of a softphone, which writes what it decodes into files."""

    def __init__(self, phone, other):
        self.phone, self.sizes = phone, phone.recorded()
        super().__init__(other.tone)

    def news(self):
        before, self.sizes = self.sizes, self.phone.recorded()
        for path, size in self.sizes.items():
            with path.open("rb") as file:
                file.seek(start := before.get(path, 0) // 2 * 2)
                samples = array.array("h", file.read(max(0, size - start) // 2 * 2))
            # Linphone writes a quarter of a second at a time.
            for end in range(len(samples), LENGTH - 1, -int(RATE * STEP_SECONDS))[::-1]:
                yield (len(samples) - end) / RATE, samples[end - LENGTH : end]


def both(one, other):
    """The ears of two scripted peers that talk to each other."""
    return [CallEar(one, other.sound.plays), CallEar(other, one.sound.plays)]


def deaf(ears, seconds):
    """Waits until all hear. Of a dictionary with lists of ears, returns the keys that do not."""
    end = time.monotonic() + seconds
    while True:
        names = [name for name, some in ears.items() if not all(ear.hears() for ear in some)]
        if not names or time.monotonic() > end:
            return names
        time.sleep(0.2)


def talk(one, other, seconds=15):
    """Asserts that two scripted peers hear each other."""
    ears = both(one, other)
    silent = deaf({one.peer.name: ears[:1], other.peer.name: ears[1:]}, seconds)
    for ear in ears:
        ear.close()
    assert not silent, f"{silent} hear nothing"


def summary(silences):
    """Describes pairs of seconds and a name."""
    median, (longest, name) = statistics.median(one for one, _ in silences), max(silences)
    return f"median {median:.1f} s, maximum {longest:.1f} s ({name})"


def listen():
    while True:
        due = time.monotonic() + STEP_SECONDS
        for ear in list(EARS):
            ear.listen()
        time.sleep(max(0.01, due - time.monotonic()))


threading.Thread(target=listen, daemon=True).start()
