"""Two machines that share a switch's address, and the faults that can strike them."""

import contextlib
import os
import signal
import time

from rig.waiting import wait_for

from . import processes
from .firm import ADDRESS, Firm
from .pbx import Managed

# How long a cable stays cut, or a machine frozen.
OUTAGE_SECONDS = 10


class Paired(Managed):
    """Root runs `fipple up`, on a data directory that belongs to the unprivileged user."""

    def __init__(self, host, flags=""):
        super().__init__(host)
        self.flags = f" --name {host.name} {flags}"
        self.port = f"port{host.ip.rpartition('.')[2]}"
        self.sh(f"mkdir -m 700 {self.data}")

    def sh(self, script, check=True):
        return self.host.sh(script, check, root=script.startswith(("fipple up", "fipple down")))

    def power_off(self):
        """The kernel forgets what keepalived and fipple have set."""
        super().power_off()
        self.host.sh(f"""ip addr flush to {ADDRESS}/32; nft flush ruleset
                         sysctl -q net.ipv4.ip_nonlocal_bind=0""")

    def has_address(self):
        return f" {ADDRESS}/" in self.host.sh("ip -4 addr")

    def pair_status(self):
        """Empty while it does not answer."""
        with contextlib.suppress(ValueError, KeyError, TypeError):
            return self.json("switch show", check=False)["status"]["pair"] or {}
        return {}


class Pair(Firm):
    """`pbx` is the active machine. Each fault returns when its cause is over."""

    def __init__(self, internet, kind=Paired):
        super().__init__(internet, kind(internet.host("first", 11), f"--pair {ADDRESS}"))
        self.standby = kind(internet.host("second", 12)).join(self.pbx)
        assert self.standby.name == self.pbx.name, "both machines have the first one's switch"
        self.term, self.took_over = 0, 0
        self.settle()

    def settle(self, least_term=0):
        """Waits until one machine has the address, and the other one is ready to take it."""
        machines = [self.pbx, self.standby]

        def is_settled():
            holders = [one for one in machines if one.has_address()]
            status = holders[0].pair_status() if len(holders) == 1 else {}
            if (status.get("role"), status.get("standby")) != ("active", "ready"):
                return None
            return status["term"] >= least_term and (holders[0], status["term"])

        self.office.pbx, self.term = wait_for("the pair is whole", is_settled, 90, 0.5)
        self.standby = next(one for one in machines if one is not self.pbx)

    @contextlib.contextmanager
    def split_apart(self):
        """Meanwhile the machines reach everybody but each other."""
        line = "for port in port11 port12; do bridge link set dev $port isolated {}; done"
        self.internet.sh(line.format("on"))
        try:
            yield
        finally:
            self.internet.sh(line.format("off"))

    def pull_plug(self, machine):
        with self.internet.unplugged(machine.host):
            machine.power_off()

    # The faults

    def plug(self):
        """The machine stays off."""
        self.pull_plug(self.pbx)

    def crash(self):
        os.kill(processes.find(self.pbx, "switch"), signal.SIGKILL)

    def hang(self):
        os.kill(processes.find(self.pbx, "switch"), signal.SIGSTOP)

    def move(self):
        self.pbx.fipple(f"switch move {self.pbx.name}")

    def cut(self):
        with self.internet.unplugged(self.pbx.host):
            time.sleep(OUTAGE_SECONDS)

    def freeze(self):
        with self.internet.unplugged(self.pbx.host):
            processes.signal_all(self.pbx, signal.SIGSTOP)
            time.sleep(OUTAGE_SECONDS)
        processes.signal_all(self.pbx, signal.SIGCONT)

    def split(self):
        with self.split_apart():
            time.sleep(OUTAGE_SECONDS)

    def cut_standby(self):
        with self.internet.unplugged(self.standby.host):
            time.sleep(OUTAGE_SECONDS)

    def cut_both(self):
        with self.internet.unplugged(self.pbx.host):
            self.cut_standby()
