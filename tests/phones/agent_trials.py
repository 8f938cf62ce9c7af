"""What a caller misses when the node of his stream dies, and what a stream adds to the delay."""

import base64
import signal
import statistics
import time
from itertools import pairwise

from phones.agent import SILENT_FRAME, number_of, numbered
from rig.waiting import wait_for

# The limits of the median silence after a death, and of the added delay, in seconds.
SILENCE_MAX_S, DELAY_MAX_S = 0.5, 0.04

# The program says this many frames at once: ten seconds.
FRAMES = 500

# A node that dies takes the frames with it that were on their way, and the rest of their piece.
LOST_MAX = 10


def heard(call):
    """When each numbered frame came, and its number."""
    frames = [(at, number_of(frame)) for at, frame in call.sound.frames]
    return [(at, number) for at, number in frames if number is not None]


def trial(scene, number, strike):
    """Returns the silence, and the frames lost and heard twice. None if it did not strike."""
    call, stream = scene.call("301")
    call.sound.frames = []
    stream.play(b"".join(map(numbered, range(FRAMES))))
    time.sleep(1 + 0.137 * (number % 7))
    if strike(scene) is False:
        return None
    struck = time.monotonic()
    wait_for("the speech goes on", lambda: heard(call)[-1][0] > struck + 1)
    frames = heard(call)
    assert not scene.program.streams and not stream.has_ended, "the program has noticed"
    # The callflow continues, whichever process has died.
    stream.send("clear")
    stream.socket.close()
    scene.talks_to(call, "102")
    numbers = [number for _, number in frames]
    silence = max(after[0] - before[0] for before, after in pairwise(frames))
    return silence, numbers[-1] + 1 - len(set(numbers)), len(numbers) - len(set(numbers))


def trials(scene, count, strike):
    """Returns what was measured."""
    results = []
    for number in range(10 * count):
        if len(results) < count:
            scene.cluster.settle()
            results += filter(None, [trial(scene, number, strike)])
            scene.company.forget()
    silences, lost, twice = zip(*results, strict=True)
    figures = (
        f"{len(results)} calls went on after {1000 * statistics.median(silences):.0f} ms, at most "
        f"{1000 * max(silences):.0f}; frames lost {list(lost)}, heard twice {list(twice)}"
    )
    assert len(results) == count and statistics.median(silences) < SILENCE_MAX_S, figures
    assert max(lost) <= LOST_MAX and max(twice) <= 3, figures
    return figures


def kill(scene):
    scene.cluster.kill(scene.carrier())


def freeze(scene):
    node = scene.cluster.nodes[scene.carrier()].process
    node.send_signal(signal.SIGSTOP)
    time.sleep(2)
    node.send_signal(signal.SIGCONT)


def kill_with_controllers(scene):
    cluster = scene.cluster
    victims = {scene.carrier(), cluster.owner("301"), cluster.attached()}
    # One has to be left.
    return len(victims) < len(cluster.nodes) and cluster.kill(*victims)


def restart(scene):
    scene.cluster.restart(scene.carrier())


def round_trip(call):
    """The median time until a caller hears what he has said, in seconds."""
    said = {}

    def says(count):
        said[count] = time.monotonic()
        return SILENT_FRAME if count % 5 else numbered(count)

    wait_for("the call is answered", call.is_up)
    call.sound.says = says
    time.sleep(5)
    call.sound.frames = []
    time.sleep(5)
    call.hang_up()
    return statistics.median(at - said[number] for at, number in heard(call))


def delay(scene):
    """The way to a program and back adds at most 40 ms to the switch's own echo."""

    def echo(stream, message):
        if message["event"] == "media":
            stream.play(base64.b64decode(message["media"]["payload"]))

    scene.program.reacts, caller = echo, scene.company.phone("101")
    switch, direct, relayed = (
        statistics.median(round_trip(caller.call(number)) for _ in range(3))
        for number in ["304", "300", "301"]
    )
    figures = (
        f"switch {1000 * switch:.0f} ms, program {1000 * direct:.0f}, relay {1000 * relayed:.0f}"
    )
    assert max(direct, relayed) - switch <= DELAY_MAX_S, figures
    return figures


STRIKES = [kill, freeze, kill_with_controllers, restart]
