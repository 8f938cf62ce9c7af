"""Emergency calls, which have to reach somebody whatever the gateways do."""

import time
from pathlib import Path
from urllib.parse import quote

from phones.account import ABROAD, MOBILE, OWN_GATEWAY
from rig.hearing import hears, talk
from rig.peer import RINGS, SILENT, Answer, Peer, forwards
from rig.waiting import wait_for

# How long a gateway may say nothing at all, in seconds.
SILENCE_S = 5

# FreeSWITCH itself stops calling after a minute.
PATIENCE_S = 62

GATEWAY = """<include>
  <gateway name="{name}">
    <param name="proxy" value="{address}"/>
    <param name="username" value="office"/>
    <param name="register" value="false"/>
    <param name="caller-id-in-from" value="true"/>
  </gateway>
</include>
"""


class Emergencies:
    """Gateways for emergency calls, which lead to scripted peers while the test runs."""

    def __init__(self, switch):
        self.switch = switch
        self.site = switch.ask("global_getvar fipple_emergency_gateway")
        self.folder = Path(switch.ask("global_getvar conf_dir"), "sip_profiles/external")
        self.peers = {}

    def problem(self):
        """Why the test cannot make emergency calls. They must never reach a real service."""
        if not self.site:
            return "dialplan/fipple/site.xml names no fipple_emergency_gateway"
        if not self.folder.is_dir():
            return f"{self.folder} is not on this machine"
        second = self.switch.ask("global_getvar fipple_second_emergency_gateway")
        for gateway in filter(None, [self.site, second]):
            if not self.file(gateway).exists() and self.has(gateway):
                return f"the switch has a real gateway {gateway}"
        return None

    def file(self, gateway):
        """The file with a gateway of this test."""
        return self.folder / f"fipple_test_{gateway}.xml"

    def start(self, company):
        """Adds the gateway of the switch's own site and that of another one, for one company."""
        for gateway, name in [(self.site, "ambulance"), (OWN_GATEWAY, "second ambulance")]:
            peer = Peer(name, "service", company.host, company.external)
            self.file(gateway).write_text(GATEWAY.format(name=gateway, address=peer.address))
            self.switch.ask(f"sofia profile external killgw {gateway}")
            self.peers[gateway] = peer
        wait_for("old gateways are gone", lambda: not any(map(self.has, self.peers)))
        self.switch.ask("sofia profile external rescan")
        wait_for("the switch has the gateways", lambda: all(map(self.has, self.peers)))
        company.ambulance, company.own_ambulance = self.peers.values()

    def has(self, gateway):
        """Whether the switch has a gateway."""
        return "Invalid" not in self.switch.ask(f"sofia xmlstatus gateway {gateway}")

    def stop(self):
        """Removes the gateways."""
        for gateway in self.peers:
            self.file(gateway).unlink()
            self.switch.ask(f"sofia profile external killgw {gateway}")


def sees(call, number):
    """The emergency service sees this number."""
    caller = call.request.header("From")
    assert f"sip:{number}@" in caller, f"the emergency service sees {caller}"


def at_reserve_switch(company):
    """The gateway of the phone's site is at another switch: this switch's own gets the call."""
    caller = company.phone("107").call("911")
    talk(caller, company.ambulance.gets_call())


def silent_gateway(company):
    """The gateway of the phone's site says nothing: another one gets the call after 5 s."""
    company.own_ambulance.script = SILENT
    began = time.monotonic()
    caller = company.phone("109").call("911")
    call = company.ambulance.gets_call(within=SILENCE_S + 3)
    waited = time.monotonic() - began
    assert waited > SILENCE_S - 1, f"the gateway had only {waited:.1f} s"
    talk(caller, call)


def slow_gateway(company):
    """A gateway that has sent a 100 needs longer than that to ring: it keeps the call."""
    company.own_ambulance.script = [Answer(SILENCE_S + 5, 180), Answer(1, 200)]
    caller = company.phone("109").call("911")
    talk(caller, company.own_ambulance.gets_call(), within=SILENCE_S + 10)
    assert not company.ambulance.received, "another gateway got the call too"


def gateway_refuses_after_sound(company):
    """A gateway plays a ringing tone and then refuses the call: another one gets it."""
    sound = Answer(0.1, 183, sound="announcement")
    company.own_ambulance.script = [sound, Answer(2, 503)]
    caller = company.phone("109").call("911")
    talk(caller, company.ambulance.gets_call())


def patience(company):
    """Nobody answers for more than a minute: it rings on."""
    company.ambulance.script = [RINGS, Answer(PATIENCE_S, 200)]
    caller = company.phone("101").call("911")
    call = company.ambulance.gets_call()
    sees(call, company.account.number("site"))
    talk(caller, call, within=PATIENCE_S + 3)


def transferred_customer(company):
    """101 transfers a customer to 911, which sees the company's number and can call back."""
    desk = company.phone("101")
    customer = company.customer_calls()
    call = desk.gets_call()
    talk(customer, call)
    call.transfer("911")
    ambulance = company.ambulance.gets_call()
    talk(customer, ambulance)
    sees(ambulance, company.account.number("site"))


def beyond_limit(company):
    """All places for calls outside are taken: an emergency call needs none."""
    company.account.ask("POST", "limits", {"resource_consuming_calls": 1})
    company.account.wait_until_applied()
    try:
        talk(company.phone("101").call(MOBILE), company.carrier.gets_call())
        talk(company.phone("102").call("911"), company.ambulance.gets_call())
    finally:
        company.account.ask("POST", "limits", {})


def forwarded(company):
    """No phone can forward to 911: the customer reaches the mailbox."""
    company.phone("101").script = forwards("911")
    customer = company.customer_calls()
    hears(customer, "beep", 0.3)
    assert not company.ambulance.received, "the customer's call went to the emergency service"


def from_web_site(company):
    """A visitor of a web site asks a public button for 911 and for a number abroad."""
    company.phone("101").script = [RINGS]
    for first in ["extension", "contact"]:
        for number in ["911", ABROAD]:
            fields = {"name": "Call us", "extension": "101", "auth_required": False}
            button = company.account.ask("PUT", "clicktocall", {**fields, "dial_first": first})[
                "id"
            ]
            refused = company.account.visit(f"clicktocall/{button}/connect?contact={quote(number)}")
            assert refused, f"the button accepts {number} ({first} first)"
    time.sleep(1)
    assert not company.ambulance.received + company.own_ambulance.received, "911 was called"
    assert not company.carrier.received + company.backup.received, "the switch called abroad"


EMERGENCIES = {
    "emergency-patience": patience,
    "emergency-at-reserve-switch": at_reserve_switch,
    "emergency-silent-gateway": silent_gateway,
    "emergency-slow-gateway": slow_gateway,
    "emergency-gateway-refuses-after-sound": gateway_refuses_after_sound,
    "emergency-transferred-customer": transferred_customer,
    "emergency-beyond-limit": beyond_limit,
    "forward-to-emergency": forwarded,
    "button-on-web-site": from_web_site,
}
