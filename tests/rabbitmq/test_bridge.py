"""`fipple rabbitmq` with Debian's RabbitMQ server and a consumer in Python.

Calls come in at an emulated switch. Meanwhile the server is killed and started again, and then the
bridge. The consumer must get each event that `fipple events` has printed. Then a program starts and
ends a call through the queue for commands.
"""

import json
import os
import signal
import subprocess
import time

import pytest

from rig.emulator import EmulatedSwitch
from rig.installed import environment
from rig.ports import free_port
from rig.waiting import eventually

pika = pytest.importorskip("pika", reason="pika is not installed")
SERVER = "/usr/lib/rabbitmq/bin/rabbitmq-server"
pytestmark = [pytest.mark.simulator, pytest.mark.needs(SERVER), pytest.mark.imports("pika")]
# Incoming calls in a second.
RATE = 10

FLOW = """[[flow]]
name = "welcome"
steps = [{ do = "answer" }, { do = "hangup" }]
"""


class Broker:
    """A RabbitMQ server on loopback, with its data in the folder of the test."""

    def __init__(self, machines):
        self.machines = machines
        self.port = free_port()
        folder = str(machines.folder)
        self.environment = environment() | {
            "HOME": folder,
            "ERL_EPMD_ADDRESS": "127.0.0.1",
            "ERL_EPMD_PORT": str(free_port()),
            "RABBITMQ_DIST_PORT": str(free_port()),
            "RABBITMQ_ENABLED_PLUGINS_FILE": f"{folder}/plugins",
            "RABBITMQ_LOG_BASE": folder,
            "RABBITMQ_MNESIA_BASE": folder,
            "RABBITMQ_NODENAME": f"fipple{self.port}@localhost",
            "RABBITMQ_NODE_IP_ADDRESS": "127.0.0.1",
            "RABBITMQ_NODE_PORT": str(self.port),
        }
        (machines.folder / "plugins").write_text("[].")
        # The server would start this as a daemon.
        machines.spawn("epmd", ["epmd"], self.environment)

    def start(self):
        """Starts the server, and waits until it takes connections."""
        self.process = self.machines.spawn("broker", [SERVER], self.environment, process_group=0)
        self.machines.callback(self.kill)
        eventually("the server takes connections", self.connect, 180)

    def kill(self):
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def connect(self):
        """A connection; none while the server is away."""
        try:
            return pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", self.port))
        except (pika.exceptions.AMQPError, OSError):
            return None


def received(broker, wanted):
    """The IDs of all events in the queue of the consumer, and how many came more than once."""
    found, repeated = set(), 0
    end = time.monotonic() + 60
    connection = broker.connect()
    channel = connection.channel()
    while not wanted <= found and time.monotonic() < end:
        method, _properties, body = channel.basic_get("consumer", auto_ack=True)
        if method is None:
            time.sleep(0.1)
            continue
        event = json.loads(body)
        if event.get("call_id"):
            expected = f"call.{event['event'].upper()}.{event['call_id']}"
            assert method.routing_key == expected, method.routing_key
        repeated += event.get("id") in found
        found.add(event.get("id"))
    connection.close()
    missing = wanted - found
    assert not missing, f"{len(missing)} of {len(wanted)} events are missing: {min(missing)}"
    return repeated


def ask(broker, message, key, times):
    """Sends a command several times under the same key, and returns the responses."""
    connection = broker.connect()
    channel = connection.channel()
    answers = channel.queue_declare("", exclusive=True).method.queue
    for _ in range(times):
        properties = pika.BasicProperties(reply_to=answers, message_id=key)
        channel.basic_publish("", "fipple.commands", json.dumps(message), properties)

    def answer():
        body = channel.basic_get(answers, auto_ack=True)[2]
        return body and json.loads(body)

    responses = [eventually("the command is carried out", answer) for _ in range(times)]
    connection.close()
    assert all(one["status"] == "success" for one in responses), responses
    return [one["data"] for one in responses]


def subscribe(broker):
    channel = broker.connect().channel()
    channel.exchange_declare("callevt", "topic", durable=True)
    channel.queue_declare("consumer", durable=True)
    channel.queue_bind("consumer", "callevt", "#")


def node_with_calls(machines):
    switch, node = EmulatedSwitch(machines, "--rate", RATE), machines.node("node")
    node.run("init", "--name", node.name)
    (node.dir / "fipple.toml").write_text(FLOW + switch.settings())
    node.start()
    return node


def event_ids(file):
    lines = file.read_text(errors="replace").splitlines()
    events = [json.loads(line) for line in lines if line.endswith("}")]
    return {event["id"] for event in events if event.get("id")}


def test_a_restarted_bridge_delivers_events_that_the_node_has_forgotten(machines):
    broker, node = Broker(machines), node_with_calls(machines)
    bridging = node.command("rabbitmq", f"amqp://guest:guest@127.0.0.1:{broker.port}")
    bridge, backlog = machines.spawn("bridge", bridging), node.dir / "rabbitmq.backlog"
    eventually("the bridge saves its backlog", backlog.exists)
    events = machines.spawn("events", node.command("events"))
    heard = eventually("calls go on", lambda: event_ids(machines.folder / "events.log"))
    eventually("later events are saved too", lambda: heard <= event_ids(backlog))
    for process in events, bridge, node:
        process.kill()
    broker.start()
    subscribe(broker)
    node.start()
    machines.spawn("bridge", bridging)
    received(broker, heard)
    eventually("the backlog is emptied", lambda: not backlog.read_text())


def test_bridges_in_one_data_directory_keep_separate_backlogs(machines):
    broker, node = Broker(machines), node_with_calls(machines)
    bridging = node.command("rabbitmq", f"amqp://guest:guest@127.0.0.1:{broker.port}")
    machines.spawn("first", bridging)
    eventually("the first bridge saves its backlog", (node.dir / "rabbitmq.backlog").exists)
    machines.spawn("unnamed", bridging)
    machines.spawn("named", [*bridging, "--name", "crm"])
    eventually("a warning", lambda: "--name" in (machines.folder / "unnamed.log").read_text())
    eventually("the named bridge saves its own", (node.dir / "crm.backlog").exists)


def test_an_unreadable_backlog_is_reported_and_kept(machines):
    broker, node = Broker(machines), node_with_calls(machines)
    backlog = node.dir / "rabbitmq.backlog"
    backlog.write_bytes(damaged := b'{"id":"1"}\n\xff')
    bridging = node.command("rabbitmq", f"amqp://guest:guest@127.0.0.1:{broker.port}")
    ended = subprocess.run(
        bridging, env=environment(), capture_output=True, text=True, timeout=60, check=False
    )
    assert ended.returncode != 0
    assert str(backlog) in ended.stderr
    assert backlog.read_bytes() == damaged


def test_no_event_is_lost_and_each_command_runs_once(machines, measured):
    def log(name):
        return (machines.folder / f"{name}.log").read_text(errors="replace")

    broker = Broker(machines)
    broker.start()
    subscribe(broker)
    node = node_with_calls(machines)
    bridging = node.command("rabbitmq", f"amqp://guest:guest@127.0.0.1:{broker.port}")
    eventually("the node is up", lambda: "attached" in log("node"))
    bridge = machines.spawn("bridge", bridging)
    eventually("the bridge is connected", lambda: "connected with" in log("bridge"))
    # The events begin in the middle of calls: the bridge must not miss what this hears.
    time.sleep(1)
    events = machines.spawn("events", node.command("events"))
    time.sleep(5)
    broker.kill()
    time.sleep(3)
    broker.start()
    time.sleep(5)
    bridge.kill()
    time.sleep(3)
    bridge = machines.spawn("bridge", bridging)
    time.sleep(5)
    events.kill()
    heard = event_ids(machines.folder / "events.log")
    assert heard
    repeated = received(broker, heard)
    measured(f"{len(heard)} events, server and bridge killed; {repeated} came twice")

    command = {"command": {"endpoint": "user/1001", "flow": "park"}}
    first, second = ask(broker, command, "start-1", 2)
    assert first["uuid"] == second["uuid"], f"the call was started twice: {first}, {second}"
    ask(broker, {"call_id": first["uuid"], "command": {"action": "hangup"}}, "end-1", 1)

    def takes_commands():
        channel = broker.connect().channel()
        channel.queue_declare("fipple.commands", durable=True)
        return channel.queue_declare("fipple.commands", passive=True).method.consumer_count

    channel = broker.connect().channel()
    channel.exchange_delete("callevt")
    channel.exchange_declare("callevt", "topic", durable=False)
    channel.queue_delete("fipple.commands")
    eventually("the bridge takes commands again", takes_commands)
    ask(broker, command, "start-2", 1)
