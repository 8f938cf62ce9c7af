"""A slow, lossy link between two interfaces, for kernels without netem. `links.py` runs it.

uplink.py INTERFACE INTERFACE SHAPE_FILE

Each second it prints the longest wait in its buffers, in milliseconds.
"""

import heapq
import itertools
import json
import random
import select
import socket
import sys
import time
from pathlib import Path
from types import SimpleNamespace

ETH_P_ALL, SOL_PACKET, PACKET_VNET_HDR, VNET_HDR_BYTES = 3, 263, 15, 10


def opened(interface):
    end = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
    # A veth leaves checksums and segmentation to the receiver, which this header tells so.
    end.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    end.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
    end.bind((interface, 0))
    return end


class Direction:
    """A buffer that drops what does not fit, and then a wire."""

    def __init__(self, exit_end):
        self.exit_end = exit_end
        self.free_at = self.last_arrival = self.longest_wait = 0

    def arrival(self, shape, size, now):
        """When a packet arrives, or None if it is lost."""
        wait = max(0, self.free_at - now)
        self.longest_wait = max(self.longest_wait, wait)
        if wait * 1000 > shape.buffer_ms:
            return None
        self.free_at = now + wait + (size * 8 / shape.kbits / 1000 if shape.kbits else 0)
        if random.random() < shape.loss:
            return None
        delay_ms = shape.delay_ms + random.uniform(-shape.jitter_ms, shape.jitter_ms)
        arrival = self.free_at + max(0, delay_ms) / 1000
        self.last_arrival = arrival if shape.reorders else max(arrival, self.last_arrival)
        return self.last_arrival


def relay(near, far, shape_file):
    directions = {near: Direction(far), far: Direction(near)}
    on_the_way, numbers, next_report = [], itertools.count(), 0
    while True:
        if time.monotonic() >= next_report:
            shape = SimpleNamespace(**json.loads(shape_file.read_text()))
            print(round(1000 * max(way.longest_wait for way in directions.values())), flush=True)
            for way in directions.values():
                way.longest_wait = 0
            next_report = time.monotonic() + 1
        due = min(next_report, on_the_way[0][0]) if on_the_way else next_report
        for end in select.select([near, far], [], [], max(0, due - time.monotonic()))[0]:
            packet, (_, _, kind, *_) = end.recvfrom(1 << 17)
            if kind == socket.PACKET_OUTGOING:
                continue
            way = directions[end]
            if at := way.arrival(shape, len(packet) - VNET_HDR_BYTES, time.monotonic()):
                heapq.heappush(on_the_way, (at, next(numbers), way.exit_end, packet))
        while on_the_way and on_the_way[0][0] <= time.monotonic():
            *_, end, packet = heapq.heappop(on_the_way)
            end.send(packet)


relay(opened(sys.argv[1]), opened(sys.argv[2]), Path(sys.argv[3]))
