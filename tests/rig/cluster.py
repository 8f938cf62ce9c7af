"""Nodes that control switches, and are killed and started again."""

import json
import time

from rig.installed import can_wait
from rig.node import Machines
from rig.ports import HOST, free_address
from rig.rest import Failed
from rig.waiting import eventually

NODES = ["a", "b", "c"]

# How long a change takes to reach the nodes of an older release, which cannot confirm it.
SPREADS_S = 1

# Switches call each other at any time. If one dies meanwhile, the other hangs up within 30 s.
PROBE_NUMBER = "fipple~echo"


class Cluster(Machines):
    """`nodes` has those that run, by name. `fipple` is the binary for the next ones that start."""

    # The beginning of each fipple.toml.
    SETTINGS = ""

    def __init__(self, fipple, folder, switches, names=NODES, has_streams=False, settings=""):
        super().__init__(folder)
        self.settings = settings + self.SETTINGS
        self.fipple, self.switch, self.switches = fipple, switches[0], list(switches)
        self.all = {name: self.node(name, binary=fipple) for name in names}
        self.nodes, self.killed = {}, 0
        # The nodes serve phones and REST at the addresses that the switch knows.
        asked = iter(self.switch.asked())
        self.rest = {name: next(asked, None) or free_address(HOST) for name in names}
        # The address at which each node carries audio.
        self.streams = {name: free_address(HOST) for name in names if has_streams}
        for name, node in self.all.items():
            node.api, node.listen = self.rest[name], free_address(HOST)
            node.flags = ["--streams", self.streams[name]] if has_streams else []

    def at(self, name=None):
        """This node, or else the one that has run longest."""
        return self.all[name or next(iter(list(self.nodes)))]

    def run(self, *words, node=None):
        return self.at(node).run(*words)

    def text(self, *words, node=None):
        return self.at(node).text(*words)

    def ask(self, node, *request):
        """Returns the body of a request that must succeed."""
        return self.at(node).fetch(*request)

    def api(self, command):
        """Runs an API command on the first switch."""
        return self.run("api", "fs1", *command.split())["result"].strip()

    def records(self, *flags, node=None):
        return list(map(json.loads, self.text("records", *flags, node=node).splitlines()))

    def found(self):
        first, *others = self.all.values()
        first.run("init", "--name", first.name)
        self.start_node(first.name)
        eventually("the node attaches", lambda: self.attached() == first.name)
        for node in others:
            self.start_node(node.name, *first.invitation())
        self.settle()

    def start_node(self, name, *flags):
        """Returns at once."""
        node = self.all[name]
        node.binary = self.fipple
        node.dir.mkdir(exist_ok=True)
        switches = "".join(switch.settings() for switch in self.switches)
        (node.dir / "fipple.toml").write_text(self.settings + switches)
        self.nodes[name] = node.launch(*flags)

    def settle(self):
        """Starts the nodes that were killed, and waits until all know each other."""
        for name in self.all:
            if name not in self.nodes:
                self.start_node(name)
        nodes = self.all.values()
        eventually("all are up", lambda: all(it.sees(*nodes) for it in nodes) and self.attached())

    def wait_until_applied(self, account):
        """Returns when all changes so far are in force on the account's nodes and switches."""
        if not all(can_wait(node.binary) for node in self.all.values()):
            time.sleep(SPREADS_S)
            return
        request = "POST", f"/v2/accounts/{account}/wait", {"timeout": 60}
        # A test may kill the node that is asked.
        report = eventually("a node answers", lambda: self.at().ask(*request), 10)
        assert report["confirmed"], f"the changes are not in force: {report}"

    def attached(self):
        """The name of the node that is attached to the first switch."""
        try:
            switches = self.at().ask("GET", "/v2/cluster/switches")
        except (OSError, Failed):
            return None
        attached = [switch["attached_to"] for switch in switches if switch["name"] == "fs1"]
        return self.name(attached[0]) if attached and attached[0] else None

    def calls(self):
        """All channels, except for the probes' calls between switches."""
        channels = self.at().ask("GET", "/v2/channels")
        return [it for it in channels if it["destination_number"] != PROBE_NUMBER]

    def owner(self, number):
        """The node that owns the call to a number."""
        owners = [c["owner"] for c in self.calls() if c["destination_number"] == number]
        return next((self.name(owner) for owner in owners if owner), None)

    def carrier_of(self, channels):
        """The node that has a leg in a switch's list of channels."""
        return next(name for name, address in self.streams.items() if f"@{address}," in channels)

    def name(self, node):
        """The name of the node with this ID."""
        return next(one["name"] for one in self.at().members() if one["id"] == node)

    def kill(self, *names):
        """Kills nodes at the same moment."""
        self.killed += len(names)
        for name in names:
            self.nodes[name].process.kill()
        for name in names:
            self.nodes.pop(name).kill()

    def restart(self, name):
        """Stops a node properly, and starts it again."""
        self.nodes.pop(name).stop()
        self.start_node(name)

    def stop(self):
        """Kills all nodes."""
        self.kill(*self.nodes)
