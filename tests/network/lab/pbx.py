"""The two ways to set up a PBX. Both follow the manual, as an unprivileged user."""

import json
import os
import re
import shutil
import socket

from rig.cluster import PROBE_NUMBER
from rig.freeswitch import give_keys
from rig.rest import Rest
from rig.stock_switch import stock_configuration
from rig.waiting import wait_for

from . import freeswitch, manual


class Pbx:
    """A host with fipple and FreeSWITCH. `name` is that of its switch.

    `public` is for a PBX that phones reach through the internet: its value for `--public`.
    """

    def __init__(self, host, public=None):
        self.flags = f" --public {public}" if public else ""
        self.host, self.data = host, host.folder / "data"
        self.client = Rest("127.0.0.1:8000", self.data, host.inside)
        self.anonymous = Rest(self.client.api, None, host.inside)
        path = f"{host.lab.binaries}:{freeswitch.BINARY.parent}:{os.environ['PATH']}"
        host.environment |= {"PATH": path, "FIPPLE_DATA_DIR": self.data}

    def sh(self, script, check=True):
        return self.host.sh(script, check, root=False)

    def fipple(self, words, check=True):
        return self.sh(f"fipple {words}", check)

    def json(self, words, check=True):
        return json.loads(self.sh(f"fipple {words} --json 2>>errors.log", check))

    def api(self, command):
        """Runs one of FreeSWITCH's API commands."""
        return self.fipple(f"api {self.name} '{command}'", check=False)

    def has_sip(self):
        """Whether the profiles for phones and trunks run. One with TLS is listed twice."""
        running = re.findall(r"(\S+)\s+profile\s.*RUNNING", self.api("sofia status"))
        return {"internal", "external"} <= set(running)

    def legs(self):
        """The names of its channels, except for the test calls between switches."""
        rows = json.loads(self.api("show channels as json")).get("rows", [])
        return [row["name"] for row in rows if row["dest"] != PROBE_NUMBER]

    def request(self, method, path, body=None, headers=None):
        """Returns the status and the body. Without other headers, it sends the admin key."""
        client = self.anonymous if headers else self.client
        return client.raw(method, f"/v2/{path}", body, headers)

    def rest(self, method, path, data=None):
        return self.client.ask(method, f"/v2/{path}", data)

    def wait_until_applied(self, account="Office"):
        """Returns when all changes so far are in force on the account's nodes and switches."""
        self.fipple(f"account wait {account} --timeout 60")

    def findings(self):
        """What `switch check` finds, by subject."""
        report = self.json(f"switch check {self.name}", check=False)
        return {finding["subject"]: finding for finding in report["findings"]}

    def join_line(self, seed, token_flags="", command="up"):
        """The printed line for the seed's own network if this host reaches that, or the other."""
        printed = seed.fipple(f"token create {token_flags}")
        lines = re.findall(f"(?m)^  (?:sudo )?(fipple {command} .*)", printed)
        with seed.host.inside():
            family = socket.AF_INET if seed.host.ip else socket.AF_INET6
            listener = socket.create_server((seed.host.ip or seed.host.ip6, 0), family=family)
        with listener, self.host.inside(), socket.socket(family) as probe:
            probe.settimeout(1)
            return lines[-1 if probe.connect_ex(listener.getsockname()) else 0]

    def wait_until_attached(self, name=r"\S+"):
        self.name = wait_for(
            "the node attaches",
            lambda: re.search(f"(?m)^({name}) .*strict", self.fipple("switches", check=False)),
            60,
        )[1]

    def power_off(self):
        self.host.power_off()


class Managed(Pbx):
    """`fipple up`, as in docs/start.md."""

    def prepare(self):
        """Saves the switch its key generation. test_up.py and test_main_job.py begin without."""
        folder = self.data / "switch"
        self.log = folder / "log/freeswitch.log"
        certs = folder / "certs"
        self.sh(f"umask 077; mkdir -p {certs}; cd {certs}; touch dtls-srtp.pem wss.pem")
        give_keys(folder)

    def install(self):
        """Returns what the commands printed."""
        self.prepare()
        steps = [line + self.flags * (line == "fipple up") for line in manual.first_steps()]
        printed = [self.sh(command) for command in steps]
        self.wait_until_attached()
        return "\n".join(printed)

    def join(self, seed, token_flags="", flags=""):
        """Runs the line that `fipple token create` prints on `seed`, with `flags` added."""
        self.prepare()
        self.line = f"{self.join_line(seed, token_flags)}{self.flags} {flags}"
        self.printed = self.sh(self.line)
        self.wait_until_attached()
        return self

    def wait_until_attached(self):
        self.name = json.loads((self.data / "switch/machine.json").read_text())["name"]
        super().wait_until_attached(re.escape(self.name))

    def addresses(self, peers):
        """Where the running profiles for "phones" or "trunks" listen."""
        profiles = self.json("switch show")["status"]["profiles"]
        return [one["address"] for one in profiles if one["profile"] == peers]

    def wait_for_trunk(self, address):
        """Waits until the trunk has registered from a local address."""
        wait_for(f"trunks use {address}", lambda: self.addresses("trunks") == [address], 60)
        wait_for("the trunk registers", lambda: "\tREGED" in self.api("sofia status"), 60)

    def event_socket_port(self):
        machine = json.loads((self.data / "switch/machine.json").read_text())
        return int(machine["event_socket"].rpartition(":")[2])

    def power_on(self):
        self.fipple("up")
        self.wait_until_attached()

    def set_emergency_gateway(self, gateway):
        self.fipple(f"switch set --emergency-gateway {gateway}")


class Stock(Pbx):
    """`fipple switch install` on FreeSWITCH's untouched configuration, as in the manual."""

    def install(self):
        """Returns what the commands printed."""
        self.conf, self.log = self.host.folder / "conf", self.host.folder / "log/freeswitch.log"
        shutil.copytree(stock_configuration(freeswitch.BINARY), self.conf)
        self.data.mkdir(mode=0o700)
        freeswitch.prepare(self.host)
        steps = manual.commands("operator/freeswitch.md", "## Phones on your own FreeSWITCH")
        script = "\n".join(steps)
        before, after = script.split("sudo systemctl restart freeswitch fipple\n", 1)
        printed = [self.sh(before.replace("switch install", "switch install" + self.flags))]
        self.power_on()
        # The check fails until there is a carrier for emergency calls.
        printed.append(self.sh(after, check=False))
        office = [line for line in manual.first_steps() if line.split()[1] in ("account", "person")]
        return "\n".join(printed + [self.sh(command) for command in office])

    def sh(self, script, check=True):
        """Replaces the users and folders of the Debian packages with the lab's."""
        folders = f"--conf {self.conf} --scripts {self.host.folder}/scripts"
        script = re.sub("sudo (runuser -u fipple -- )?", "", script)
        script = script.replace("/etc/freeswitch", str(self.conf))
        script = script.replace("/var/lib/fipple", str(self.data))
        return super().sh(script.replace("switch install", f"switch install {folders}"), check)

    def power_on(self):
        freeswitch.start(self.host)
        self.host.start("node", "fipple node", root=False)
        self.wait_until_attached()

    def set_emergency_gateway(self, gateway):
        self.fipple(f"switch install --emergency-gateway {gateway}")
        self.api("reloadxml")
