"""Three nodes, one switch, and what a test does with them."""

import io
import json
import os
import signal
import subprocess
import urllib.error
import urllib.request
import wave

import eight_steps
from phone import free_port
from switch import environment
from waiting import wait_for

NODES = ["a", "b", "c"]

ENVIRONMENT = environment()


class Cluster:
    """Nodes that are started, killed and started again."""

    def __init__(self, fipple, folder, switch, others=()):
        self.fipple, self.folder, self.switch = fipple, folder, switch
        self.switches = [switch, *others]
        self.nodes = {}
        self.killed = 0
        # The release of each node, if a test upgrades them.
        self.programs = {}
        # The address at which each node serves phones and REST.
        self.rest = {name: f"127.0.0.1:{free_port()}" for name in NODES}
        self.quic = {name: free_port() for name in NODES}
        # The address at which each node carries sound, if a test needs that.
        self.streams = {}

    def run(self, *arguments, node=None):
        """Runs a command of fipple, and returns its JSON."""
        text = self.text(*arguments, node=node)
        return json.loads(text) if text.startswith(("{", "[")) else None

    def text(self, *arguments, node=None):
        """Runs a command of fipple at a node that is up, and returns what it prints."""
        node = node or next(iter(self.nodes))
        program = self.programs.get(node, self.fipple)
        command = [program, "--json", "--data-dir", self.folder / node, *arguments]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60, env=ENVIRONMENT)
        assert done.returncode == 0, f"fipple {' '.join(arguments)}: {done.stderr.strip()}"
        return done.stdout

    def ask(self, node, method, path, body=None, kind="application/json"):
        """Sends a request to the account API of a node, and returns the body of the answer."""
        headers = {
            "X-Auth-Token": (self.folder / node / "admin.key").read_text().strip(),
            "Content-Type": kind,
        }
        url = f"http://{self.rest[node]}{path}"
        request = urllib.request.Request(url, body, headers, method=method)
        try:
            with urllib.request.urlopen(request, timeout=10) as answer:
                return answer.read()
        except urllib.error.HTTPError as error:
            error.add_note(error.read().decode(errors="replace"))
            raise

    def api(self, command):
        """Runs an API command on the switch."""
        return self.run("api", "fs1", *command.split())["result"].strip()

    def start(self):
        """Starts the nodes, which serve phones at the addresses that the switch knows."""
        self.rest.update(zip(NODES, self.switch.asked(), strict=False))
        self.run("init", "--name", "a", node="a")
        self.start_node("a")
        wait_for("the node attaches", lambda: self.attached() == "a")
        for name in NODES[1:]:
            token = self.run("token", "create", node="a")["token"]
            self.start_node(name, "--seed", f"127.0.0.1:{self.quic['a']}", "--token", token)
        self.settle()

    def carry_sound(self):
        """Lets the nodes that start from now on carry streams."""
        self.streams = {name: f"127.0.0.1:{free_port()}" for name in NODES}

    def carrier_of(self, channels):
        """The node that has a leg in a switch's list of channels."""
        return next(name for name, address in self.streams.items() if f"@{address}," in channels)

    def start_node(self, name, *arguments):
        """Starts a node."""
        self.programs[name] = self.fipple
        command = [self.fipple, "node", "--data-dir", self.folder / name, "--name", name]
        command += ["--api", self.rest[name]]
        command += ["--listen", f"127.0.0.1:{self.quic[name]}"]
        command += ["--streams", self.streams[name]] if self.streams else []
        command += arguments
        (self.folder / name).mkdir(exist_ok=True)
        settings = "".join(switch.settings() for switch in self.switches) + eight_steps.SETTINGS
        (self.folder / name / "fipple.toml").write_text(settings)
        log = (self.folder / f"{name}.log").open("ab")
        self.nodes[name] = subprocess.Popen(command, stdout=log, stderr=log, env=ENVIRONMENT)

    def settle(self):
        """Starts the nodes that were killed, and waits until all know each other."""
        for name in NODES:
            if name not in self.nodes:
                self.start_node(name)

        def is_complete():
            try:
                members = [self.run("members", node=name) for name in NODES]
            except AssertionError:
                return False
            alive = [[m for m in known if m["state"] == "alive"] for known in members]
            return all(len(known) == len(NODES) for known in alive) and self.attached()

        wait_for("all nodes are up", is_complete, 60)

    def attached(self):
        """The name of the node that is attached to the switch."""
        try:
            switches = self.run("switches")
        except AssertionError:
            return None
        attached = [switch["attached_to"] for switch in switches if switch["name"] == "fs1"]
        return self.name(attached[0]) if attached and attached[0] else None

    def calls(self):
        """All channels."""
        return self.run("calls")["channels"]

    def owner(self, number):
        """The node that owns the call to a number."""
        owners = [c["owner"] for c in self.calls() if c["destination_number"] == number]
        owners = [owner for owner in owners if owner]
        return self.name(owners[0]) if owners else None

    def name(self, node):
        """The name of the node with this ID."""
        return next(one["name"] for one in self.run("members") if one["id"] == node)

    def kill(self, *names):
        """Kills nodes, without a warning."""
        self.killed += len(names)
        for name in names:
            self.nodes[name].send_signal(signal.SIGKILL)
        for name in names:
            self.nodes.pop(name).wait()

    def restart(self, name):
        """Stops a node properly, and starts it again."""
        node = self.nodes.pop(name)
        node.terminate()
        node.wait()
        self.start_node(name)

    def account(self):
        """Creates an account with a mailbox, a conference and places for parked callers.

        400 takes messages, *97 plays them, 500 is the conference, and *35 the fifth place. 700 is a
        queue, to which an agent belongs between his calls to 701 and 702.
        """
        # The switch remembers the phones of earlier runs.
        realm = f"office-{os.getpid()}.example"
        place = ["--realm", realm, "--timezone", "America/Chicago"]
        account = self.run("account", "create", "Office", *place)["id"]
        self.database = f"account.{account}"

        self.mailbox("box", "400")
        listen = {"module": "voicemail", "data": {"id": "box", "action": "check"}}
        self.put("listen", pvt_type="callflow", numbers=["*97"], flow=listen)
        self.put("room", pvt_type="conference", name="Room", max_participants=10)
        meet = {"module": "conference", "data": {"id": "room"}}
        self.put("meet", pvt_type="callflow", numbers=["500"], flow=meet)
        self.put("support", pvt_type="queue", name="Support")
        wait = {"module": "acdc_member", "data": {"id": "support"}}
        self.put("wait", pvt_type="callflow", numbers=["700"], flow=wait)
        help_out = {"module": "acdc_queue", "data": {"id": "support", "action": "login"}}
        self.put("help-out", pvt_type="callflow", numbers=["701"], flow=help_out)
        stop = {"module": "acdc_queue", "data": {"id": "support", "action": "logout"}}
        self.put("stop", pvt_type="callflow", numbers=["702"], flow=stop)
        self.run("account", "features", "Office")
        return account

    def put(self, document, **fields):
        """Stores a document of the account."""
        self.run("docs", "put", self.database, document, json.dumps(fields))

    def mailbox(self, document, number):
        """Creates a mailbox that takes messages at a number, and returns the number."""
        self.put(document, pvt_type="vmbox", name=document, mailbox=number, pin="4711")
        leave = {"module": "voicemail", "data": {"id": document}}
        self.put(f"{document}-leave", pvt_type="callflow", numbers=[number], flow=leave)
        return number

    def set_account(self, fields):
        """Changes fields of the account."""
        account = self.database.removeprefix("account.")
        self.run("docs", "put", self.database, account, "--merge", json.dumps(fields))

    def announce(self, sound):
        """Lets the account announce recordings with the first three seconds of a WAV file."""
        path = f"/v2/accounts/{self.database.removeprefix('account.')}/media"
        node = next(iter(self.nodes))
        if json.loads(self.ask(node, "GET", path))["data"]:
            return
        with wave.open(str(sound)) as tone, io.BytesIO() as file:
            with wave.open(file, "wb") as short:
                short.setparams(tone.getparams())
                short.writeframes(tone.readframes(3 * tone.getframerate()))
            body = file.getvalue()
        media = json.dumps({"data": {"name": "Recorded", "prompt_id": "call-recorded"}}).encode()
        created = json.loads(self.ask(node, "PUT", path, media))["data"]["id"]
        self.ask(node, "POST", f"{path}/{created}/raw", body, "audio/wav")

    def recordings(self):
        """The length of each recorded conversation that the nodes have, in bytes."""
        documents = [one["fields"] for one in self.run("docs", "list", self.database)]
        documents = [one for one in documents if one.get("pvt_type") == "recording"]
        documents.sort(key=lambda one: one["timestamp"])
        return [one["sound"]["bytes"] for one in documents if one.get("sound")]

    def messages(self):
        """How many messages the mailbox has."""
        documents = [one["fields"] for one in self.run("docs", "list", self.database)]
        messages = [one for one in documents if one.get("pvt_type") == "message"]
        return sum(message["folder"] != "deleted" for message in messages)

    def phone(self, account, extension):
        """Adds a phone, and returns what to enter on it."""
        return self.run("phone", "add", account, extension)

    def stop(self):
        """Ends all nodes."""
        self.kill(*list(self.nodes))
