"""Free ports and addresses on loopback."""

import itertools
import random
import socket

HOST = "127.0.0.1"
UDP = socket.SOCK_DGRAM
# Below the RTP ports and the ephemeral ones, which a connection may take before ours is bound.
PORTS = itertools.cycle(random.sample(range(10_000, 16_000, 2), 3_000))


def free_port():
    """A port that is free for UDP and TCP, like the next one, which baresip takes for TLS."""
    while True:
        port = next(PORTS)
        with socket.socket() as tcp, socket.socket() as tls, socket.socket(type=UDP) as udp:
            try:
                tcp.bind((HOST, port))
                udp.bind((HOST, port))
                tls.bind((HOST, port + 1))
            except OSError:
                continue
            return port


def free_address(host=None):
    """By default the host is random, as if each server had its own machine."""
    host = host or f"127.{random.randint(100, 250)}.{random.randint(0, 250)}.1"
    return f"{host}:{free_port()}"


def address(text):
    """The host and the port."""
    host, port = text.rsplit(":", 1)
    return host, int(port)
