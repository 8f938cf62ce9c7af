"""Calls between two softphones of the same kind, so that each kind is both caller and callee."""

from rig.waiting import wait_for

from .ears import PhoneEar

LAN = ["baresip udp", "baresip tls srtp", "linphone udp"]
NAT = ["baresip udp nat", "baresip tls nat", "linphone tcp nat"]


class Softphones:
    def __init__(self, firm, kinds, seconds=900):
        """The calls can last for `seconds`."""
        self.pairs = {kind: [firm.softphone(kind, seconds) for _ in range(2)] for kind in kinds}
        self.ears = {}
        for kind, (caller, callee) in self.pairs.items():
            self.dial(kind)
            self.ears[kind] = [PhoneEar(caller, callee), PhoneEar(callee, caller)]

    def dial(self, kind):
        caller, callee = self.pairs[kind]
        caller.do("dial", callee.extension)
        wait_for(f"{kind} connects", caller.is_talking)

    def send_digits(self, kind):
        """Asserts that DTMF gets through in both directions. Only baresip reports it."""
        pair = self.pairs[kind]
        for sender, receiver in (pair, pair[::-1]):
            mark = len(receiver.log)
            sender.do("sndcode", "5")
            wait_for(f"{kind} gets DTMF", lambda it=receiver, at=mark: "'5'" in it.log[at:], 5)

    def hang_up(self, kind, seconds=10):
        """Asserts that the callee learns of it in time."""
        caller, callee = self.pairs[kind]
        caller.do("hangup")
        wait_for(f"{kind} gets the BYE", callee.is_idle, seconds)

    def wait_for_tcp(self, switch):
        """After an outage, each kernel resends on a timer that has doubled meanwhile. Until then,
        the outage lasts for that connection."""
        ports = " or ".join(f"{end}port = :{port}" for end in "sd" for port in (5060, 5061))
        for host in [switch, *(phone.host for pair in self.pairs.values() for phone in pair)]:
            wait_for(
                f"TCP resumes on {host.name}",
                lambda it=host: "backoff:" not in it.sh(f"ss -tin state established '{ports}'"),
            )

    def close(self):
        for kind, pair in self.pairs.items():
            for phone, ear in zip(pair, self.ears[kind], strict=True):
                ear.close()
                phone.do("hangup")
