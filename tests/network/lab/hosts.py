"""Machines, each a network namespace, and the processes on them."""

import contextlib
import ctypes
import os
import signal
import subprocess

from rig.waiting import wait_for

DNS_SERVER, DNS_SERVER6 = "203.0.113.1", "2001:db8::1"

# `daemon`: an unprivileged system user, like that of the package.
USER = 1


def run(*command, check=True):
    """Returns the finished process, whose `stdout` has both streams."""
    done = subprocess.run(
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        errors="replace",
        timeout=300,
    )
    assert not (check and done.returncode), f"{command[-1]}\n{done.stdout}"
    return done


class Lab:
    """Owns the hosts. Their namespaces are named after its folder, so labs can run side by side."""

    def __init__(self, folder, binaries):
        self.folder, self.binaries = folder, binaries
        self.folder.chmod(0o755)
        (self.folder / "resolv.conf").write_text(f"nameserver {DNS_SERVER}\n")
        (self.folder / "resolv6.conf").write_text(f"nameserver {DNS_SERVER6}\n")
        self.hosts = []

    def close(self):
        for host in reversed(self.hosts):
            host.power_off()
            run("ip", "netns", "delete", host.namespace)


class Host:
    """A machine. Its programs ask only the lab's DNS server, and see only `environment`."""

    ip = ip6 = None
    resolver = "resolv.conf"

    def __init__(self, lab, name):
        self.lab, self.name, self.namespace = lab, name, f"{lab.folder.name}-{name}"
        self.folder = lab.folder / name
        for folder in (self.folder, self.folder / "shm"):
            folder.mkdir()
            os.chown(folder, USER, USER)
        self.environment = {"PATH": os.environ["PATH"], "HOME": self.folder}
        self.children = []
        run("ip", "netns", "add", self.namespace)
        lab.hosts.append(self)
        self.sh("ip link set lo up; sysctl -q net.ipv6.conf.default.accept_dad=0")

    def command(self, script, root=True):
        """The command line that runs a shell script here."""
        mounts = f"""mount --bind {self.lab.folder}/{self.resolver} /etc/resolv.conf
            mount --bind {self.folder}/shm /dev/shm
            exec "$@" """
        variables = [f"{name}={value}" for name, value in self.environment.items()]
        user = ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups"]
        return [
            *("ip", "netns", "exec", self.namespace, "sh", "-ec", mounts, "-"),
            *("env", "-i", "-C", str(self.folder), *variables),
            *([] if root else user),
            *("sh", "-ec", script),
        ]

    def sh(self, script, check=True, root=True):
        """Runs a shell script, and returns its output."""
        return run(*self.command(script, root), check=check).stdout.strip()

    def start(self, name, command, root=True):
        """Starts a program, with its output in NAME.log."""
        with (self.folder / f"{name}.log").open("wb") as log:
            child = subprocess.Popen(
                self.command(f"exec {command}", root),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
        self.children.append(child)
        return child

    def power_off(self):
        """Kills every process in this namespace, and empties its shared memory."""

        def kill_all():
            pids = run("ip", "netns", "pids", self.namespace).stdout.split()
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(int(pid), signal.SIGKILL)
            return not pids

        wait_for(f"{self.name} is off", kill_all)
        for child in self.children:
            child.kill()
            child.wait()
        run("find", self.folder / "shm", "-mindepth", "1", "-delete")

    @contextlib.contextmanager
    def inside(self):
        """Sockets that this thread opens meanwhile belong to this host."""
        enter = ctypes.CDLL(None).setns
        with open("/proc/thread-self/ns/net") as home, open(f"/run/netns/{self.namespace}") as here:
            assert enter(here.fileno(), 0) == 0
            try:
                yield
            finally:
                enter(home.fileno(), 0)
