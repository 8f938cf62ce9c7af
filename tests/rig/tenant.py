"""A German office with the phones 101 to 103. The user 109 is forwarded to a mobile."""

import contextlib
import itertools
import math
import secrets
from decimal import Decimal
from urllib.parse import quote

from rig.hearing import talk
from rig.media import STUDIO
from rig.ports import address
from rig.provider import PHONE_HOST, Endpoint
from rig.rest import Failed
from rig.waiting import wait_for

MOBILE, CUSTOMER = "+491711230001", "+491601237777"

SERIALS = itertools.count(100)


def step(module, then=None, **data):
    return {"module": module, "data": data, "children": {"_": then} if then else {}}


def texts(timeline, *kinds):
    return [one["text"] for one in timeline["moments"] if one["kind"] in kinds]


def deny(*classes):
    return {name: {"action": "deny"} for name in classes}


class Tenant:
    """It is prepaid if it has `cents`. The `remote` phones register at the second switch."""

    PHONES = ("101", "102", "103")

    def __init__(self, provider, above=None, cents=None, remote=(), **fields):
        self.provider, self.cluster, self.cents = provider, provider.cluster, cents
        serial = next(SERIALS)
        self.realm, self.did = f"t{serial}-{secrets.token_hex(2)}.example", f"+493055{serial}"
        fields |= {"name": self.realm, "realm": self.realm, "timezone": "Europe/Berlin"}
        fields["caller_id"] = {"external": {"number": f"{self.did}101"}}
        self.id = provider.rest("PUT", f"accounts/{(above or provider).id}", fields)["id"]
        self.cluster.run("account", "features", self.id)
        self.add("callflows", numbers=["no_match"], flow=step("resources"))
        self.users, self.password = {}, secrets.token_hex(12)
        self.devices = {}
        for name in self.PHONES:
            self.add_user(name)
        self.add_user("109", call_forward={"enabled": True, "number": MOBILE})
        if cents is not None:
            self.rest("PATCH", "limits", {"prepaid": True})
        if cents:
            self.pay(cents)
        self.wait_until_applied()
        switches = self.cluster.switches
        self.phones = {name: self.register(name, switches[name in remote]) for name in self.PHONES}

    # Configuration

    def rest(self, method, path, *body):
        return self.provider.rest(method, f"accounts/{self.id}/{path}", *body)

    def add(self, kind, **fields):
        return self.rest("PUT", kind, {"name": secrets.token_hex(3), **fields})["id"]

    def wait_until_applied(self):
        self.cluster.wait_until_applied(self.id)

    def change(self, path, **fields):
        self.rest("PATCH", path, fields)
        self.wait_until_applied()

    def pay(self, cents):
        self.cluster.run("credit", "pay", self.id, str(cents / 100), "--id", secrets.token_hex(4))

    def username(self, extension):
        return extension

    def add_user(self, name, **fields):
        fields |= {"presence_id": name, "caller_id": {"internal": {"number": name}}}
        user = self.users[name] = self.add("users", first_name="User", last_name=name, **fields)
        login = {"username": self.username(name), "password": self.password}
        self.devices[name] = self.add("devices", owner_id=user, sip=login)
        self.add_number(name, step("user", id=user, timeout=20))

    def add_number(self, number, flow):
        self.rest("PUT", f"phone_numbers/{quote(self.did + number)}", {})
        self.add("callflows", numbers=[number, self.did + number], flow=flow)

    def register(self, name, switch):
        login = {"realm": self.realm, "password": self.password}
        phone = Endpoint(name, self.username(name), PHONE_HOST, address(switch.sip), **login)
        self.provider.phones.append(phone.register())
        return phone

    def flow(self, flow, number="200"):
        """Gives a callflow an extension and a DID, and returns the extension."""
        self.add_number(number, flow)
        self.wait_until_applied()
        return number

    def add_music(self):
        """Sets the hold music, and returns its ID."""
        music = self.add("media")
        self.rest("POST", f"media/{music}/raw", STUDIO.file("music", 2), "audio/wav")
        self.change("", music_on_hold={"media_id": music})
        return music

    def group(self, delay=0, timeout=20):
        """A ring group of 101 and, after a delay, the mobile."""
        members = [{"id": self.users["101"]}, {"id": self.users["109"], "delay": delay}]
        members = [one | {"endpoint_type": "user", "timeout": timeout} for one in members]
        return self.flow(step("ring_group", endpoints=members, timeout=delay + timeout))

    def queue(self, agent):
        queue = self.add("queues", agent_ring_timeout=15, enter_when_empty=True)
        login = self.call(agent, self.flow(step("acdc_queue", id=queue, action="login"), "301"))
        wait_for("the agent logs in", lambda: login.has_ended)
        return self.flow(step("acdc_member", id=queue), "300")

    # Calls

    def call(self, who, number, caller=CUSTOMER, headers=()):
        """A phone dials a number, or the "customer" the DID of an extension."""
        if who in self.phones:
            return self.phones[who].call(number)
        return self.provider.trunk.call(self.did + number, None, caller, who, headers)

    def connect(self, who, number, **how):
        """Returns both ends of a call when they hear each other."""
        caller = self.call(who, number, **how)
        called = self.phones.get(number, self.provider.trunk).gets_call()
        talk(caller, called)
        return caller, called

    def refused(self, who, number):
        """Returns the status of a call that must reach no trunk."""
        call, trunks = self.call(who, number), [self.provider.trunk, self.provider.backup]
        wait_for("the call ends", lambda: call.has_ended or any(one.received for one in trunks))
        assert not any(one.received for one in trunks), f"{number} has reached a trunk"
        return call.status

    # What is stored

    def records(self):
        return self.cluster.records("--account", self.id)

    def timeline(self, number="200"):
        """That of a call from a phone to this extension, once it has ended."""

        def read():
            for leg in self.records():
                with contextlib.suppress(Failed):
                    story = self.rest("GET", f"calls/{leg['uuid']}/story")
                    if story["moments"][0]["text"].endswith(f"calls {number}"):
                        return story

        return wait_for("the call has a timeline", read, 40)

    def check_money(self, *paid_calls):
        """The trunk's clock, the CDRs, the ledger and the balance agree. Returns the seconds."""
        wait_for("the calls end", lambda: all(call.has_ended for call in paid_calls), 60)
        seconds = [math.ceil(call.sound.ended - call.answered) for call in paid_calls]
        assert sum(seconds) <= self.cents, "the credit is overspent"

        def amounts():
            prices = [price for one in self.records() if (price := Decimal(one.get("price", 0)))]
            ledger = [-one["amount"] for one in self.rest("GET", "ledgers/per-minute-voip")]
            credit = self.rest("GET", "credit")
            if len(prices) == len(ledger) == len(paid_calls) and not Decimal(credit["reserved"]):
                spent = self.cents - 100 * Decimal(credit["balance"])
                return spent, 100 * sum(prices), round(100 * sum(ledger))

        spent, priced, booked = wait_for("the calls are booked", amounts)
        assert spent == priced == booked, (spent, priced, booked)
        assert abs(spent - sum(seconds)) <= len(seconds), (spent, seconds)
        return seconds
