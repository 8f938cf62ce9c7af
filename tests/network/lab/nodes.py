"""The rig's nodes on machines of the lab, without a switch."""

import shlex

from rig.node import Node


class HostedNode(Node):
    """Continue with `found` or `join`, as for any node of `machines`."""

    def __init__(self, machines, host, *flags, binary=None):
        super().__init__(machines, host.name, flags, binary)
        self.host, self.inside = host, host.inside
        self.listen = f"{host.ip}:7400"

    def command(self, *words):
        return self.host.command(f"exec {shlex.join(super().command(*words))}")
