"""A program that callers talk to, and the relay beside it."""

import base64
import contextlib
import json
import subprocess
import threading
import time

from websockets.exceptions import ConnectionClosed
from websockets.sync.server import serve

from rig.installed import environment
from rig.media import PACKET, SAMPLES, STUDIO, name_of
from rig.ports import free_port
from rig.waiting import wait_for

SILENT_FRAME = b"\xff" * PACKET


def numbered(number):
    """A frame that says which one it is. Mu-law passes the switch bit for bit."""
    return b"\x33\x52" + number.to_bytes(4, "big") + SILENT_FRAME[6:]


def number_of(frame):
    """The number of such a frame; None for any other."""
    return int.from_bytes(frame[2:6], "big") if frame[:2] == b"\x33\x52" else None


class Stream:
    """One connection to the program."""

    def __init__(self, socket):
        self.socket, self.headers = socket, socket.request.headers
        assert json.loads(socket.recv())["event"] == "connected"
        self.start = json.loads(socket.recv())["start"]
        self.parameters = self.start["customParameters"]
        self.messages, self.has_ended = [], False

    def send(self, event, **content):
        """Sends an order."""
        order = {"event": event, "streamSid": self.start["streamSid"], event: content}
        self.socket.send(json.dumps(order))

    def play(self, sound):
        """Sends mu-law."""
        self.send("media", payload=base64.b64encode(sound).decode())

    def say(self, name, seconds):
        """Sends a party's tone."""
        self.play(STUDIO.tone(name) * seconds)

    def all(self, event):
        """The content of each message of one kind."""
        return [message[event] for message in self.messages if message["event"] == event]

    def gets(self, event, within=8):
        """Waits for a message of one kind, and returns the content of the last one."""
        wait_for(f"the program gets {event}", lambda: self.all(event), within)
        return self.all(event)[-1]

    def hears(self, track="inbound"):
        """What the last fifth of a second of a track was."""
        frames = [one["payload"] for one in self.all("media") if one["track"] == track][-10:]
        sound = b"".join(map(base64.b64decode, frames))
        return name_of([SAMPLES[byte] for byte in sound]) if len(frames) == 10 else None


class Program:
    """A WebSocket server. `reacts` gets each stream and each of its messages."""

    def __init__(self):
        self.port, self.streams, self.reacts = free_port(), [], None
        self.address = f"127.0.0.1:{self.port}"
        self.url = f"ws://{self.address}/calls"
        self.start()

    def start(self):
        """Listens."""
        self.server = serve(self.talk, "127.0.0.1", self.port, compression=None)
        self.open = []
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def crash(self):
        """Drops all connections without a word."""
        self.server.socket.shutdown(2)
        self.server.socket.close()
        self.drop()

    def drop(self):
        """The same, but goes on listening: uvicorn does that when a handler returns."""
        for stream in self.open:
            with contextlib.suppress(OSError):
                stream.socket.socket.shutdown(2)

    def talk(self, socket):
        """Serves one connection."""
        stream = Stream(socket)
        self.open.append(stream)
        self.streams.append(stream)
        with contextlib.suppress(ConnectionClosed):
            for text in socket:
                stream.messages.append(json.loads(text))
                if self.reacts:
                    self.reacts(stream, stream.messages[-1])
        stream.has_ended = True

    def gets_stream(self, within=8):
        """Waits for the next stream that no test has asked for, and returns it."""
        wait_for("the program gets a stream", lambda: self.streams, within)
        return self.streams.pop(0)


class Relay:
    """`fipple agent` in front of a program."""

    def __init__(self, fipple, folder, to, *settings):
        self.address = f"127.0.0.1:{free_port()}"
        self.url = f"ws://{self.address}/"
        log = folder / f"relay-{time.monotonic_ns()}.log"
        command = [fipple, "agent", "--listen", self.address, "--to", to, *settings]
        self.process = subprocess.Popen(command, stderr=log.open("wb"), env=environment())
        wait_for("the relay listens", lambda: "listening" in log.read_text())

    def stop(self):
        """Ends it."""
        self.process.kill()
        self.process.wait()
