"""An emulated router with OpenWrt, between the lab's internet and a LAN: see tests/README.md."""

import contextlib
import json
import os
import re
import shlex
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rig.waiting import wait_for

from .internet import PUBLIC, Gateway
from .pbx import Pbx

MACHINE = Path(os.environ.get("FIPPLE_OPENWRT", "/nonexistent"))
LAN, SHELL_PORT = "192.168.1", 2323

# An emulated processor on a busy machine.
BOOT_SECONDS = COMMAND_SECONDS = 300


class Site(Gateway):
    """The cables around the router. This host itself is a laptop on the LAN."""

    def __init__(self, internet, number):
        super().__init__(internet.lab, "site", LAN, None)
        internet.connect(self, number)
        self.sh(f"""ip addr flush eth0; ip addr flush lan; ip addr add {LAN}.2/24 dev lan
                    sysctl -q net.ipv4.ip_forward=0
                    ip link add wan type bridge; ip link set wan up; ip link set eth0 master wan
                    for side in wan lan; do
                        ip tuntap add dev ${{side}}0 mode tap
                        ip link set ${{side}}0 master $side up
                    done""")

    def cut(self):
        self.sh("ip link set eth0 nomaster")

    def heal(self):
        self.sh("ip link set eth0 master wan")

    @contextlib.contextmanager
    def without_rtp(self):
        """Keeps the phones' audio from the router during the block."""
        self.sh("""nft 'table bridge quiet { chain packets {
                       type filter hook forward priority 0; oifname lan0 udp dport >= 16384 drop
                   }; }'""")
        yield
        self.sh("nft delete table bridge quiet")


class OpenWrt(Pbx):
    """It has the commands of a `Pbx`, as root."""

    ip = f"{LAN}.1"

    def __init__(self, internet, number):
        self.host, self.qemu = Site(internet, number), None
        self.disk, self.usb = self.host.folder / "root.img", self.host.folder / "usb.img"
        self.host.sh(f"mkfs.ext4 -q {self.usb} 64M")
        self.flash()

    def flash(self):
        """Installs the firmware anew, and connects it to the internet."""
        self.power_off()
        subprocess.run(["cp", "--sparse=always", MACHINE / "root.img", self.disk], check=True)
        self.power_on()
        self.sh(f"""uci set network.wan.ipaddr={self.host.ip}
                    uci set network.wan.gateway={PUBLIC}.1
                    uci add_list network.wan.dns={PUBLIC}.1
                    uci commit; ubus call network reload""")

    def power_on(self, has_time=True):
        """Without `has_time`, neither a battery nor NTP sets its clock."""
        places = {"machine": MACHINE, "disk": self.disk, "wan": "wan0", "lan": "lan0"}
        lines = (MACHINE / "qemu-arguments").read_text().splitlines()
        words = ["qemu-system-mipsel", *(line.format(**places) for line in lines)]
        words += ["-drive", f"file={self.usb},format=raw,if=none,id=usb"]
        words += ["-device", "virtio-blk-pci,drive=usb,addr=0x15"]
        words += [] if has_time else ["-rtc", "base=2000-01-01"]
        self.qemu = self.host.start("console", shlex.join(words))
        wait_for("the router boots", lambda: self.sh("echo up"), BOOT_SECONDS, despite=OSError)

    def power_off(self):
        if self.qemu:
            self.qemu.kill()
            self.qemu.wait()

    def sh(self, script, check=True):
        with self.host.inside():
            shell = socket.create_connection((self.ip, SHELL_PORT), 5)
        with shell, shell.makefile(errors="replace") as output:
            shell.settimeout(COMMAND_SECONDS)
            command = f"cd /root; sh -ec {shlex.quote(script)} </dev/null 2>&1"
            shell.sendall(f'{command}; printf "\\nSTATUS $?\\n"; exit\n'.encode())
            printed = "".join(iter_until(output, "STATUS "))
        text, status = re.fullmatch(r"(?s)(.*)STATUS (\d+)\n", printed).groups()
        assert not check or status == "0", f"{script}\n{text}"
        return text.strip()

    def json(self, words, check=True):
        return json.loads(self.sh(f"fipple {words} --json 2>/dev/null", check))

    @contextlib.contextmanager
    def connected(self, command):
        """Yields the other end of the `nc` that stands for {} in a command on the router."""
        with self.host.inside():
            listener = socket.create_server((f"{LAN}.2", 0))
        with listener, ThreadPoolExecutor() as pool:
            listener.settimeout(COMMAND_SECONDS)
            done = pool.submit(self.sh, command.format("nc {} {}".format(*listener.getsockname())))
            with listener.accept()[0] as link:
                yield link
            done.result()

    def put(self, path, data):
        with self.connected(f"{{}} >{path}") as link:
            link.sendall(data)

    def get(self, path):
        with self.connected(f"{{}} <{path}") as link, link.makefile("rb") as file:
            return file.read()

    def pid(self, process):
        """That of the `node`, the `keeper` or `freeswitch`; empty if it is not running."""
        if process == "freeswitch":
            return self.sh("pidof freeswitch", check=False)
        instance = f"@.fipple.instances.{process}.pid"
        return self.sh(f"ubus call service list | jsonfilter -qe {instance}", check=False)

    def memory(self, process, field="Pss"):
        """Its resident bytes. A page that processes share is divided among them."""
        summary = self.sh(f"cat /proc/{self.pid(process)}/smaps_rollup")
        return int(re.search(rf"(?m)^{field}: +(\d+)", summary)[1]) * 1024

    def drop_unused_pages(self):
        """Linux keeps what has only run at the start, for as long as it has room."""
        # Unlike a disk, a router's flash is not read ahead.
        self.sh("echo 0 >/sys/block/vda/queue/read_ahead_kb")
        self.sh("echo 64M >/sys/fs/cgroup/memory.reclaim", check=False)

    def written_bytes(self):
        return int(self.sh("sync; cat /sys/block/vda/stat").split()[6]) * 512


def iter_until(lines, start):
    """Up to the line with this start. A daemon may keep the connection open."""
    for line in lines:
        yield line
        if line.startswith(start):
            return
    raise ConnectionError("the router has closed its shell")
