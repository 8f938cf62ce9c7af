"""Kamailio or OpenSIPS, with the configuration and the script of deploy/proxy."""

import atexit
import os
import shutil
import signal
import subprocess
import time
from pathlib import Path

from rig.peer import Peer
from rig.ports import free_port
from rig.waiting import wait_for

DEPLOYED = Path(__file__).parents[2] / "deploy/proxy"

HOST = "127.0.64.1"


class Proxy:
    """A running proxy. OPENSIPS_MODULES names the modules of an OpenSIPS that is not installed."""

    def __init__(self, kind, folder, nodes):
        self.kind, self.folder, self.port = kind, folder / kind, free_port()
        self.address, self.sip = (HOST, self.port), f"{HOST}:{self.port}"
        self.folder.mkdir()
        text = (DEPLOYED / f"{kind}.cfg").read_text().replace("192.0.2.5:5060", self.sip)
        for usual in ["/var/lib/fipple-proxy", f"/run/{kind}"]:
            text = text.replace(usual, str(self.folder))
        modules = "/usr/lib/x86_64-linux-gnu/opensips/modules/"
        text = text.replace(modules, os.environ.get("OPENSIPS_MODULES", modules))
        (self.folder / "proxy.cfg").write_text(text)
        places = dict.fromkeys(["STATE_DIRECTORY", "PROXY_RUN_DIRECTORY"], str(self.folder))
        urls = [f"http://{node}" for node in nodes]
        self.follower = self.spawn([DEPLOYED / "fipple-switches", kind, *urls], places)
        wait_for("the proxy has a list", (self.folder / "dispatcher").exists)
        self.start()

    def spawn(self, command, variables=None):
        """Starts a program, which ends with this one."""
        log = (self.folder.parent / f"{self.kind}.log").open("ab")
        environment = {**os.environ, **(variables or {})}
        output = {"stdout": log, "stderr": log}
        process = subprocess.Popen(command, env=environment, start_new_session=True, **output)
        atexit.register(end, process)
        return process

    def start(self):
        """Starts the proxy."""
        flags = ["-DD", "-E", "-n", "2", "-Y", self.folder] if self.kind == "kamailio" else ["-F"]
        self.process = self.spawn(
            [shutil.which(self.kind), "-f", self.folder / "proxy.cfg", *flags]
        )
        control = "kamailio_ctl" if self.kind == "kamailio" else "opensips_fifo"
        wait_for("the proxy runs", (self.folder / control).exists)
        time.sleep(1)
        assert self.process.poll() is None, f"{self.kind} has stopped"

    def restart(self):
        """Stops the proxy, and starts it again."""
        end(self.process)
        self.start()

    def stop(self):
        """Ends the proxy, and the script that updates its list."""
        end(self.follower)
        end(self.process)

    def phone(self, name, realm, password="", host="127.0.65.1"):
        """A phone behind a NAT: nothing reaches it at the address that it names."""
        phone = Peer(name, name, host, self.address, realm=realm, password=password)
        phone.contact = f"127.0.66.1:{phone.port}"
        return phone


def end(process):
    """Ends a process with its children."""
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGTERM)
        process.wait()
