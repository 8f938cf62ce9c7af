"""A second softphone, Linphone, with the commands of `Phone` that both have."""

import os

from rig.waiting import wait_for

from .phone import Phone

CONFIG = """\
[sip]
sip_port=5060
sip_tcp_port=5060
sip_tls_port=-1
use_ipv6=0
default_proxy=0
verify_server_certs=0
verify_server_cn=0
media_encryption={encryption}
[sound]
echocancellation=0
[proxy_0]
reg_proxy=<{server}>
reg_route=<{server};lr>
reg_identity=sip:{username}@{realm}
reg_expires=600
reg_sendregister=1
publish=0
[auth_info_0]
username={username}
passwd={password}
"""


class Linphone(Phone):
    def start(self, server, transport="udp", mediaenc=None):
        server, encryption = f"sip:{server};transport={transport}", "srtp" if mediaenc else "none"
        config = CONFIG.format_map(self.login | {"server": server, "encryption": encryption})
        (self.folder / "rc").write_text(config)
        (self.folder / ".local/share/linphone").mkdir(parents=True)
        os.mkfifo(self.folder / "commands")
        self.process = self.host.start("phone", "linphonec -a -c rc <>commands")
        wait_for(
            f"{self.name} registers",
            lambda: self.type("status register") or "registered, identity" in self.log,
            pause_s=1,
        )
        # What is typed before it has started gets lost.
        self.type("soundcard use files")
        self.type(f"play {self.folder}/tone.wav")
        self.type(f"record {self.folder}/call-dec.wav")
        return self

    def type(self, line):
        # Opening it only for writing would wait for a reader.
        commands = os.open(self.folder / "commands", os.O_RDWR)
        os.write(commands, f"{line}\n".encode())
        os.close(commands)

    def do(self, command, parameters=""):
        lines = {"dial": f"call sip:{parameters}@{self.login['realm']}", "hangup": "terminate all"}
        self.type(lines[command])

    def is_talking(self):
        return self.log.rfind(" connected.") > self.log.rfind(" ended (")

    def is_idle(self):
        return not self.is_talking()
