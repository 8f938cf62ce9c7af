"""The office of docs/start.md, with more people and a SIP trunk."""

import shutil
from pathlib import Path

from rig.waiting import wait_for

from . import freeswitch
from .phone import Phone


class Office:
    def __init__(self, pbx):
        self.pbx, self.printed, self.phones = pbx, pbx.install(), []
        self.id = next(one["id"] for one in pbx.rest("GET", "accounts") if one["name"] == "Office")

    def rest(self, method, path, data=None):
        return self.pbx.rest(method, f"accounts/{self.id}/{path}", data)

    def person(self, network):
        """Adds a person, and returns their phone on this network, not yet started."""
        number = 110 + len(self.phones)
        did = f"13125550{number}"
        added = self.pbx.json(f"person add Office 'Desk {number}' --number +{did}")
        phone = Phone(network.host(f"phone{number}", number), added["phone"])
        phone.extension, phone.did = added["extension"], did
        self.phones.append(phone)
        return phone

    def phone(self, network, server="pbx.test", **options):
        """Adds a person, and returns their registered phone. See `Phone.start` for the options."""
        return self.person(network).start(server, **options)

    def connect_carrier(self, internet):
        """Adds a trunk, and returns the phone that answers all outside and emergency numbers."""
        telco, pbx = start_carrier(internet), self.pbx
        trunk = "Office telco --server sip.telco.test --username trunk"
        pbx.sh(f"FIPPLE_CARRIER_PASSWORD=secret fipple carrier add {trunk}")
        wait_for("the trunk registers", lambda: "\tREGED" in pbx.api("sofia status"), 60)
        gateway = next(one["gateway"] for one in pbx.json("carriers") if one["carrier"] == "telco")
        pbx.set_emergency_gateway(gateway)
        wait_for(
            "the switch knows the emergency gateway",
            lambda: gateway in pbx.api("global_getvar fipple_emergency_gateway"),
        )
        return mobile_phone(internet, telco)


def start_carrier(internet):
    """Returns its host."""
    telco = internet.host("telco", 50)
    freeswitch.prepare(telco)
    shutil.copy(Path(__file__).with_name("carrier.xml"), telco.folder / "conf/freeswitch.xml")
    freeswitch.start(telco)
    return telco


def mobile_phone(internet, telco):
    login = {"username": "mobile", "password": "secret", "realm": "telco.test"}
    return Phone(internet.host("mobile", 60), login).start(telco.ip)
