"""An office on a public network, with scripted phones, softphones and a prepaid trunk."""

import itertools
import socket
import time

from rig.media import STUDIO
from rig.waiting import wait_for

from . import ears
from .internet import PUBLIC, Router
from .linphone import Linphone
from .office import Office
from .phone import Phone
from .strict import StrictPeer

# Where phones and carriers reach the switch.
ADDRESS = f"{PUBLIC}.10"

# How often baresip registers over TLS behind NAT.
REGISTER_SECONDS = 120

REALM, PASSWORD = "office.example", "only-in-this-lab"
MOBILE, CUSTOMER = "+13125559177", "+491701111111"

# The top-up, in USD. A second of an outside call costs a cent.
PAID = 500


class Firm:
    """Use it in a `with` block."""

    def __init__(self, internet, pbx):
        self.internet, self.office = internet, Office(pbx)
        self.host, self.home = internet.host("peers", 20), None
        self.numbers, self.peers = itertools.count(201), []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        ears.EARS.clear()
        for peer in self.peers:
            peer.has_power = False
            peer.forget()

    @property
    def pbx(self):
        return self.office.pbx

    def add(self, collection, **fields):
        return {"id": self.office.rest("PUT", collection, {"name": collection, **fields})["id"]}

    def flow(self, numbers, module, data, children=None):
        flow = {"module": module, "data": data, "children": children or {}}
        self.add("callflows", numbers=numbers, flow=flow)

    def device(self, **fields):
        """Adds a device with an extension and a DID. Returns the extension and the device."""
        number = str(next(self.numbers))
        login = {"username": number, "password": PASSWORD}
        device = self.add("devices", name=number, sip=login, **fields)
        self.flow([number, f"+13125550{number}"], "device", {**device, "timeout": 120})
        return number, device

    def phone(self, sound, host=None, **fields):
        """A registered scripted phone. `sound` is a name of `media.SOUNDS`."""
        number, device = self.device(**fields)
        login = {"realm": REALM, "password": PASSWORD}
        peer = StrictPeer(host or self.host, sound, number, (ADDRESS, 5060), **login)
        peer.device = device
        self.peers.append(peer)
        return peer.register()

    def softphone(self, kind, seconds):
        """`kind` has words such as `linphone tls srtp nat`. Its tone lasts for `seconds`."""
        words = kind.split()
        encryption = {"enforce_security": "srtp" in words}
        number, _ = self.device(media={"encryption": encryption})
        if "nat" in words:
            self.home = self.home or Router(self.internet, "home", 30, "192.168.7")
        network = self.home if "nat" in words else self.internet
        host = network.host(f"phone{number}", int(number) - 100)
        login = {"username": number, "password": PASSWORD, "realm": REALM}
        phone = (Linphone if "linphone" in words else Phone)(host, login, seconds)
        phone.extension = number
        if "tls" in words:
            phone.accept_tls()
        options = {"mediaenc": "srtp-mand"} if "srtp" in words else {}
        if words[0] == "baresip" and {"nat", "tls"} <= set(words):
            options["regint"] = REGISTER_SECONDS
        server = f"{ADDRESS}:{5061 if 'tls' in words else 5060}"
        return phone.start(server, transport=words[1], **options)

    def trunk(self, name, sound, host, flags=""):
        peer = StrictPeer(host, sound, name, (ADDRESS, 5080))
        self.peers.append(peer)
        self.pbx.fipple(f"carrier add Office {name} --server {peer.address} {flags}")
        wait_for(f"the switch has {name}", lambda: peer.address in self.pbx.api("sofia status"))
        return peer

    def equip(self):
        """Gives a managed switch TLS, hold music, and a prepaid trunk that also takes 911."""
        pbx = self.pbx
        # The ears understand only 8 kHz.
        pbx.fipple("switch set --codecs PCMU,PCMA")
        pbx.sh("""openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 60 \\
            -subj /CN=pbx -keyout pbx.key -out pbx.pem -addext subjectAltName=DNS:pbx.test \\
            -addext basicConstraints=CA:false""")
        files = {"certificate": pbx.sh("cat pbx.pem"), "private_key": pbx.sh("cat pbx.key")}
        pbx.rest("PUT", "https", {"name": "pbx.test", **files})
        wait_for("the switch serves TLS", self.has_tls, 60)

        music = self.add("media")["id"]
        key = (pbx.data / "admin.key").read_text().strip()
        path = f"accounts/{self.office.id}/media/{music}/raw"
        headers = {"X-Auth-Token": key, "Content-Type": "audio/wav"}
        assert pbx.request("POST", path, STUDIO.file("music", 20), headers)[0] < 300
        pbx.rest("PATCH", f"accounts/{self.office.id}", {"music_on_hold": {"media_id": music}})

        self.carrier = self.trunk("telco", "mobile", self.host)
        pbx.set_emergency_gateway("telco")
        pbx.sh("printf 'Destination,Prefix,Rate USD,Increment\\nUS,1,0.60,1/1\\n' > rates.csv")
        pbx.fipple("rates import rates.csv --deck retail --for Office --yes")
        pbx.fipple("credit enable Office")
        pbx.fipple(f"credit pay Office {PAID} --id first")
        # A queue's first caller would wait for it, and copying is slow on a busy machine.
        copies = pbx.data / "switch" / "recordings"
        wait_for("the switch has the music", lambda: any(copies.glob("fipple-*.wav")), 180)
        wait_for("the switch has the credit", self.has_credit)
        return self

    def has_tls(self):
        problems = self.pbx.json("switch show")["status"]["problems"]
        with self.host.inside(), socket.socket() as probe:
            probe.settimeout(1)
            is_open = not probe.connect_ex((ADDRESS, 5061))
        return is_open and all(problem["key"] != "switch_restart" for problem in problems)

    def has_credit(self):
        time.sleep(0.5)
        return any(pot["state"] == "open" for pot in self.pbx.json("credit show Office")["pots"])

    def customer_calls(self, phone, caller=CUSTOMER):
        return self.carrier.call(f"+13125550{phone.user}", caller=caller, plays="customer")

    def hang_up(self):
        for peer in self.peers:
            peer.forget()


def answered(call, seconds=20):
    wait_for(f"{call.number} answers", lambda: call.status, seconds, 0.05)
    assert call.is_up(), f"{call.number} answers {call.progress}"
    return call


def connect(call, callee, seconds=20):
    """Waits until a peer has answered this call. Returns both sides."""
    return answered(call, seconds), answered(callee.gets_call(seconds))
