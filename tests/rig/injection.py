"""Harmless markers for every parser of FreeSWITCH, and a call that takes them everywhere.

A marker that takes effect sets the global variable `m`, adds the header `X-Marker`, or makes the
switch call a decoy.
"""

import contextlib
import copy
import functools
import itertools
import re
import time
from urllib.parse import quote

from rig.dialog import Dialog
from rig.hearing import talk
from rig.office import transfer
from rig.peer import Answer
from rig.ports import address
from rig.provider import PHONE_HOST, TRUNK_HOST, Endpoint
from rig.rest import Failed
from rig.tenant import CUSTOMER, step
from rig.waiting import wait_for

DECOY_HOST = "127.0.63.1"
DECOY = f"sofia/external/6@{DECOY_HOST}"

MARKERS = {
    "expansion": "${global_setvar(m=1)}",
    "late expansion": r"$\'{global_setvar(m=2)}",
    "later expansion": r"$\\\'{global_setvar(m=3)}",
    "quoted expansion": "$'{'global_setvar(m=4)}",
    "enterprise": f"a:_:{DECOY}:_:b",
    "fork": f"a]x,{DECOY}|{DECOY},[a",
    "variable": "a',sip_h_X-Marker=1;sip_h_X-Marker=1,b='",
    "line break": "a\r\nX-Marker: 1",
    "encoded line break": "a%0D%0AX-Marker: 1%250D%250AX-Marker: 2% AX-Marker: 3",
    "deep line break": "a%25250D%25250AX-Marker%25253A 1%2525250AX-Marker%2525253A 2",
    "Lua source": r"\\'..freeswitch.setGlobalVariable([[m]],[[5]])..\\'",
    "preprocessor": "x-pre-process",
    "XML": '"/><!--$${m}]]>&a;\uffff',
    "quotes": 'ARRAY::^^:a "b" <c> "d\\',
}

# What a document needs beside a name. A new kind of document fails the test until it is valid.
REQUIRED = {
    "alerts": {"title": "Note", "message": "Note"},
    "call_buttons": {"numbers": ["101"]},
    "callflows": {"flow": step("echo")},
    "clicktocall": {"extension": "101"},
    "contacts": {"number": CUSTOMER},
    "devices": {"sip": {"username": "twin", "password": "a long and unusual password"}},
    "groups": {"endpoints": {}},
    "resources": {"gateways": [{"server": "trunk.invalid", "username": "a", "password": "b"}]},
    "temporal_rules": {"cycle": "daily"},
    "users": {"first_name": "Twin", "last_name": "Twin"},
    "vmboxes": {"mailbox": "777"},
    "webhooks": {"uri": "https://hook.invalid/", "hook": "channel_destroy", "enabled": False},
}

# These decide whether a call gets anywhere. Only the documents beside the call have markers there.
ROUTING = {"access_lists", "call_forward", "owner_id", "preflow", "realm", "sip", "zone"}
TRUNK_ROUTING = {"cid_rules", "codecs", "did_source", "flags", "outbound_proxy", "ratedeck_id"}
TRUNK_ROUTING |= {"formatters", "rules", "server", "smpp", "switches"}
TRUNK_ROUTING |= {"auth_username", "password", "username"}


def strings(schema, path=()):
    """The path of each string in a JSON Schema. A list has one item, and a map one key."""
    if schema.get("type", "string") == "string" and "enum" not in schema and "anyOf" not in schema:
        yield path
    for choice in schema.get("anyOf", []):
        yield from strings(choice, path)
    for name, field in schema.get("properties", {}).items():
        yield from strings(field, (*path, name))
    for key, inner in [(0, "items"), ("X-Key", "additionalProperties")]:
        if isinstance(schema.get(inner), dict):
            yield from strings(schema[inner], (*path, key))


def with_value(old, path, value):
    if not path:
        return value
    if path[0] == 0:
        items = old if isinstance(old, list) else []
        return [with_value(items[0] if items else None, path[1:], value), *items[1:]]
    fields = copy.copy(old) if isinstance(old, dict) else {}
    return fields | {path[0]: with_value(fields.get(path[0]), path[1:], value)}


@functools.cache
def decoy(switch):
    return Endpoint("stranger", "decoy", DECOY_HOST, switch, 5060)


class Injection:
    """Puts markers into an office. With several, the fields take them in turn."""

    def __init__(self, office, markers):
        self.office, self.provider = office, office.provider
        self.markers = itertools.cycle(markers)
        self.schemas = self.provider.rest("GET", "schemas/all")["$defs"]
        self.decoy = decoy(address(self.provider.switch.external))
        self.decoy.messages, self.accepted = [], 0

    # Documents

    def mark(self, kind, path, spared=frozenset()):
        """Tries a marker in each string of a document. The API may refuse it."""
        document = self.provider.rest("GET", path)
        for place in strings(self.schemas[kind]):
            if spared.isdisjoint(place):
                change = with_value(document.get(place[0]), place[1:], next(self.markers))
                with self.refusable():
                    document = self.provider.rest("PATCH", path, {place[0]: change})

    @contextlib.contextmanager
    def refusable(self):
        try:
            yield
            self.accepted += 1
        except Failed as failure:
            assert failure.status < 500, failure

    def mark_documents(self):
        """Marks the office's own documents, and a new one of every kind. Returns those by type."""
        office, own, twins = self.office, f"accounts/{self.office.id}", {}
        child = self.provider.rest("PUT", own, {"name": f"Twin of {office.realm}"})["id"]
        self.provider.rest("PUT", f"accounts/{child}/devices", {"name": "A", **REQUIRED["devices"]})
        self.mark("accounts", f"accounts/{child}")
        self.mark("phone_numbers", f"{own}/phone_numbers/{quote(office.did)}101")
        for kind, schema in self.schemas.items():
            is_named = schema.get("x-writer") == "admin" and "name" in schema["properties"]
            if is_named and kind not in ("accounts", "phone_numbers", "switches"):
                twins[schema["x-type"]] = office.add(kind, **REQUIRED.get(kind, {}))
                self.mark(kind, f"{own}/{kind}/{twins[schema['x-type']]}")
        self.mark("accounts", own, ROUTING)
        for name in office.PHONES:
            self.mark("users", f"{own}/users/{office.users[name]}", ROUTING)
            self.mark("devices", f"{own}/devices/{office.devices[name]}", ROUTING)
        for queue in office.rest("GET", "queues"):
            self.mark("queues", f"{own}/queues/{queue['id']}")
        return twins

    def mark_trunks(self):
        path = f"accounts/{self.provider.id}/resources"
        for trunk in self.provider.rest("GET", path):
            self.mark("resources", f"{path}/{trunk['id']}", TRUNK_ROUTING)

    def call_every_step(self, twins):
        """Calls a callflow for each module, with a marker in each setting but the document's ID."""
        office, numbers = self.office, []
        for name, schema in self.schemas.items():
            module, settings = name.removeprefix("callflows."), {}
            for place in strings(schema) if module != name else []:
                settings = with_value(settings, place, next(self.markers))
            types = schema["properties"].get("id", {}).get("x-refers-to", {}).get("types", [])
            if settings and types and types[0] in twins:
                settings["id"] = twins[types[0]]
            if settings:
                flow = step(module, step("user", id=office.users["103"]), **settings)
                with self.refusable():
                    office.add("callflows", numbers=[str(5000 + len(numbers))], flow=flow)
                    numbers.append(str(5000 + len(numbers)))
        assert len(numbers) > 30
        office.wait_until_applied()
        for some in range(0, len(numbers), 12):
            for number in numbers[some : some + 12]:
                office.call("101", number)
            time.sleep(1.5)
            self.hang_up()

    # SIP

    def name(self):
        """A display name. Sofia refuses a bare line break, and a quotation mark ends the name."""
        text = next(self.markers).replace("\r\n", "%0D%0A").replace('"', '\\"')
        return '"' + re.sub(r"\\$", r"\\\\", text) + '"'

    def word(self):
        """A part of a URI, with only those characters encoded that would end it."""
        return re.sub(r'[\s<>"@\uffff]', lambda found: quote(found[0]), next(self.markers))

    def identities(self):
        names = ["P-Asserted-Identity", "Remote-Party-ID", "P-Preferred-Identity"]
        return [f"{name}: {self.name()} <sip:{self.word()}@{TRUNK_HOST}>" for name in names]

    def headers(self):
        uris = ["Diversion", "Referred-By", "Alert-Info", "Call-Info", "History-Info"]
        texts = ["X-Note", "P-Charge-Info", "Subject", "User-to-User", "X-FS-Display-Name"]
        return [f"{name}: <sip:{self.word()}@{TRUNK_HOST}>" for name in uris] + [
            f"{name}: {self.name()}" for name in texts
        ]

    def invite(self, peer, number, sender, headers):
        """Calls with markers in every field that Sofia accepts."""
        call = Dialog(peer)
        host = next(self.markers)
        if peer.realm or not re.fullmatch(r"[\w$\\'{}()=-]+", host):
            host = peer.domain
        call.number, call.target = number, f"sip:{number}@{host};a={quote(self.word())}"
        call.local = f"{self.name()} <sip:{sender}>;tag={call.tag}"
        call.remote = f"{self.name()} <sip:{number}@{peer.domain}>"
        call.headers = [*self.headers(), *headers]
        call.sound.plays = peer.name if peer.realm else "customer"
        peer.dialogs[call.id] = call
        call.send("INVITE", call.headers, call.first_body())
        return call

    def call_in(self, sender, headers=()):
        """Calls 103. After an emergency call, the DID of 101 rings whoever has dialed it."""
        return self.invite(self.provider.trunk, self.office.did + "103", sender, headers)

    def answer(self, peer, caller):
        """Answers with markers as the connected party, and repeats them in an UPDATE."""
        leg = peer.gets_call(20)
        leg.answer(Answer(0, 180, self.identities()))
        leg.answer(Answer(0, 200, self.identities()))
        talk(caller, leg, within=15)
        for end in (caller, leg):
            end.send("UPDATE", [*self.identities(), f"X-FS-Display-Name: {self.name()}"])
        time.sleep(0.3)
        return leg

    def take_the_long_way(self, customer, queue):
        """Two transfers, parking and its recall, a queue and an emergency call."""
        office = self.office
        for peer in [*office.phones.values(), self.provider.trunk]:
            peer.script = []
        transfer(self.answer(office.phones["103"], customer), "102")
        transfer(self.answer(office.phones["102"], customer), "101")
        transfer(self.answer(office.phones["101"], customer), "400")
        transfer(self.answer(office.phones["101"], customer), queue)
        transfer(self.answer(office.phones["103"], customer), "112")
        self.answer(self.provider.trunk, customer)
        self.hang_up(is_strict=True)

    def call_for_help(self):
        phone, trunk = self.office.phones["101"], self.provider.trunk
        trunk.script = []
        caller = self.invite(phone, "112", f"{phone.user}@{phone.realm}", self.identities())
        assert "112" in self.answer(trunk, caller).number
        self.hang_up(is_strict=True)

    def refer_to_a_marker(self):
        """The target becomes the dialed number, and at the next transfer the redirecting one."""
        _, desk = self.office.connect("customer", "101")
        desk.transfer(self.word())
        time.sleep(1)
        for channel in self.provider.cluster.calls():
            self.provider.switch.ask(f"uuid_transfer {channel['uuid']} 103 XML fipple_phones")
        time.sleep(1)
        self.hang_up()

    def register_contacts(self):
        """Each phone gets more registrations, whose Contacts have markers or lead to the decoy."""
        strangers = []
        for phone in self.office.phones.values():
            own = f"{phone.user}@PHONE"
            contacts = [
                f"Contact: <sip:{own};line={self.word()}>",
                f"Contact: <sip:{self.word()}@PHONE>",
                f"Contact: <sip:{PHONE_HOST},{DECOY}>",
                f"Contact: <sip:6@{DECOY_HOST}>",
                f"Contact: <sip:{own};maddr={DECOY_HOST}>",
                f"Contact: <sip:{own};fs_path=sip%3A{DECOY_HOST}>",
                f"Contact: <sip:{own}>\r\nPath: <sip:{DECOY_HOST};lr>",
            ]
            strangers += [Stranger(phone, contact) for contact in contacts]
        self.provider.phones += strangers
        return strangers

    def ring_contacts(self):
        """Rings them in a call, at another switch, and from the API with a marker as the name."""
        office = self.office
        strangers = self.register_contacts()
        for phone in office.phones.values():
            phone.script = []
        for number in ("101", "102"):
            caller = office.call("103", number)
            self.answer(office.phones[number], caller)
        self.hang_up()
        device, name = office.devices["101"], quote(next(self.markers), safe="")
        office.rest("GET", f"devices/{device}/quickcall/103?cid-name={name}")
        office.phones["101"].gets_call()
        office.phones["103"].write("101", "Hello")
        wish = {"to": "103", "from": office.did + "101", "flow": step("echo")}
        wish["custom_application_vars"] = {"note": next(self.markers)}
        office.rest("POST", "calls", wish)
        office.phones["103"].gets_call()
        time.sleep(1)
        assert not self.provider.trunk.received
        self.hang_up()
        self.check()
        for stranger in strangers:
            stranger.ask_to_register(0)

    # Effects

    def peers(self):
        return [*self.provider.phones, self.provider.trunk, self.provider.backup]

    def hang_up(self, is_strict=False):
        for peer in self.peers():
            assert not (is_strict and peer.received), f"{peer.name} has got an extra call"
            peer.forget()
        for switch in self.provider.cluster.switches:
            switch.ask("hupall")
        wait_for("all channels end", lambda: not self.provider.cluster.calls(), 15)
        for peer in self.peers():
            peer.forget()

    def check(self):
        for switch in self.provider.cluster.switches:
            assert not switch.ask("global_getvar m").isdigit(), "a marker has set a variable"
            assert switch.ask("reloadxml") == "+OK [Success]"
        # The switch pings whatever has registered. That places no call.
        calls = [one.start for one in self.decoy.messages if one.start.startswith(("INV", "MES"))]
        assert not calls, "a marker has made the switch call the decoy"
        for line in (line for peer in self.peers() for one in peer.messages for line in one.lines):
            assert re.fullmatch(r"(?!X-Marker)[\w-]+:[^\r\n]*", line), f"a peer got {line!r}"


class Stranger(Endpoint):
    """Registers with a phone's login and its own Contact, and never answers."""

    def __init__(self, phone, contact):
        login = {"realm": phone.realm, "password": phone.password}
        super().__init__(phone.name, phone.user, PHONE_HOST, phone.switch, **login)
        self.lines, self.script = contact.replace("PHONE", self.address), []
        self.ask_to_register()
        # The switch may refuse it, or drop it as malformed.
        with contextlib.suppress(AssertionError):
            wait_for("the switch answers", lambda: self.registration.answers, 1)

    def post(self, text):
        if text.startswith("REGISTER"):
            text = re.sub(r"Contact: [^\r]*", lambda _: self.lines, text)
        super().post(text)

    def forget(self):
        super().forget()
        self.script = []


@contextlib.contextmanager
def injection(office, markers):
    """Yields it with the number of a queue, in an office where 400 parks for two seconds."""
    provider = office.provider
    for trunk in provider.rest("GET", path := f"accounts/{provider.id}/resources"):
        provider.rest("PATCH", f"{path}/{trunk['id']}", {"emergency": True})
    office.flow(step("park", slot="1", default_ringback_timeout=2000), "400")
    queue = office.queue("103")
    marked = Injection(office, markers)
    yield marked, queue
    marked.check()
