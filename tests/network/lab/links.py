"""Thin, distant and lossy uplinks. `Internet.uplink` gives a host or a router one."""

import json
import sys
from dataclasses import asdict, dataclass
from pathlib import Path

from rig.waiting import wait_for


@dataclass(frozen=True)
class Shape:
    """What a link does in each direction."""

    delay_ms: float = 0
    # The delay varies by up to this much, either way.
    jitter_ms: float = 0
    # Whether jitter lets packets overtake each other.
    reorders: bool = False
    # The share of packets that are lost.
    loss: float = 0
    # The rate in kbit/s, or None for no limit.
    kbits: float | None = None
    # How long a packet may wait for its turn at that rate. Cheap modems buffer this much.
    buffer_ms: float = 2000


CLEAR = Shape()
THIN = Shape(delay_ms=10, kbits=300)
LOSSY = Shape(delay_ms=80, jitter_ms=20, loss=0.03)
REORDERING = Shape(delay_ms=80, jitter_ms=20, reorders=True)


class Uplink:
    """Takes the place of the cable in a gateway's port. It starts out clear."""

    def __init__(self, gateway, port):
        name = f"uplink-{port}"
        self.file = gateway.folder / f"{name}.json"
        self.log = gateway.folder / f"{name}.log"
        self.file.write_text(json.dumps(asdict(CLEAR)))
        gateway.sh(f"""ip link add far{port} type veth peer name near{port}
                       ip link set far{port} up; ip link set near{port} up""")
        script = Path(__file__).with_name("uplink.py")
        gateway.start(name, f"{sys.executable} {script} {port} far{port} {self.file}")
        wait_for("the uplink runs", self.waits_ms)
        gateway.sh(f"ip link set {port} nomaster arp off; ip link set near{port} master lan")

    def shape(self, shape):
        """Returns once the shape is in force."""
        draft = self.file.with_suffix(".draft")
        draft.write_text(json.dumps(asdict(shape)))
        draft.replace(self.file)
        seconds = len(self.waits_ms())
        wait_for("the uplink has its shape", lambda: len(self.waits_ms()) > seconds + 1)

    def waits_ms(self):
        """For each second so far, the longest time that a packet has waited in the buffer."""
        return [int(line) for line in self.log.read_text().split()]
