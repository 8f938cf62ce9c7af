"""Which steps the calls of a switch have run, and when, by the switch's own events."""

import contextlib
import re
import socket
import threading
from collections import defaultdict
from urllib.parse import unquote

HEADER = re.compile(
    rb"^(Event-Name|Unique-ID|Event-Date-Timestamp|Application|Application-UUID"
    rb"|Caller-Destination-Number|variable_fipple_run): (.*)$",
    re.MULTILINE,
)

# The events with which a step's work begins, and those with which it ends. Most steps of callflows
# run without an application.
BEGINS = ["CHANNEL_ANSWER", "PLAYBACK_START", "CHANNEL_HANGUP"]
ENDS = ["CHANNEL_ANSWER", "PLAYBACK_STOP"]


class Steps:
    """Listens to a switch until it is closed."""

    def __init__(self, switch):
        # For each call: the number and the start of each step that ran.
        self.started = defaultdict(list)
        # The same, by what the steps did.
        self.worked = defaultdict(list)
        # When each step ended, by call and number. Step 0 ends when the call is parked.
        self.ended = {}
        self.in_fallback = set()
        host, port = switch.address.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)))
        events = " ".join(["event plain CHANNEL_EXECUTE CHANNEL_EXECUTE_COMPLETE", *BEGINS, *ENDS])
        self.socket.sendall(f"auth {switch.password}\n\n{events}\n\n".encode())
        self.thread = threading.Thread(target=self.listen)
        self.thread.start()

    def listen(self):
        # The switch may answer the end of the connection with a reset.
        with contextlib.suppress(ConnectionResetError):
            self.read(self.socket.makefile("rb"))

    def read(self, stream):
        length = 0
        for line in stream:
            if line.startswith(b"Content-Length: "):
                length = int(line.split()[1])
            elif line == b"\n" and length:
                found = HEADER.findall(stream.read(length))
                self.note({name.decode(): unquote(value) for name, value in found})
                length = 0

    def note(self, event):
        if "Unique-ID" not in event:
            return
        call, at = event["Unique-ID"], int(event["Event-Date-Timestamp"]) / 1e6
        begins = event["Event-Name"] == "CHANNEL_EXECUTE"
        step = re.fullmatch(re.escape(call) + r"-(\d+)", event.get("Application-UUID", ""))
        if step and begins:
            self.started[call].append((at, int(step[1])))
        elif step:
            self.ended[call, int(step[1])] = at
        elif begins and event["Application"] == "park":
            self.ended[call, 0] = at
        if marked := event.get("variable_fipple_run", "").partition(":")[0]:
            if event["Event-Name"] in BEGINS:
                self.worked[call].append((at, int(marked)))
            if event["Event-Name"] in ENDS:
                self.ended[call, int(marked)] = at
        if event.get("Caller-Destination-Number") == "fipple_fallback":
            self.in_fallback.add(call)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        has_listened = self.thread.is_alive()
        self.socket.shutdown(socket.SHUT_RDWR)
        self.thread.join()
        assert has_listened, "the switch closed the connection, so events are missing"

    def check(self, count):
        """Each call has run steps 1 to `count`, once and in order. Returns each call's longest
        silence, sorted."""
        assert not self.in_fallback, f"{len(self.in_fallback)} calls went to the fallback"
        silences = []
        for call in self.calls():
            # An application reports its start and its work. Each run counts once.
            by_application, by_work = self.started[call], list(self.worked[call])
            for _, step in by_application:
                if same := [one for one in by_work if one[1] == step]:
                    by_work.remove(same[0])
            started = sorted(by_application + by_work)
            ran = [step for _, step in started]
            assert ran == list(range(1, count + 1)), f"{call} ran the steps {ran}"
            silences.append(max(at - self.ended[call, step - 1] for at, step in started))
        return sorted(silences)

    def calls(self):
        """All calls that were handed to fipple."""
        return [call for call, step in self.ended if step == 0]
