"""Starts a test's switches on loopback, unless the environment names prepared ones."""

import contextlib
import json
import os
import secrets
import shutil
import signal
import subprocess
from pathlib import Path

from rig.cluster import NODES
from rig.freeswitch import binary, give_keys
from rig.installed import environment
from rig.ports import HOST, free_address, free_port
from rig.script_errors import watching_scripts
from rig.switch import Switch
from rig.waiting import wait_for

# These name switches that somebody has prepared, as HOST:PORT:PASSWORD.
FIRST, SECOND = "FIPPLE_TEST_FREESWITCH", "FIPPLE_TEST_SECOND_FREESWITCH"

# FreeSWITCH fails a call if another process has the RTP port that it picks.
RTP_PORTS = {"fs1": (16384, 24574), "fs2": (24576, 32766)}

# A start can take over a minute under load.
START_SECONDS = 180


def missing(needs_second=False):
    """Why there is no switch to test on, if that is so."""
    if FIRST in os.environ:
        return f"{SECOND} is not set" if needs_second and SECOND not in os.environ else None
    return None if binary() else "FreeSWITCH is not installed (see docs/start.md)"


@contextlib.contextmanager
def switches(fipple, folder, count=1, kind=None, **options):
    """Yields the switches that the environment names, or else `count` new ones."""
    if FIRST in os.environ:
        named = [os.environ[name] for name in [FIRST, SECOND] if name in os.environ]
        given = list(map(Switch, named, RTP_PORTS))
        with contextlib.ExitStack() as stack:
            for switch in given:
                stack.enter_context(watching_scripts(switch.ask("global_getvar log_dir")))
            yield given
        return
    # FreeSWITCH would outlive a test that ends without unwinding.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    nodes = [free_address(HOST) for _ in NODES]
    kind, started = kind or ManagedSwitch, []
    with watching_scripts(folder), contextlib.ExitStack() as stack:
        for name in list(RTP_PORTS)[:count]:
            switch = kind(fipple, folder / name, nodes, **options)
            stack.callback(switch.stop)
            switch.start()
            # It can be in shared memory.
            stack.callback(shutil.rmtree, switch.ask("global_getvar db_dir"), ignore_errors=True)
            started.append(switch)
        yield started


class ManagedSwitch(Switch):
    """Run by the keeper of `fipple up`. Tests bring their own nodes, so this writes its files."""

    def __init__(self, fipple, folder, nodes, has_certificate=False):
        super().__init__(f"{free_address(HOST)}:{secrets.token_hex(16)}", folder.name)
        self.fipple, self.folder, self.keeper = fipple, folder, None
        folder.mkdir()
        give_keys(folder)
        machine = {
            "name": self.name,
            "password": self.password,
            "event_socket": self.address,
            "directory": free_address(HOST),
            "freeswitch": str(binary()),
        }
        self.write("machine.json", machine)
        first, last = RTP_PORTS[self.name]
        # A loopback address turns off STUN and IPv6.
        settings = {"address": HOST, "rtp_start_port": first, "rtp_end_port": last}
        ports = ["sip_port", "trunk_port", "tls_port", "trunk_tls_port"]
        settings |= {name: free_port() for name in ports}
        settings["log_level"] = os.environ.get("FREESWITCH_LOG_LEVEL", "warning")
        self.desired = {
            "settings": settings,
            "nodes": [{"address": address} for address in nodes],
            "certificate": self_signed() if has_certificate else None,
        }
        self.write("desired.json", self.desired)

    def write(self, name, content):
        """Replaces a file atomically, because the keeper may be reading it."""
        draft = self.folder / f"{name}.draft"
        draft.write_text(json.dumps(content))
        draft.replace(self.folder / name)

    def start(self):
        """Starts the keeper, and waits until the switch takes calls."""
        command = [self.fipple, "switch", "run", "--folder", self.folder]
        with (self.folder / "keeper.log").open("ab") as log:
            self.keeper = subprocess.Popen(command, stdout=log, stderr=log, env=environment())
        self.settle()

    def settle(self):
        """Waits until the keeper has applied the settings."""
        file, wanted = self.folder / "report.json", self.desired["settings"].items()

        def status():
            assert self.keeper.poll() is None, (self.folder / "keeper.log").read_text()
            report = json.loads(file.read_text()) if file.exists() else {}
            is_current = report.get("keeper_pid") == self.keeper.pid and report["settings"]
            return is_current and wanted <= report["settings"].items() and report["status"]

        problems = wait_for(f"the switch in {self.folder} runs", status, START_SECONDS)["problems"]
        assert not any(problem["is_critical"] for problem in problems), problems

    def stop(self):
        """Kills the switch, and first the keeper, which would restart it."""
        if self.keeper:
            self.keeper.terminate()
            self.keeper.wait()
        vars(self).pop("process", None)
        with contextlib.suppress(FileNotFoundError, ProcessLookupError, ValueError):
            process = int((self.folder / "run/freeswitch.pid").read_text())
            # After a crash, another process may have that ID.
            if Path(f"/proc/{process}/cwd").samefile(self.folder):
                os.kill(process, signal.SIGKILL)

    def kill(self):
        """Kills only FreeSWITCH. The keeper restarts it, and restores its calls."""
        os.kill(self.process, signal.SIGKILL)
        del self.process
        self.killed += 1

    @contextlib.contextmanager
    def dead(self):
        """Kills it without a warning. Afterwards, a new keeper starts it."""
        self.stop()
        try:
            yield
        finally:
            self.start()

    def override(self, profile, name, value):
        """Sets a parameter of a SIP profile, as an operator would."""
        file = self.folder / f"conf/sip_profiles/{profile}.d/{name}.xml"
        file.write_text(f'<param name="{name}" value="{value}"/>\n')
        self.ask(f"sofia profile {profile} rescan")

    def track_calls(self, is_on):
        for profile in ["internal", "external"]:
            self.override(profile, "track-calls", str(is_on).lower())

    def trust_proxy(self, _cluster, address):
        """Names the SIP proxy in front of it, or none."""
        self.configure(proxies=[f"{address}/32"] if address else [])

    def trust_carrier(self, address):
        """Names the operator's carrier."""
        self.configure(carrier_networks=[f"{address}/32"])

    def configure(self, **settings):
        """Changes settings, and waits until they apply."""
        self.desired["settings"] |= settings
        self.write("desired.json", self.desired)
        self.settle()


def self_signed():
    """A certificate of the kind that nodes get by ACME."""
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout -"
    command += f" -subj /CN={HOST} -addext subjectAltName=IP:{HOST}"
    made = subprocess.run(command.split(), check=True, capture_output=True, text=True)
    return {"name": HOST, "pem": made.stdout}
