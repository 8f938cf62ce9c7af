"""Real nodes on loopback, each with its own clock and disk."""

import errno
import json
import os
import random
import socket
import subprocess
import tarfile
import time
from contextlib import ExitStack, closing
from http.client import HTTPConnection
from pathlib import Path

import pytest

ARCHIVE = Path(__file__).parents[1] / "fixtures/data/format-2-d0ed228.tar.gz"
# A node refuses variables with this prefix that are not settings.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("FIPPLE_")}


class Failed(Exception):
    """A command or request has failed."""


def wait_for(what, condition, seconds=90):
    """Returns the condition's first true result. A failed command or request counts as false."""
    deadline, last = time.monotonic() + seconds, None
    while time.monotonic() < deadline:
        try:
            if last := condition():
                return last
        except (OSError, Failed) as error:
            last = error
        time.sleep(0.5)
    raise AssertionError(f"{what}: not within {seconds} s ({last})")


def free_address(kind=socket.SOCK_STREAM):
    """The host is random, so that no parallel test takes the port while its node is down."""
    with socket.socket(type=kind) as probe:
        probe.bind((f"127.{random.randint(100, 250)}.{random.randint(0, 250)}.1", 0))
        return "{}:{}".format(*probe.getsockname())


class Node:
    """`binary` and `flags` apply from the next start."""

    def __init__(self, cluster, name, flags, binary):
        self.cluster, self.name, self.flags = cluster, name, list(flags)
        self.binary = binary or os.environ["FIPPLE"]
        self.dir, self.log = cluster.folder / name, cluster.folder / f"{name}.log"
        self.listen, self.api = free_address(socket.SOCK_DGRAM), free_address()
        self.env, self.process = dict(ENVIRONMENT), None

    def command(self, *words):
        return [str(word) for word in (self.binary, "--data-dir", self.dir, *words)]

    def cli(self, *words, stdin="", timeout=300):
        """Runs a command that may fail, and returns the completed process."""
        options = {"input": stdin, "timeout": timeout, "env": self.env}
        return subprocess.run(self.command(*words), capture_output=True, text=True, **options)

    def run(self, *words):
        """Runs a command that must succeed, and returns its JSON, or else its text."""
        done = self.cli("--json", *words)
        if done.returncode:
            raise Failed(f"{self.name}: {words}: {done.stdout}{done.stderr}")
        try:
            return json.loads(done.stdout)
        except ValueError:
            return done.stdout

    def raw(self, method, path, body=None, headers=None):
        """Returns a request's status and body."""
        key = (self.dir / "admin.key").read_text().strip()
        usual = {"X-Auth-Token": key, "Content-Type": "application/json"}
        with closing(HTTPConnection(self.api, timeout=120)) as connection:
            connection.request(method, path, body, usual | (headers or {}))
            response = connection.getresponse()
            return response.status, response.read()

    def ask(self, method, path, data=None):
        """Returns the data of a request that must succeed."""
        status, body = self.raw(method, path, None if data is None else json.dumps({"data": data}))
        if status >= 300:
            raise Failed(f"{self.name}: {method} {path}: {status} {body[:400]}")
        answer = json.loads(body)
        return answer.get("data", answer) if isinstance(answer, dict) else answer

    def start(self, *flags):
        place = ["--name", self.name, "--listen", self.listen, "--api", self.api]
        command = self.command("node", *place, *self.flags, *flags)
        self.process = self.cluster.spawn(self.name, command, self.env)

        def answers():
            assert self.process.poll() is None, self.log.read_text()[-2000:]
            return self.ask("GET", "/v2/notices") is not None

        wait_for(f"{self.name} answers", answers)
        return self

    def found(self):
        self.run("init", "--name", self.name)
        return self.start()

    def join(self, seed, *token_flags):
        token = seed.run("token", "create", *token_flags)["token"]
        self.start("--seed", seed.listen, "--token", token)
        wait_for(f"{self.name} has joined", lambda: self.sees(seed) and seed.sees(self))
        return self

    def sees(self, *others):
        alive = {member["name"] for member in self.run("members") if member["state"] == "alive"}
        return all(other.name in alive for other in others)

    def stop(self):
        self.process.terminate()
        self.process.wait(120)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def set_clock(self, days):
        """Offsets the clock. It jumps in a running node, if it was set before that started."""
        libraries = list(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
        if not libraries:
            pytest.skip("libfaketime is not installed")
        draft = self.log.with_suffix(".draft")
        draft.write_text(f"{round(days * 86400):+}\n")
        self.env |= {
            "LD_PRELOAD": str(libraries[0]),
            "FAKETIME_TIMESTAMP_FILE": str(draft.replace(draft.with_suffix(".clock"))),
            "FAKETIME_CACHE_DURATION": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "NO_FAKE_STAT": "1",
        }
        return self

    def small_disk(self, megabytes=64):
        """Moves the data directory to a tmpfs. The node must not be running."""
        self.dir.mkdir(mode=0o700, exist_ok=True)
        before = self.dir.rename(self.dir.with_suffix(".before"))
        self.dir.mkdir()
        mount = ["mount", "-t", "tmpfs", "-o", f"size={megabytes}m", "tmpfs", self.dir]
        if subprocess.call(mount):
            pytest.skip("mounting a tmpfs needs root")
        self.cluster.callback(subprocess.call, ["umount", "--lazy", self.dir])
        subprocess.check_call(["cp", "-aT", before, self.dir])
        return self

    def fill_disk(self, leave_bytes=0):
        assert self.dir.is_mount(), "call small_disk first"
        with (self.dir / "ballast").open("ab", buffering=0) as ballast:
            with pytest.raises(OSError, match=os.strerror(errno.ENOSPC)):
                while True:
                    ballast.write(bytes(1 << 20))
            ballast.truncate(max(ballast.tell() - leave_bytes, 0))

    def free_disk(self):
        (self.dir / "ballast").unlink()


class Cluster(ExitStack):
    """Owns a test's processes and mounts."""

    def __init__(self, folder):
        super().__init__()
        self.folder = folder

    def spawn(self, name, command, env=ENVIRONMENT):
        with (self.folder / f"{name}.log").open("ab") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            process = self.enter_context(subprocess.Popen(command, env=env, **streams))
        self.callback(process.kill)
        return process

    def node(self, name, *flags, binary=None):
        """An empty machine. Continue with `found` or `join`."""
        return Node(self, name, flags, binary)

    def start(self, names, *flags, binary=None):
        """Starts a new cluster."""
        return form([self.node(name, *flags, binary=binary) for name in names])

    def unpack(self, binary=None, record_days=36500):
        """Three stopped nodes with what d0ed2280 stored for the account Bakery on 2026-12-29:
        20 CDRs, a ledger, texts, a voicemail, a recording and waiting webhook events."""
        with tarfile.open(ARCHIVE) as archive:
            archive.extractall(self.folder)
        names = ["alpha", "beta", "gamma"]
        nodes = [self.node(name, "--record-days", record_days, binary=binary) for name in names]
        for node in nodes:
            (node.dir / "fipple.toml").unlink()
            others = [f"{other.listen}\n" for other in nodes if other is not node]
            (node.dir / "members").write_text("".join(others))
        return nodes

    def switch(self, address, *flags, env=ENVIRONMENT):
        """Starts an emulated switch. Nodes need `--switch fs1=ADDRESS`."""
        command = [os.environ["FIPPLE_SIM"], "switch", "--listen", address, *map(str, flags)]
        return self.spawn("switch", command, env)


def form(nodes):
    """Makes a cluster of empty machines."""
    nodes[0].found()
    return meet([nodes[0], *(node.join(nodes[0]) for node in nodes[1:])])


def start_all(nodes):
    return meet([node.start() for node in nodes])


def meet(nodes):
    wait_for("all nodes see each other", lambda: all(node.sees(*nodes) for node in nodes))
    return nodes
