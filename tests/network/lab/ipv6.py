"""A carrier without IPv4, and the trunks to it."""

from pathlib import Path

from rig.waiting import wait_for

from . import freeswitch
from .hosts import Host
from .internet import Internet
from .pbx import Pbx
from .phone import Phone

NAME = "sip.six.test"

# The mobile phone dials this before a DID to have it delivered without a registration.
BY_ADDRESS = "9"

EXTENSION = """<extension name="by_address">
  <condition field="destination_number" expression="^%s(1312\\d+)$">
    <action application="set" data="effective_caller_id_number=+13125550177"/>
    <action application="bridge" data="sofia/telco/sip:+$1@[%s]:5080"/>
  </condition>
</extension>
"""


def start_carrier(internet: Internet, customer: Host) -> tuple[Host, Phone]:
    """Returns its host, and the phone that answers all outside and emergency numbers."""
    telco = internet.ipv6_host("six", 51)
    internet.publish(f"{NAME} 30 IN AAAA {telco.ip6}")
    xml = Path(__file__).with_name("carrier.xml").read_text().replace("$${local_ip_v4}", telco.ip6)
    rest = '<extension name="all">'
    xml = xml.replace(rest, EXTENSION % (BY_ADDRESS, customer.ip6) + rest)
    freeswitch.prepare(telco)
    (telco.folder / "conf/freeswitch.xml").write_text(xml)
    freeswitch.start(telco)
    login = {"username": "mobile", "password": "secret", "realm": "telco.test"}
    return telco, Phone(internet.ipv6_host("six-mobile", 61), login).start(f"[{telco.ip6}]")


def add_trunk(pbx: Pbx, name: str, flags: str, check: bool = True) -> str:
    """Returns what the command has printed."""
    command = f"fipple carrier add Office {name} --username trunk {flags}"
    return pbx.sh(f"FIPPLE_CARRIER_PASSWORD=secret {command}", check)


def gateway_in(state: str, pbx: Pbx, trunk: str, switch: Pbx | None = None) -> dict:
    """Waits until `fipple carriers` shows a trunk in this state, and returns that row."""
    wanted = (trunk, (switch or pbx).name, state)

    def row() -> dict | None:
        rows = pbx.json("carriers")
        return next((r for r in rows if (r["carrier"], r["switch"], r["state"]) == wanted), None)

    return wait_for(f"{trunk} is {state} on {wanted[1]}", row, 60)
