"""pipecat from its package, with real nodes and `fipple agent`, without a FreeSWITCH.

The nodes attach to an emulated switch. It speaks no SIP, so a scripted peer calls the nodes with
the ticket that its script has dialled. test_agents.py has a real switch.
"""

import re
import sys
import time
from pathlib import Path

import pytest

from phones.agent import Relay
from rig.emulator import EmulatedSwitch
from rig.hearing import hears
from rig.peer import Peer
from rig.ports import HOST, free_address, free_port
from rig.running import running_nodes
from rig.waiting import wait_for

REALM, PASSWORD = "library.example", "a-long-secret"


class Library:
    """An account whose number 300 leads to the bot."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.id = cluster.run("account", "create", "Library", "--realm", REALM)["id"]
        self.key = self.ask("PUT", "api_keys", {"name": "Bot"})["api_key"]
        sip = {"username": "101", "password": PASSWORD}
        self.phone = self.ask("PUT", "devices", {"name": "Desk", "sip": sip})["id"]

    def ask(self, method, path, data):
        """Sends a request to the account's REST API."""
        return self.cluster.at("a").ask(method, f"/v2/accounts/{self.id}/{path}", data)

    def lead_to(self, relay):
        """Adds the callflow."""
        self.cluster.run("account", "allow", self.id, relay.address)
        data = {"url": relay.url, "parameters": {"account": f"AC{self.id}"}}
        flow = {"module": "stream", "data": data, "children": {"sales": {"module": "hangup"}}}
        self.ask("PUT", "callflows", {"numbers": ["300"], "flow": flow})

    def ticket(self):
        """Lets the phone call the bot, and returns the ticket."""
        self.cluster.api("hupall")
        self.ask("POST", f"devices/{self.phone}/quickcall/300", {})

        def find():
            return re.search(r"X-fipple-ticket=([^,]+)", self.cluster.api("show channels"))

        wait_for("the script dials a node", find)
        return find()[1]

    def dial(self, node, ticket, attempt=1):
        """Calls a node as the switch would."""
        host, port = self.cluster.streams[node].split(":")
        headers = [f"X-fipple-ticket: {ticket}", f"X-fipple-attempt: {attempt}"]
        return Peer("101", "switch", host, (host, int(port))).call("agent", headers=headers)


@pytest.fixture
def library(machines):
    phone, port = f"101:{PASSWORD}@{REALM}", free_port()
    switch = EmulatedSwitch(machines, "--phone", phone, nodes=[free_address(HOST)])
    cluster = machines.enter_context(running_nodes(machines.folder, [switch], has_streams=True))
    library = Library(cluster)
    command = [sys.executable, "-P", Path(__file__).with_name("bot.py"), str(port)]
    machines.spawn("bot", [*command, f"http://{cluster.rest['a']}", library.key])
    relay = Relay(cluster.fipple, machines.folder, f"ws://{HOST}:{port}/ws")
    machines.callback(relay.stop)
    library.lead_to(relay)
    switch.restart()
    log = machines.folder / "bot.log"
    wait_for("the bot listens", lambda: "Uvicorn running" in log.read_text(), 300)
    cluster.settle()
    return library


@pytest.mark.simulator
@pytest.mark.imports("pipecat")
def test_a_bot_outlives_a_node_listens_hangs_up_and_hands_over(library):
    log = library.cluster.folder / "bot.log"
    cluster, ticket = library.cluster, library.ticket()
    first = library.dial("b", ticket)
    hears(first, "announcement", 1, within=30)
    cluster.kill("b")
    call = library.dial("c", ticket, 2)
    hears(call, "announcement", 1)
    time.sleep(4)
    seconds = first.sound.seconds("announcement") + call.sound.seconds("announcement")
    assert 3.5 < seconds < 4.5, f"a greeting of 4 s has taken {seconds} s"
    assert re.findall("^call .*", log.read_text(), re.MULTILINE) == ["call twilio 101 300"]

    call.sound.press("1")
    hears(call, "101")
    call.sound.press("12")
    hears(call, "stranger")
    call.sound.press("3")
    hears(call, "silence", 2, since=time.monotonic())

    call.sound.press("9")
    wait_for("the call ends", lambda: not cluster.calls())

    call = library.dial("c", library.ticket())
    hears(call, "announcement", within=30)
    call.sound.press("4")
    wait_for("the node hangs up", lambda: call.has_ended)
    assert call.peer.requests["BYE"].header("X-fipple-to") == "sales"
