"""A self-managed switch: FreeSWITCH's stock configuration, confined to loopback."""

import os
import re
import secrets
import shutil
import subprocess
from pathlib import Path

from rig import freeswitch
from rig.freeswitch import FOLDERS, binary, give_keys
from rig.installed import environment
from rig.launcher import START_SECONDS
from rig.ports import HOST, free_address, free_port
from rig.switch import Switch
from rig.waiting import wait_for


def stock_configuration(installed):
    """The `vanilla` configuration of Debian's packages or of a source build."""
    places = ["share/freeswitch/conf/vanilla", "conf", "etc/freeswitch"]
    folders = [os.environ.get("FREESWITCH_STOCK"), *(installed.parents[1] / one for one in places)]
    for folder in map(Path, filter(None, folders)):
        if (folder / "freeswitch.xml").exists() and not any(folder.rglob("*fipple*")):
            return folder
    raise AssertionError("set FREESWITCH_STOCK to an untouched copy of conf/vanilla")


def install(fipple, data, conf, scripts, nodes):
    """Runs a release's `fipple switch install`."""
    command = [fipple, "switch", "install", "--data-dir", data]
    command += ["--conf", conf, "--scripts", scripts]
    command += [f"--node=http://{address}" for address in nodes]
    done = subprocess.run(command, check=False, capture_output=True, text=True, env=environment())
    assert done.returncode == 0, f"{fipple} switch install: {done.stderr.strip()}"


class StockSwitch(Switch):
    """Prepared with `fipple switch install`, unless `fipple` is None."""

    def __init__(self, fipple, folder, nodes, host=HOST):
        super().__init__(f"{free_address(HOST)}:{secrets.token_hex(16)}", folder.name)
        self.folder, self.conf, self.child = folder, folder / "conf", None
        shutil.copytree(stock_configuration(binary()), self.conf)
        for name in FOLDERS:
            (folder / name).mkdir(exist_ok=True)
        give_keys(folder)
        self.confine(host)
        if fipple:
            install(fipple, folder, self.conf, folder / "scripts", nodes)

    def confine(self, host):
        """Moves it to free loopback ports, and removes what would reach the network."""
        for file in [
            *self.conf.glob("sip_profiles/*-ipv6.xml"),
            *self.conf.rglob("example.com.xml"),
        ]:
            file.unlink()
        self.edit(
            "autoload_configs/modules.conf.xml", '<load module="mod_(enum|verto|signalwire)"/>'
        )
        self.edit("sip_profiles/internal.xml", '<param name="wss?-binding".*?/>')
        for name in ["local_ip_v4", "force_local_ip_v4"]:
            line = f'<X-PRE-PROCESS cmd="set" data="{name}={host}"/>'
            self.edit("vars.xml", "<include>", f"<include>\n{line}")
        self.edit(
            "vars.xml", r'cmd="\S+" (data="external_(rtp|sip)_ip)=.*"', rf'cmd="set" \1={host}"'
        )
        self.edit("vars.xml", r"(?<=ternal_sip_port=)\d+", lambda _: str(free_port()))
        port = self.address.rpartition(":")[2]
        for name, value in {
            "listen-ip": HOST,
            "listen-port": port,
            "password": self.password,
        }.items():
            self.edit(
                "autoload_configs/event_socket.conf.xml", f'(?<="{name}" value=")[^"]*', value
            )

    def edit(self, name, pattern, replacement=""):
        """Replaces all matches in a configuration file."""
        text, count = re.subn(pattern, replacement, (self.conf / name).read_text())
        assert count, f"{name} is not the stock file: it lacks {pattern}"
        (self.conf / name).write_text(text)

    def start(self, wrapper=()):
        """Starts it, and waits until it takes calls."""
        command = [*wrapper, *freeswitch.command(self.folder)]
        with (self.folder / "log/console.log").open("ab") as log:
            self.child = subprocess.Popen(command, stdout=log, stderr=log)
        wait_for(f"the switch in {self.folder} runs", self.is_ready, START_SECONDS)

    def stop(self):
        """Kills it."""
        if self.child:
            self.child.kill()
            self.child.wait()
