"""Linphone and Twinkle on loopback. With a password they are phones, and without one trunks."""

import os
import re
import subprocess
import threading
import time
from contextlib import suppress

from rig.media import PACKET, PACKET_S, SOUNDS
from rig.ports import HOST, free_port
from rig.softphone import WAV_HEADER_BYTES, Softphone
from rig.waiting import wait_for

LINPHONE = """\
[sip]
sip_port={port}
sip_tcp_port=0
sip_tls_port=0
use_ipv6=0
auto_net_state_mon=0
register_only_when_network_is_up=0
default_proxy=0
{settings}
[rtp]
audio_rtp_port={rtp}
[sound]
echocancellation=0
[proxy_0]
reg_proxy=<sip:{server}>
reg_route=<sip:{server};lr>
reg_identity=sip:{username}@{realm}
reg_sendregister={registers:d}
[auth_info_0]
username={username}
passwd={password}
"""

# Its speech filters would remove the tone.
TWINKLE_USER = """\
user_name={username}
user_domain={realm}
auth_name={username}
auth_pass={password}
outbound_proxy={server}
sip_transport=udp
register_at_startup=no
pres_publish_startup=no
speex_dsp_vad=no
speex_dsp_agc=no
speex_dsp_nrd=no
{settings}
"""

TWINKLE_SYSTEM = """\
sip_port={port}
rtp_port={rtp}
dev_speaker=alsa:speaker
dev_mic=alsa:microphone
validate_audio_dev=no
play_ringtone=no
play_ringback=no
"""

ALSA = """\
pcm.speaker {{ type file; slave.pcm null; file "|cat >>{folder}/call-dec.wav" }}
pcm.microphone {{ type file; slave.pcm null; file /dev/null; infile "{folder}/microphone" }}
"""


class Stack(Softphone):
    """It plays the tone of the party `name`, and reads commands from its standard input."""

    def __init__(self, name, folder, login, server, settings):
        super().__init__(name, folder, login, SOUNDS[name][0], 60)
        port = free_port()
        self.address = f"{HOST}:{port}"
        values = login | {"folder": folder, "server": server, "port": port, "rtp": free_port()}
        values["registers"] = bool(login["password"])
        values["settings"] = "\n".join(f"{key}={value}" for key, value in settings.items())
        for path, template in self.files.items():
            (folder / path).parent.mkdir(exist_ok=True)
            (folder / path).write_text(template.format_map(values))

    def spawn(self, command):
        env = os.environ | {"HOME": str(self.folder)}
        with (self.folder / "phone.log").open("w") as log:
            streams = {"stdin": subprocess.PIPE, "stdout": log, "stderr": log, "bufsize": 0}
            self.process = subprocess.Popen(command.split(), cwd=self.folder, env=env, **streams)

    def stop(self):
        self.process.kill()
        self.process.communicate()

    def type(self, line):
        self.process.stdin.write(f"{line}\n".encode())

    def run(self, line, reply):
        mark = len(self.log)
        self.type(line)
        wait_for(f"{line} prints {reply}", lambda: re.search(reply, self.log[mark:]), 10)

    def dial(self, number):
        self.type(f"call sip:{number}@{self.login['realm']}")

    def traced(self, pattern):
        """The matches in its SIP trace."""
        return re.findall(pattern, (self.folder / self.trace).read_text(errors="replace"))

    def hears(self, sound):
        since, [tone] = self.recorded(), SOUNDS[sound]
        wait_for(f"{self.name} hears {sound}", lambda: self.heard(tone, since) >= 1, 10)


class Linphone(Stack):
    files, trace = {"rc": LINPHONE}, "trace.log"

    def start(self):
        (self.folder / ".local/share/linphone").mkdir(parents=True)
        self.spawn(f"linphonec -c rc -d 6 -l {self.trace}")
        # What is typed before it has started gets lost.
        ready = "registered, identity" if self.login["password"] else "registered="
        wait_for("Linphone is ready", lambda: self.type("status register") or ready in self.log)
        self.type(f"soundcard use files\nplay {self.folder}/tone.wav")
        self.type(f"record {self.folder}/call-dec.wav")

    def hold(self):
        self.run("pause", "is now paused")

    def resume(self):
        self.run("resume", "Media streams established")


class Twinkle(Stack):
    files, trace = {".asoundrc": ALSA}, ".twinkle/twinkle.log"
    files |= {".twinkle/twinkle.cfg": TWINKLE_USER, ".twinkle/twinkle.sys": TWINKLE_SYSTEM}

    def start(self):
        os.mkfifo(self.folder / "microphone")
        self.spawn("twinkle-console")
        threading.Thread(target=self.speak, daemon=True).start()
        wait_for("Twinkle is ready", lambda: "Twinkle>" in self.log)
        if self.login["password"]:
            self.run("register", "registration succeeded")

    def speak(self):
        """Feeds the microphone in real time, because ALSA's null device has no clock."""
        pipe, due = os.open(self.folder / "microphone", os.O_RDWR | os.O_NONBLOCK), time.monotonic()
        # The tones are multiples of 50 Hz, so one packet can repeat.
        packet = (self.folder / "tone.wav").read_bytes()[WAV_HEADER_BYTES:][: 2 * PACKET]
        while self.process.poll() is None:
            with suppress(BlockingIOError):
                os.write(pipe, packet)
            due += PACKET_S
            time.sleep(max(0, due - time.monotonic()))
        os.close(pipe)

    def hold(self):
        self.run("hold", "re-INVITE successful")

    def resume(self):
        self.run("retrieve", "re-INVITE successful")
