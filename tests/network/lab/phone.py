"""A softphone: baresip on a host of its own. It answers by itself, and plays a unique tone."""

import array
import json
import re
import socket

from sound import PIECE, has_tone
from waiting import wait_for

RATE = 8000
WAV_HEADER_BYTES = 44

CONFIG = """\
sip_listen {address}:5060
audio_source aufile,{folder}/tone.wav
audio_player aubridge,speaker
audio_alert aubridge,ringer
snd_path {folder}
statmode_default off
rtcp_mux {mux}
ctrl_tcp_listen 127.0.0.1:4444
module_path /usr/lib/baresip/modules
module g711.so
module srtp.so
module dtls_srtp.so
module ice.so
module sndfile.so
module aufile.so
module aubridge.so
module uuid.so
module_app account.so
module_app menu.so
module_app ctrl_tcp.so
"""


class Phone:
    # Of its recordings, which follows from the codec.
    rate = RATE

    def __init__(self, host, login, seconds=300):
        """Its tone lasts for `seconds` in each call."""
        self.host, self.login, self.name, self.folder = host, login, host.name, host.folder
        # Above all call progress tones.
        self.tone = 700 + 70 * host.lab.hosts.index(host)
        self.process, self.line_count = None, 1
        tone = f"synth 1 sine {self.tone} vol 0.3 repeat {seconds}"
        host.sh(f"sox -r {RATE} -n -b 16 tone.wav {tone}")

    def accept_tls(self):
        """Gives it a certificate, without which nobody can open a connection to it."""
        self.host.sh("""openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \\
            -subj /CN=phone -keyout tls.key -out tls.pem; cat tls.key >>tls.pem""")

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
        family, address = (6, f"[{self.host.ip6}]") if server[0] == "[" else (4, self.host.ip)
        # Browsers multiplex RTCP, and desk phones do not.
        mux = "yes" if account.get("medianat") == "ice" else "no"
        config = CONFIG.format(address=address, folder=self.folder, mux=mux)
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
        self.process = self.host.start("phone", f"stdbuf -oL baresip -{family} -s -f {self.folder}")
        final = re.compile(r"SIP/2.0 (?!1|401)(\d+) .*\n(?:.+\n)*CSeq: \d+ REGISTER")
        return int(wait_for(f"{self.name} gets an answer", lambda: final.search(self.log))[1])

    def stop(self):
        """Unregisters and quits."""
        if self.process:
            self.process.terminate()
            self.process.wait(60)

    @property
    def log(self):
        """What baresip has printed, including all SIP messages."""
        return (self.folder / "phone.log").read_text(errors="replace")

    def do(self, command, parameters=""):
        """Runs a command of baresip, whose control socket speaks JSON in netstrings."""
        request = json.dumps({"command": command, "params": parameters}).encode()
        with self.host.inside():
            link = socket.create_connection(("127.0.0.1", 4444), 10)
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

    def heard(self, other, since):
        """For how many seconds it has heard another phone, since `recorded` returned `since`."""
        size, pieces = 2 * int(self.rate * PIECE), 0
        for file in self.recorded():
            data = file.read_bytes()[max(since.get(file, 0), WAV_HEADER_BYTES) :]
            for start in range(0, len(data) - size, size):
                piece = array.array("h", data[start : start + size])
                pieces += has_tone(piece[:: self.rate // RATE], RATE, other.tone)
        return pieces * PIECE
