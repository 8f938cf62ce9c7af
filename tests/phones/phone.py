"""A SIP phone without a window: baresip, which plays a tone and records what it hears."""

import itertools
import json
import math
import random
import re
import socket
import subprocess
import wave

from sound import heard
from waiting import wait_for

CONFIG = """\
poll_method epoll
sip_listen 127.0.0.1:{port}
net_interface 127.0.0.1
call_max_calls 4
dns_server 127.0.0.1:9
audio_source aufile,{folder}/tone.wav
audio_player aubridge,null
audio_alert aubridge,null
ausrc_srate 8000
auplay_srate 8000
ausrc_channels 1
auplay_channels 1
module_path {modules}
module stdio.so
module g711.so
module sndfile.so
module aufile.so
module aubridge.so
module_tmp uuid.so
module_tmp account.so
module_app contact.so
module_app menu.so
module_app ctrl_tcp.so
statmode_default off
ctrl_tcp_listen 127.0.0.1:{control}
snd_path {folder}/heard
"""

UDP = socket.SOCK_DGRAM

MODULES = "/usr/lib/baresip/modules"


class Phone:
    """A registered phone, which answers by itself."""

    def __init__(self, folder, login, switch, tone, contact=None):
        self.folder = folder
        self.tone = tone
        self.name = login["username"]
        (folder / "heard").mkdir(parents=True)
        write_tone(folder / "tone.wav", tone)
        port, self.control = free_port(), free_port()
        config = CONFIG.format(port=port, control=self.control, folder=folder, modules=MODULES)
        (folder / "config").write_text(config)
        (folder / "contacts").write_text(f"<sip:{contact}@{login['realm']}>\n" if contact else "")
        (folder / "accounts").write_text(
            f'<sip:{login["username"]}@{login["realm"]}>;outbound="sip:{switch.sip}"'
            f";auth_user={login['username']};auth_pass={login['password']}"
            ";answermode=auto;regint=120;audio_codecs=pcmu,pcma;mwi=no\n"
        )
        self.log = folder / "log"
        self.process = subprocess.Popen(
            ["baresip", "-4", "-f", folder, "-v"],
            stdin=subprocess.PIPE,
            stdout=self.log.open("wb"),
            stderr=subprocess.STDOUT,
            cwd=folder,
        )
        wait_for(f"{self.name} registers", lambda: "200 OK" in self.log.read_text(errors="replace"))

    def command(self, command, parameters=""):
        """Runs a command of baresip, such as `dial`, and returns its answer."""
        request = {"command": command, "params": parameters, "token": "t"}
        request = json.dumps(request).encode()
        with socket.create_connection(("127.0.0.1", self.control), 5) as connection:
            connection.sendall(b"%d:%s," % (len(request), request))
            received = b""
            while True:
                head, colon, rest = received.partition(b":")
                if colon and len(rest) > int(head):
                    received = rest[int(head) + 1 :]
                    answer = json.loads(rest[: int(head)])
                    if answer.get("response"):
                        return answer.get("data", "")
                    continue
                more = connection.recv(65536)
                if not more:
                    return ""
                received += more

    def write(self, text):
        """Sends a text message to its contact."""
        self.command("message", text)

    @property
    def texts(self):
        """The sender and the text of each text message that has come."""
        log = self.log.read_text(errors="replace")
        return re.findall(r'sip:([^@\s]*)@\S*: "(.*)"', log)

    def is_talking(self):
        """Whether a call is up."""
        return "ESTABLISHED" in self.command("listcalls").upper()

    def hang_up(self):
        """Ends all calls."""
        for _ in range(4):
            if "in progress" not in self.command("hangup") and not self.is_talking():
                break

    def forget(self):
        """Deletes the recordings of earlier calls."""
        for file in (self.folder / "heard").glob("*.wav"):
            file.unlink()

    def heard(self, tone):
        """For how many seconds the phone has heard a tone, in all calls since `forget`."""
        files = (self.folder / "heard").glob("*-dec.wav")
        return sum(heard(file, tone) for file in files)

    def stop(self):
        """Ends the program."""
        self.process.terminate()
        try:
            self.process.wait(5)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()


# Below the RTP ports and the ephemeral ones, which a connection may take before ours is bound.
PORTS = itertools.cycle(random.sample(range(10_000, 16_000, 2), 3_000))


def free_port():
    """A port that is free for UDP and TCP, like the next one, which baresip takes for TLS."""
    while True:
        port = next(PORTS)
        with socket.socket() as tcp, socket.socket() as tls, socket.socket(type=UDP) as udp:
            try:
                tcp.bind(("127.0.0.1", port))
                udp.bind(("127.0.0.1", port))
                tls.bind(("127.0.0.1", port + 1))
            except OSError:
                continue
            return port


def write_tone(path, tone):
    """Writes ten minutes of a tone."""
    rate = 8000
    # A second holds whole periods, because the frequencies are whole numbers.
    second = [round(9000 * math.sin(2 * math.pi * tone * i / rate)) for i in range(rate)]
    samples = b"".join(sample.to_bytes(2, "little", signed=True) for sample in second)
    with wave.open(str(path), "wb") as file:
        file.setnchannels(1)
        file.setsampwidth(2)
        file.setframerate(rate)
        file.writeframes(samples * 600)
