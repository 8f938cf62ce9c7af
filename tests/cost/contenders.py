"""The switches that are compared. Each has twenty phones and a trunk."""

import ctypes
import json
import os
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cost.traffic import LOOP, USERS, Phones
from rig.freeswitch import give_keys
from rig.installed import FIPPLE, PREVIOUS
from rig.node import Machines
from rig.stock_switch import StockSwitch
from rig.switch import Switch
from rig.waiting import wait_for

PASSWORD = "only-in-this-benchmark"

# Above what two cores can carry, so that no limit hides the capacity.
SESSIONS = 5000

EXTENSION = """<extension name="{0}"><condition field="destination_number" expression="{1}">
<action application="bridge" data="{2}"/></condition></extension>
"""
TO_TRUNK = EXTENSION.format("trunk", r"^(\d{10})$", "sofia/gateway/telco/$1")
TO_PHONE = EXTENSION.format("phone", r"^(\d{4})$", "${sofia_contact(internal/$1@${domain})}")


def cpu_seconds(process):
    """With its children, because scripts run `ls`."""
    clock = ctypes.c_int()
    assert ctypes.CDLL(None).clock_getcpuclockid(process, ctypes.byref(clock)) == 0
    children = Path(f"/proc/{process}/stat").read_text().split()[15:17]
    return time.clock_gettime(clock.value) + sum(map(int, children)) / os.sysconf("SC_CLK_TCK")


class Stock:
    """FreeSWITCH's own configuration and dialplan."""

    def __init__(self, name, folder, address):
        self.name, self.switch = name, StockSwitch(None, folder, [], address)
        self.phones = Phones(address, realm=address, passwords=dict.fromkeys(USERS, PASSWORD))
        self.trunk_address = self.phones.address

    def configure(self):
        edit, conf = self.switch.edit, self.switch.conf
        # With the sample password, the dialplan would sleep for ten seconds.
        edit("vars.xml", "password=1234", f"password={PASSWORD}")
        edit("vars.xml", r"(?<=internal_sip_port=)\d+", "5060")
        settings = {"proxy": self.trunk_address, "register": "false"}
        lines = "".join(f'<param name="{name}" value="{it}"/>' for name, it in settings.items())
        gateway = f'<gateway name="telco">{lines}</gateway>\n'
        (conf / "sip_profiles/external/telco.xml").write_text(gateway)
        (conf / "dialplan/default/01_telco.xml").write_text(TO_TRUNK)

    def start(self):
        self.configure()
        self.switch.start()
        wait_for("the trunk starts", lambda: "telco" in self.switch.ask("sofia status"))
        self.switch.ask(f"fsctl sps {SESSIONS}")
        self.switch.ask(f"fsctl max_sessions {SESSIONS}")
        self.processes = {"switch": self.switch.process}

    def stop(self):
        self.switch.stop()


class Tuned(Stock):
    """The same without its debug log. A caller gets the trunk's codec, which saves transcoding."""

    def configure(self):
        super().configure()
        self.switch.edit(
            "autoload_configs/switch.conf.xml", '(?<="loglevel" value=")debug', "warning"
        )
        inherit = '<action application="set" data="inherit_codec=true"/>\n'
        self.switch.edit("dialplan/default/01_telco.xml", "(?=<action )", inherit)


class Bare(Tuned):
    """A dialplan that only bridges, and no CDRs."""

    def configure(self):
        super().configure()
        self.switch.edit("autoload_configs/modules.conf.xml", '<load module="mod_cdr_csv"/>')
        dialplan = f'<context name="default">\n{TO_TRUNK}{TO_PHONE}</context>\n'
        (self.switch.conf / "dialplan/default.xml").write_text(dialplan)


class Fipple:
    """`fipple up` with its default settings. Trunk calls are priced and prepaid."""

    binary = FIPPLE

    def __init__(self, name, folder, address):
        self.name, self.folder, self.address = name, folder, address
        self.phones = Phones(address, realm="office.example", passwords={})
        self.trunk_address = self.phones.address
        self.node = Machines(folder.parent).node(folder.name, binary=self.binary)
        self.node.api = f"{address}:8000"

    def run(self, line):
        return self.node.run(*line.split())

    def put(self, path, data):
        return self.node.ask("PUT", f"/v2/{path}", data)

    def up(self):
        own = f"--address {self.address} --api {self.address}:8000 --listen {self.address}:7400"
        started = self.run(f"up --name pbx {own} --max-sessions {SESSIONS}")
        self.processes = {name: started[f"{name}_pid"] for name in ("switch", "node", "keeper")}
        machine = json.loads((self.folder / "switch/machine.json").read_text())
        self.switch = Switch(f"{machine['event_socket']}:{machine['password']}")

    def start(self):
        self.run("init --name pbx")
        (self.folder / "switch").mkdir()
        give_keys(self.folder / "switch")
        self.up()
        office = f"Office --realm {self.phones.realm} --timezone America/Chicago"
        self.account = self.run(f"account create {office}")["id"]
        self.devices = {user: self.run(f"phone add Office {user}") for user in USERS}
        self.phones.passwords |= {user: it["password"] for user, it in self.devices.items()}
        self.run(f"carrier add Office telco --server {self.trunk_address}")
        self.run("switch set --emergency-gateway telco")
        rates = self.folder.with_suffix(".csv")
        rates.write_text("Prefix,Rate USD,Increment\n1312,0.60,60/60\n")
        self.run(f"rates import {rates} --deck retail --for Office --yes")
        self.run("credit enable Office")
        self.run("credit pay Office 100000 --id first")
        wait_for("the trunk starts", lambda: self.trunk_address in self.switch.ask("sofia status"))

    def stop(self):
        with ThreadPoolExecutor() as pool:
            stopped = pool.submit(self.run, "down")
            # The switch waits until the phones have answered its BYEs.
            while not stopped.done():
                LOOP.run(0.2)
            stopped.result()


class Previous(Fipple):
    binary = PREVIOUS


KINDS = {"fipple": Fipple, "stock": Stock, "tuned": Tuned, "bare": Bare}
