"""Real nodes on loopback, each with its own clock and disk."""

import errno
import json
import signal
import subprocess
import tarfile
from contextlib import ExitStack, contextmanager
from pathlib import Path

from rig.installed import FIPPLE, SIMULATOR, environment, fake_clock
from rig.ports import free_address
from rig.rest import Failed, Rest
from rig.waiting import eventually

ARCHIVE = Path(__file__).parents[1] / "fixtures/data/format-2-d0ed228.tar.gz"


class Node(Rest):
    """`binary` and `flags` apply from the next start."""

    def __init__(self, cluster, name, flags=(), binary=None):
        super().__init__(free_address(), cluster.folder / name)
        self.cluster, self.name, self.flags = cluster, name, list(flags)
        self.binary = binary or FIPPLE
        self.listen, self.log = free_address(), cluster.folder / f"{name}.log"
        self.env, self.process = environment(), None

    def command(self, *words):
        return [str(word) for word in (self.binary, "--data-dir", self.dir, *words)]

    def cli(self, *words, stdin="", timeout=300):
        """Runs a command that may fail, and returns the completed process."""
        options = {"input": stdin, "timeout": timeout, "env": self.env}
        return subprocess.run(self.command(*words), capture_output=True, text=True, **options)

    def text(self, *words):
        """Runs a command that must succeed, and returns what it prints with --json."""
        done = self.cli("--json", *words)
        if done.returncode:
            raise Failed(f"{self.name}: {words}: {done.stdout}{done.stderr}")
        return done.stdout

    def run(self, *words):
        """The same, parsed if it is JSON."""
        text = self.text(*words)
        try:
            return json.loads(text)
        except ValueError:
            return text

    def launch(self, *flags):
        """Returns at once."""
        place = ["--name", self.name, "--listen", self.listen, "--api", self.api]
        command = self.command("node", *place, *self.flags, *flags)
        self.process = self.cluster.spawn(self.name, command, self.env)
        return self

    def start(self, *flags):
        self.launch(*flags)

        def answers():
            assert self.process.poll() is None, self.log.read_text()[-2000:]
            return self.ask("GET", "/v2/notices") is not None

        eventually(f"{self.name} answers", answers)
        return self

    def found(self):
        self.run("init", "--name", self.name)
        return self.start()

    def invitation(self, *token_flags):
        """The flags with which another node joins."""
        token = self.run("token", "create", *token_flags)["token"]
        return ["--seed", self.listen, "--token", token]

    def join(self, seed, *token_flags):
        self.start(*seed.invitation(*token_flags))
        eventually(f"{self.name} has joined", lambda: self.sees(seed) and seed.sees(self))
        return self

    def members(self):
        return self.ask("GET", "/v2/cluster/members")

    def sees(self, *others):
        alive = {member["name"] for member in self.members() if member["state"] == "alive"}
        return all(other.name in alive for other in others)

    def stop(self):
        self.process.terminate()
        self.process.wait(120)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def set_clock(self, days):
        """Offsets the clock. It jumps in a running node, if it was set before that started."""
        draft = self.log.with_suffix(".draft")
        draft.write_text(f"{round(days * 86400):+}\n")
        self.env |= fake_clock(draft.replace(draft.with_suffix(".clock"))) | {"NO_FAKE_STAT": "1"}
        return self

    def small_disk(self, megabytes=64):
        """Moves the data directory to a tmpfs. The node must not be running."""
        self.dir.mkdir(mode=0o700, exist_ok=True)
        before = self.dir.rename(self.dir.with_suffix(".before"))
        self.dir.mkdir()
        mount = ["mount", "-t", "tmpfs", "-o", f"size={megabytes}m", "tmpfs", self.dir]
        subprocess.check_call(mount)
        self.cluster.callback(subprocess.call, ["umount", "--lazy", self.dir])
        subprocess.check_call(["cp", "-aT", before, self.dir])
        return self

    def fill_disk(self, leave_bytes=0):
        assert self.dir.is_mount(), "call small_disk first"
        with (self.dir / "ballast").open("ab", buffering=0) as ballast:
            try:
                while True:
                    ballast.write(bytes(1 << 20))
            except OSError as error:
                assert error.errno == errno.ENOSPC
            ballast.truncate(max(ballast.tell() - leave_bytes, 0))

    def free_disk(self):
        (self.dir / "ballast").unlink()


class Machines(ExitStack):
    """Owns a test's processes and mounts."""

    def __init__(self, folder):
        super().__init__()
        self.folder = folder

    def spawn(self, name, command, env=None, **options):
        with (self.folder / f"{name}.log").open("ab") as log:
            options |= {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            process = subprocess.Popen(command, env=env or environment(), **options)
        self.callback(process.wait)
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

    def emulate_switch(self, address, *flags, env=None):
        """Starts an emulated switch. Nodes need `--switch fs1=ADDRESS`."""
        command = [SIMULATOR, "switch", "--listen", address, *map(str, flags)]
        return self.spawn("switch", command, env)


@contextmanager
def frozen(*nodes):
    for node in nodes:
        node.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        for node in nodes:
            node.process.send_signal(signal.SIGCONT)


def form(nodes):
    """Makes a cluster of empty machines."""
    nodes[0].found()
    return meet([nodes[0], *(node.join(nodes[0]) for node in nodes[1:])])


def start_all(nodes):
    return meet([node.start() for node in nodes])


def meet(nodes):
    eventually("all nodes see each other", lambda: all(node.sees(*nodes) for node in nodes))
    return nodes
