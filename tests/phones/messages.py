"""Voicemail: many messages at once, and how soon another node plays a long one."""

import json
import os
import subprocess
import time
from pathlib import Path

from phones.calls import calling
from phones.load import sipp
from rig.ports import free_port
from rig.rest import Failed
from rig.waiting import wait_for

# How many callers speak at the same time, and how many of them call in a second.
CALLERS = 100
RATE = 20

# How long each call lasts, in seconds, and the part of it that the message has at least. Before the
# beep, the callers hear a greeting.
CALL, MESSAGE = 40, 20

# The length of the long message, in seconds, and how soon another node must play it.
LONG = 180
PLAYED_WITHIN = 2

# Bytes of a recorded second.
SECOND = 16_000

# What the callers say: a second of a tone, as G.711 sends it. sipp repeats it.
TONE = (b"\x90" * 8 + b"\x10" * 8) * 500
SPEAKS = '<nop><action><exec rtp_stream="tone.ulaw,-1,0"/></action></nop>'


def messages(cluster, account, folder, phones):
    """Leaves a long message, and then many at once."""
    cluster.settle()
    seconds = leave_long(cluster, account, phones)
    many = leave_many(cluster, account, folder)
    long = f"{LONG} s played by another node after {seconds:.1f} s"
    return f"{many}; {long} (load average {os.getloadavg()[0]:.1f})"


def leave_many(cluster, account, folder):
    """Many callers speak to the mailbox at the same time."""
    login = cluster.phone(account, "301")
    (folder / "tone.ulaw").write_bytes(TONE)
    scenario = folder / "message.xml"
    text = Path(__file__).with_name("call.xml").read_text()
    text = text.replace("<pause/>", f"{SPEAKS}<pause/>").replace("201@", f"{login['username']}@")
    scenario.write_text(text)
    number = cluster.mailbox("many", "401")
    before = len(recorded(cluster))
    command = sipp(cluster, scenario, login, "-s", number, "-p", free_port())
    command += ["-m", str(CALLERS), "-r", str(RATE), "-d", str(CALL * 1000)]
    with (folder / "messages.log").open("wb") as output:
        done = subprocess.run(
            command, stdout=output, stderr=output, cwd=folder, timeout=4 * CALL, check=False
        )
    assert done.returncode == 0, f"some callers were cut off: {folder / 'messages.log'}"
    ended = time.monotonic()
    wait_for("all messages arrive", lambda: len(recorded(cluster)) >= before + CALLERS, 120)
    seconds = time.monotonic() - ended
    sizes = recorded(cluster)[before:]
    assert len(sizes) == CALLERS, f"{len(sizes)} messages of {CALLERS} callers"
    short = [size for size in sizes if size < MESSAGE * SECOND]
    assert not short, f"{len(short)} messages are too short: {short[:5]} bytes"
    return f"{CALLERS} messages at once, all on two nodes {seconds:.0f} s after the calls"


def recorded(cluster):
    """The size of each message that the nodes have."""
    documents = [one["fields"] for one in cluster.run("docs", "list", cluster.database)]
    found = [one for one in documents if one.get("pvt_type") == "message" and one.get("sound")]
    found.sort(key=lambda one: one["timestamp"])
    return [one["sound"]["bytes"] for one in found]


def leave_long(cluster, account, phones):
    """Measures how soon a node plays a message that another one has fetched from the switch."""
    node = next(name for name in cluster.nodes if name != cluster.attached())
    box = f"/v2/accounts/{account}/vmboxes/box/messages"

    def listed():
        found = json.loads(cluster.ask(node, "GET", box))["data"]
        return {one["media_id"] for one in found}

    before = listed()
    with calling(cluster, phones):
        phones["101"].do("dial", "400")
        wait_for("the mailbox answers", phones["101"].is_talking)
        time.sleep(LONG + CALL - MESSAGE)
        phones["101"].hang_up()
        ended = time.monotonic()
        while True:
            seconds = time.monotonic() - ended
            assert seconds < 60, "the message does not arrive"
            try:
                new = listed() - before
                sound = cluster.ask(node, "GET", f"{box}/{new.pop()}/raw") if new else b""
            except Failed:
                # The node knows of the message, but not of its sound.
                sound = b""
            if sound:
                break
            time.sleep(0.02)
    assert len(sound) >= LONG * SECOND, f"the message has only {len(sound)} bytes"
    assert seconds <= PLAYED_WITHIN, f"the message can be played only after {seconds:.1f} s"
    return seconds
