"""Firewall rules that keep SIP or RTP from a machine."""

import contextlib

# Each has the chain, the packets, and the port as fipple names it.
BLOCKS = {
    "sip-in": ("input", "udp dport 5060", "5060/udp"),
    "sip-out": ("output", "udp sport 5060", "5060/udp"),
    "tcp-in": ("input", "tcp dport 5060", "5060/tcp"),
    "trunks-in": ("input", "udp dport 5080", "5080/udp"),
    "trunks-out": ("output", "udp sport 5080", "5080/udp"),
    "rtp-in": ("input", "udp dport 16384-32768", "16384-32768/udp"),
    "rtp-out": ("output", "udp sport 16384-32768", "16384-32768/udp"),
    "rtp-partly": ("input", "udp dport 20001-32768", "16384-32768/udp"),
}


@contextlib.contextmanager
def blocking(pbx, name):
    """Yields the port's name."""
    hook, packets, port = BLOCKS[name]
    rule = f"type filter hook {hook} priority 0; {hook[0]}if eth0 {packets} drop;"
    pbx.host.sh(f"nft 'table inet wall {{ chain packets {{ {rule} }}; }}'")
    try:
        yield port
    finally:
        pbx.host.sh("nft delete table inet wall")
