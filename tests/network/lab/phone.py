"""A softphone on a host of its own, with a unique tone."""

from rig.softphone import Softphone


class Phone(Softphone):
    def __init__(self, host, login, seconds=300):
        self.host, self.inside = host, host.inside
        # Above all call progress tones.
        tone = 700 + 70 * host.lab.hosts.index(host)
        super().__init__(host.name, host.folder, login, tone, seconds)

    def sip_address(self, family):
        return f"[{self.host.ip6}]:5060" if family == 6 else f"{self.host.ip}:5060"

    def spawn(self, command):
        return self.host.start("phone", command)

    def accept_tls(self):
        """Gives it a certificate, without which nobody can open a connection to it."""
        self.host.sh("""openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \\
            -subj /CN=phone -keyout tls.key -out tls.pem; cat tls.key >>tls.pem""")
