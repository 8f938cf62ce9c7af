"""An emulated switch for a `Cluster`."""

from rig.ports import HOST, free_address


class EmulatedSwitch:
    """`nodes` are the addresses that it asks about phones. `settings` go into fipple.toml."""

    def __init__(self, machines, *flags, name="fs1", nodes=(), **settings):
        self.machines, self.name, self.nodes = machines, name, nodes
        self.address, self.process = free_address(HOST), None
        self.flags = [*flags, *(f"--node={node}" for node in nodes)]
        self.values = {"name": name, "address": self.address, **settings}
        self.restart()

    def restart(self, *flags):
        """Its phones register when it starts."""
        self.kill()
        self.process = self.machines.emulate_switch(self.address, *self.flags, *flags)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def asked(self):
        return self.nodes

    def settings(self):
        return "[[switch]]\n" + "".join(f'{key} = "{it}"\n' for key, it in self.values.items())
