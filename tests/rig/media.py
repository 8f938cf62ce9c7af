"""What the parties of calls play, and whom they hear.

Every party plays a tone of its own, so a test can ask who hears whom, and when.
"""

import select
import socket
import threading
import time
from bisect import bisect

from rig.codecs import PACKET, SAMPLES, Pcmu
from rig.tones import PIECE_S, RATE, energy_of, share, wav_of, waves

PACKET_S = PACKET / RATE

# The share of the energy that a tone must have.
SHARE = 0.6
AMPLITUDE = 6000

# The frequencies of each sound, in Hz. The switch plays the first four: the beep begins a message
# in a mailbox, and the warning says that credit runs out. Pieces can tell frequencies apart that
# differ by 10 Hz.
SOUNDS = {
    "ringing": (440, 480),
    "busy": (480, 620),
    "beep": (640,),
    "warning": (1400,),
    "101": (700,),
    "102": (850,),
    "103": (1000,),
    "104": (1150,),
    "106": (2500,),
    "107": (2650,),
    "109": (2800,),
    "customer": (1300,),
    "mobile": (1450,),
    "second mobile": (1600,),
    "second 102": (1750,),
    "announcement": (1900,),
    "ambulance": (2050,),
    "second ambulance": (2200,),
    "stranger": (2350,),
    "music": (2950,),
}

# In the order of their RFC 4733 codes.
KEYS = "0123456789*#ABCD"

SILENCE, OTHER = "silence", "speech or music"


def tone(name):
    """A second of a party's sound in G.711. Whole numbers of Hz fit a second, so it can repeat."""
    known = sorted((sample, byte) for byte, sample in enumerate(SAMPLES))
    sine = waves(SOUNDS[name][0])[0]
    places = (bisect(known, (AMPLITUDE * value, 0)) for value in sine)
    return bytes(known[min(place, len(known) - 1)][1] for place in places)


def name_of(samples, likely=None):
    """What somebody hears. The sound before is the most likely one."""
    if not (energy := energy_of(samples)):
        return SILENCE
    for name in [likely] if likely in SOUNDS else []:
        if share(samples, energy, SOUNDS[name]) > SHARE:
            return name
    found = max(SOUNDS, key=lambda name: share(samples, energy, SOUNDS[name]))
    return found if share(samples, energy, SOUNDS[found]) > SHARE else OTHER


class Sound:
    """What one party of one call plays and hears."""

    def __init__(self, host, plays):
        self.plays = plays
        self.began, self.ended = time.monotonic(), None
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((host, 0))
        self.socket.setblocking(False)
        self.port = self.socket.getsockname()[1]
        self.there, self.is_muted = None, False
        self.sent = 0
        self.codec, self.payload, self.dtmf_payload = Pcmu(), 0, 101
        # Every how many packets one is lost on the way to the switch, if any.
        self.loses_every = None
        self.pieces, self.names = {}, {}
        # The RFC 4733 digits that have come, and their seconds, by their timestamps.
        self.digits, self.durations = {}, {}
        # What makes each frame from its number, instead of the tone.
        self.says = None
        # Each frame that has come, with its time, after a test has made this a list.
        self.frames = None
        # Decides by a whole RTP packet whether its audio is played.
        self.accepts = bool
        STUDIO.add(self)

    def send(self):
        """Sends the next packet."""
        if not self.there or self.is_muted:
            return
        place = self.sent * PACKET % RATE
        tone = STUDIO.tone(self.plays)[place : place + PACKET]
        frame = self.codec.encode(self.says(self.sent) if self.says else tone)
        self.post(self.payload, self.sent * self.ticks, frame)

    @property
    def ticks(self):
        """How far a packet advances the RTP clock."""
        return PACKET * self.codec.clock // RATE

    def post(self, kind, moment, data):
        """Sends data over RTP."""
        head = bytes([0x80, kind]) + (self.sent & 0xFFFF).to_bytes(2, "big")
        head += (moment & 0xFFFFFFFF).to_bytes(4, "big") + b"fipl"
        self.sent += 1
        if (there := self.there) and (not self.loses_every or self.sent % self.loses_every):
            self.socket.sendto(head + data, there)

    def press(self, digits):
        """Presses keys, as RFC 4733 describes."""
        for digit in digits:
            began = self.sent * self.ticks
            for step in range(1, 9):
                is_end = step > 5
                event = [KEYS.index(digit), 0x80 * is_end | 10]
                length = (min(step, 6) * self.ticks).to_bytes(2, "big")
                self.post(self.dtmf_payload | 0x80 * (step == 1), began, bytes(event) + length)
                time.sleep(PACKET_S)
            time.sleep(0.2)

    def receive(self, now):
        """Keeps what has come."""
        while True:
            try:
                data = self.socket.recv(2048)
            except (BlockingIOError, ConnectionRefusedError):
                return
            if data[1] & 0x7F == self.dtmf_payload:
                self.digits[data[4:8]] = KEYS[data[12] % 16]
                self.durations[data[4:8]] = int.from_bytes(data[14:16], "big") / self.codec.clock
            elif data[1] & 0x7F == self.payload and self.accepts(data):
                frame = self.codec.decode(data[12:])
                if self.frames is not None:
                    self.frames.append((time.monotonic(), frame))
                self.pieces.setdefault(int((now - self.began) / PIECE_S), bytearray()).extend(frame)

    def heard(self, since=0.0):
        """What the party heard in each tenth of a second that is over."""
        last = int(((self.ended or time.monotonic()) - self.began) / PIECE_S) - 1
        before = None
        for place in range(max(0, int((since - self.began) / PIECE_S)), last):
            if place not in self.names:
                samples = [SAMPLES[byte] for byte in self.pieces.pop(place, b"")]
                is_enough = len(samples) > 2 * PACKET
                self.names[place] = name_of(samples, before) if is_enough else SILENCE
            before = self.names[place]
            yield before

    def seconds(self, name, since=0.0):
        """For how long the party heard a sound."""
        return PIECE_S * sum(one == name for one in self.heard(since))

    def story(self):
        """What the party heard, such as `silence 2.0, ringing 1.9, mobile 3.1`."""
        told = []
        for name in self.heard():
            if told and told[-1][0] == name:
                told[-1][1] += 1
            else:
                told.append([name, 1])
        # A single piece between two sounds has some of both.
        return ", ".join(f"{name} {count * PIECE_S:.1f}" for name, count in told if count > 1)

    def end(self):
        """Neither plays nor hears anything more."""
        self.ended = self.ended or time.monotonic()
        STUDIO.remove(self)


class Studio(threading.Thread):
    """Sends and receives the sound of all calls."""

    def __init__(self):
        super().__init__(daemon=True)
        self.all, self.tones = [], {}

    def add(self, sound):
        """Begins to send and receive."""
        self.all = [*self.all, sound]

    def remove(self, sound):
        """Ends it."""
        self.all = [one for one in self.all if one is not sound]

    def tone(self, name):
        """A second of a sound."""
        if name not in self.tones:
            self.tones[name] = tone(name)
        return self.tones[name]

    def file(self, name, seconds):
        """A WAV file with a sound."""
        return wav_of([SAMPLES[byte] for byte in self.tone(name)], seconds)

    def run(self):
        """Works until the program ends."""
        due = time.monotonic()
        while True:
            for sound in self.all:
                sound.send()
            # After a pause of the machine, the lost packets stay lost.
            due = max(due + PACKET_S, time.monotonic() - 10 * PACKET_S)
            while (rest := due - time.monotonic()) > 0:
                # select() fails once a test has over 1,024 sockets.
                sounds, ready = {one.socket.fileno(): one for one in self.all}, select.poll()
                for number in sounds:
                    ready.register(number, select.POLLIN)
                now = time.monotonic()
                for number, _ in ready.poll(rest * 1000):
                    sounds[number].receive(now)


STUDIO = Studio()
STUDIO.start()
