"""A slow, lossy link between two interfaces, for kernels without netem.

uplink.py INTERFACE INTERFACE DELAY_MS LOSS
"""

import random
import select
import socket
import sys
import time
from collections import deque

ETH_P_ALL, SOL_PACKET, PACKET_VNET_HDR = 3, 263, 15


def opened(interface):
    end = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
    # A veth leaves checksums and segmentation to the receiver, which this header tells so.
    end.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    end.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
    end.bind((interface, 0))
    return end


def relay(ends, delay, loss):
    on_the_way = deque()
    while True:
        wait = max(0, on_the_way[0][0] - time.monotonic()) if on_the_way else None
        for end in select.select(ends, [], [], wait)[0]:
            packet, (_, _, kind, *_) = end.recvfrom(1 << 17)
            if kind != socket.PACKET_OUTGOING and random.random() >= loss:
                on_the_way.append((time.monotonic() + delay, ends[end is ends[0]], packet))
        while on_the_way and on_the_way[0][0] <= time.monotonic():
            _, end, packet = on_the_way.popleft()
            end.send(packet)


relay([opened(name) for name in sys.argv[1:3]], int(sys.argv[3]) / 1000, float(sys.argv[4]))
