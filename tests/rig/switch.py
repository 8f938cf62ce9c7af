"""A real FreeSWITCH on this machine, and what a test does with it."""

import contextlib
import ctypes
import functools
import json
import os
import re
import signal
import socket
import subprocess
import time
from pathlib import Path

from rig.waiting import wait_for


class Switch:
    """A real FreeSWITCH, as `HOST:PORT:PASSWORD`."""

    killed = 0

    def __init__(self, text, name="fs1"):
        self.name = name
        host, port, password = [*text.split(":", 2), "ClueCon"][:3]
        self.host, self.password = host, password
        self.address = f"{host}:{port}"

    @functools.cached_property
    def sip(self):
        """Its address for phones."""
        return f"{self.host}:{self.ask('global_getvar internal_sip_port')}"

    @functools.cached_property
    def external(self):
        """Its address for trunks."""
        return f"{self.host}:{self.ask('global_getvar external_sip_port')}"

    def ask(self, command, seconds=5):
        """Runs an API command without fipple."""
        host, port = self.address.rsplit(":", 1)
        with socket.create_connection((host, int(port)), seconds) as connection:
            connection.sendall(f"auth {self.password}\n\napi {command}\n\nexit\n\n".encode())
            answer = connection.makefile("rb").read().decode(errors="replace")
        length, _, rest = answer.partition("Content-Length: ")[2].partition("\n\n")
        return rest[: int(length)].strip()

    @functools.cached_property
    def process(self):
        """The ID of its process."""
        return int(Path(self.ask("global_getvar run_dir"), "freeswitch.pid").read_text())

    def cpu_seconds(self):
        """The CPU time that it has used."""
        # /proc counts in steps of 10 ms, which is all that an idle switch uses in a second.
        clock = ctypes.c_int()
        assert ctypes.CDLL(None).clock_getcpuclockid(int(self.process), ctypes.byref(clock)) == 0
        return time.clock_gettime(clock.value)

    def crash(self):
        """Kills it without a warning, and starts it again."""
        with self.dead():
            time.sleep(1)

    @contextlib.contextmanager
    def dead(self):
        """Kills it without a warning, and afterwards starts it again as it was started."""
        process = self.process
        del self.process
        words = Path(f"/proc/{process}/cmdline").read_text().split("\0")[:-1]
        program = Path(f"/proc/{process}/exe").readlink()
        os.kill(process, signal.SIGKILL)
        try:
            yield
        finally:
            self.revive(program, words)

    def revive(self, program, words):
        """Starts it, and waits until it takes calls."""
        quiet = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.DEVNULL)
        subprocess.Popen(words, executable=program, start_new_session=True, **quiet)
        wait_for("the switch is back", self.is_ready, 60)

    def is_ready(self):
        """Whether it takes calls."""
        with contextlib.suppress(OSError, ValueError):
            return "is ready" in self.ask("status") and "RUNNING" in self.ask("sofia status")

    @contextlib.contextmanager
    def tracking_calls(self):
        """Lets it save its calls for `sofia recover`."""
        self.track_calls(True)
        try:
            yield
        finally:
            self.track_calls(False)

    def track_calls(self, is_on):
        """Adds `track-calls` to the SIP profiles, or removes it."""
        plain, tracking = "<settings>", '<settings><param name="track-calls" value="true"/>'
        old, new = (plain, tracking) if is_on else (tracking, plain)
        for name in ["internal", "external"]:
            file = Path(self.ask("global_getvar conf_dir"), f"sip_profiles/{name}.xml")
            file.write_text(file.read_text().replace(old, new, 1))
            self.ask(f"sofia profile {name} rescan")

    def trust_proxy(self, cluster, address):
        """Names the SIP proxy in front of it, or none."""
        conf, scripts = (self.ask(f"global_getvar {name}_dir") for name in ["conf", "script"])
        folders = ["--conf", conf, "--scripts", scripts]
        cluster.run("switch", "install", *folders, "--proxy", address or "none")
        self.ask("sofia profile internal rescan")

    def trust_carrier(self, address):
        """Names the operator's carrier. A `global_setvar` would not survive the next reload."""
        file = Path(self.ask("global_getvar conf_dir"), "dialplan/fipple/site.xml")
        file.write_text(re.sub(r'(?<="fipple_carriers=)[^"]*', f"{address}/32", file.read_text()))
        self.ask("reloadxml")

    def asked(self):
        """The addresses at which the switch asks for phones."""
        if self.ask("global_getvar fipple_managed") == "true":
            desired = Path(self.ask("global_getvar base_dir"), "desired.json").read_text()
            return [node["address"] for node in json.loads(desired)["nodes"]]
        bindings = self.ask("xml_locate configuration configuration name xml_curl.conf")
        found = re.findall(r'name="gateway-url" value="http://(127\.[\d.]+:\d+)/', bindings)
        assert found, "the switch asks no node on this machine: run `fipple switch install`"
        return found

    def settings(self):
        """What fipple.toml says about it. Older releases know no `sip_internal`."""
        internal = "" if self.sip.endswith(":5060") else f'sip_internal = "{self.sip}"\n'
        return (
            f'[[switch]]\nname = "{self.name}"\naddress = "{self.address}"\n'
            f'password = "{self.password}"\nsip = "{self.external}"\n{internal}'
        )
