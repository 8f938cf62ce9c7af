"""A softphone: baresip. It answers by itself, plays a tone, and records what it hears."""

import array
import contextlib
import json
import re
import socket
import subprocess
from contextlib import nullcontext

from rig.ports import HOST, free_address, free_port
from rig.tones import PIECE_S, RATE, has_tone, wav_of, waves
from rig.waiting import wait_for

# The share of the energy that a tone must have, and its lowest RMS amplitude.
SHARE, LOUD = 0.5, 212
AMPLITUDE = 9800
WAV_HEADER_BYTES = 44

CONFIG = """\
sip_listen {address}
audio_source aufile,{folder}/tone.wav
audio_player aubridge,speaker
audio_alert aubridge,ringer
snd_path {folder}
statmode_default off
rtcp_mux {mux}
ctrl_tcp_listen 127.0.0.1:{control}
module_path /usr/lib/baresip/modules
module g711.so
module srtp.so
module ice.so
module sndfile.so
module aufile.so
module aubridge.so
module uuid.so
module_app account.so
module_app menu.so
module_app ctrl_tcp.so
"""


class Softphone:
    """A subclass says where it runs."""

    config, control, inside, stop_seconds = CONFIG, 4444, nullcontext, 60

    def __init__(self, name, folder, login, tone, seconds):
        """Its tone lasts for `seconds` in each call."""
        self.name, self.folder, self.login, self.tone = name, folder, login, tone
        self.process, self.line_count = None, 1
        second = [round(AMPLITUDE * value) for value in waves(tone)[0]]
        (folder / "tone.wav").write_bytes(wav_of(second, seconds + 1))

    def sip_address(self, family):
        raise NotImplementedError

    def spawn(self, command):
        """Starts a shell command, with its output in phone.log."""
        raise NotImplementedError

    def start(self, server, **options):
        """Like `register`, but insists on success, and returns the phone."""
        status = self.register(server, **options)
        assert status == 200, f"{self.name} cannot register: {status}"
        return self

    def register(self, server, transport="udp", backup=None, **account):
        """Starts or restarts the phone, and returns the final status of its REGISTER.

        With `backup`, it has a second line on that server: see `select_line`.
        `account` has further parameters of baresip, such as `mediaenc="srtp"`.
        """
        self.stop()
        family = 6 if server[0] == "[" else 4
        # Browsers multiplex RTCP, and desk phones do not.
        mux = "yes" if account.get("medianat") == "ice" else "no"
        places = {"address": self.sip_address(family), "control": self.control}
        config = self.config.format(folder=self.folder, mux=mux, **places)
        # It takes a second of CPU time to generate a key, so only those load it that need it.
        if account.get("mediaenc") == "dtls_srtp":
            config += "module dtls_srtp.so\n"
        if (certificate := self.folder / "tls.pem").exists():
            config += f"sip_certificate {certificate}\n"
        (self.folder / "config").write_text(config)
        account = {
            "auth_pass": self.login["password"],
            "regint": 3600,
            "answermode": "auto",
            "audio_codecs": "pcmu,pcma",
        } | account
        user = f"<sip:{self.login['username']}@{self.login['realm']};transport={transport}>"
        parameters = "".join(f";{name}={value}" for name, value in account.items())
        lines = [
            f'{user};outbound="sip:{proxy};transport={transport}"{parameters}\n'
            for proxy in filter(None, [server, backup])
        ]
        self.line_count = len(lines)
        (self.folder / "accounts").write_text("".join(lines))
        self.process = self.spawn(f"stdbuf -oL baresip -{family} -s -f {self.folder}")
        final = re.compile(r"SIP/2.0 (?!1|401)(\d+) .*\n(?:.+\n)*CSeq: \d+ REGISTER")
        return int(wait_for(f"{self.name} gets an answer", lambda: final.search(self.log))[1])

    def stop(self):
        """Unregisters and quits."""
        if self.process:
            self.process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.process.wait(self.stop_seconds)
            self.process.kill()

    @property
    def log(self):
        """What baresip has printed, including all SIP messages."""
        return (self.folder / "phone.log").read_text(errors="replace")

    def do(self, command, parameters=""):
        """Runs a command of baresip, whose control socket speaks JSON in netstrings."""
        request = json.dumps({"command": command, "params": parameters}).encode()
        with self.inside():
            link = socket.create_connection(("127.0.0.1", self.control), 10)
        with link, link.makefile("rb") as answers:
            link.sendall(b"%d:%s," % (len(request), request))
            while True:
                size = b""
                while (digit := answers.read(1)).isdigit():
                    size += digit
                answer = json.loads(answers.read(int(size) + 1)[:-1], strict=False)
                if answer.get("response"):
                    return answer.get("data", "")

    def _lines(self):
        return [line for line in self.do("reginfo").splitlines() if "sip:" in line]

    def lines(self):
        """Whether each line is registered, as far as the phone knows."""
        return ["OK" in line for line in self._lines()]

    def select_line(self):
        """Selects the first registered line, like Snom's failover identity. Returns its index."""
        first = next((index for index, is_up in enumerate(self.lines()) if is_up), 0)
        if not self._lines()[first].startswith(">"):
            self.do("uanext")
        return first

    def reinvite(self):
        """Sends a new offer. Holding would do that too, but it ends baresip's recording."""
        mark = len(self.log)
        self.do("reinvite")
        wait_for(f"{self.name} gets an answer", lambda: "ACK sip:" in self.log[mark:])

    def _calls(self):
        """Selects the line that has a call, if any: baresip's commands apply to that line only."""
        for _ in range(self.line_count):
            if "sip:" in (calls := self.do("listcalls")) or self.line_count == 1:
                break
            self.do("uanext")
        return calls

    def is_talking(self):
        return "ESTABLISHED" in self._calls()

    def is_idle(self):
        return "sip:" not in self._calls()

    def recorded(self):
        """The size of each recording of what the phone has received."""
        return {file: file.stat().st_size for file in self.folder.glob("*-dec.wav")}

    def heard(self, tone, since=None):
        """For how many seconds it has heard a tone, since `recorded` returned `since`."""
        size, pieces = 2 * int(RATE * PIECE_S), 0
        for file in self.recorded():
            data = file.read_bytes()[max((since or {}).get(file, 0), WAV_HEADER_BYTES) :]
            for start in range(0, len(data) - size, size):
                piece = array.array("h", data[start : start + size])
                pieces += has_tone(piece, tone, SHARE, LOUD)
        return pieces * PIECE_S


class LocalPhone(Softphone):
    """A registered phone on loopback. It writes text messages to its `contact`."""

    # stdio prints the text messages.
    config = f"{CONFIG}module stdio.so\nmodule_app contact.so\n"
    config += f"net_interface {HOST}\ndns_server {HOST}:9\ncall_max_calls 4\n"
    # Its switch may be dead.
    stop_seconds = 5

    def __init__(self, folder, login, switch, tone, contact=None, transport="udp"):
        folder.mkdir(parents=True)
        super().__init__(login["username"], folder, login, tone, 600)
        (folder / "contacts").write_text(f"<sip:{contact}@{login['realm']}>\n" if contact else "")
        self.control = free_port()
        self.start(switch.sip, transport=transport, regint=120)

    def sip_address(self, family):
        return free_address(HOST)

    def spawn(self, command):
        line = f"exec {command} >phone.log 2>&1"
        (self.folder / "phone.log").write_text("")
        return subprocess.Popen(line, shell=True, stdin=subprocess.PIPE, cwd=self.folder)

    def write(self, text):
        """Sends a text message to its contact."""
        self.do("message", text)

    @property
    def texts(self):
        """The sender and the text of each text message that has come."""
        return re.findall(r'sip:([^@\s]*)@\S*: "(.*)"', self.log)

    def hang_up(self):
        """Ends all calls."""
        for _ in range(4):
            if "in progress" not in self.do("hangup") and not self.is_talking():
                break

    def forget(self):
        """Deletes the recordings of earlier calls."""
        for file in self.folder.glob("dump-*.wav"):
            file.unlink()
