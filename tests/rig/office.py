"""A prepaid tenant that records all calls, and whose legs a test answers one by one."""

import itertools
import random
import re
import time
from urllib.parse import quote

from rig.hearing import talk
from rig.media import SOUNDS
from rig.peer import Answer
from rig.quirks import Quirks, draw
from rig.tenant import Tenant, step
from rig.waiting import wait_for

# The switch plays the first four sounds itself.
TONES = list(SOUNDS)[4:]

RECORD_ALL = {"any": {"any": {"enabled": True}}}

# The customer's name, if they are a contact.
CONTACT = "Rothschild"


class HungUpError(Exception):
    """A party has hung up while the test waited for something."""


class Office(Tenant):
    """107 redirects, 108 never answers, and 109 is forwarded to a mobile. Each leg has a tone of
    its own, and the `party` at its far end: an extension or a phone number."""

    PHONES = ("101", "102", "103", "104", "105", "107", "108")

    def __init__(self, provider, cents=500_000, **fields):
        fields = {"call_recording": RECORD_ALL} | fields
        super().__init__(provider, cents=cents, **fields)
        serial = self.did[-3:]
        self.mobile, self.customer = f"+49171{serial}000", f"+49160{serial}7777"
        self.change(f"users/{self.users['109']}", call_forward={"number": f"{self.mobile}9"})
        for peer in [*self.phones.values(), provider.trunk]:
            peer.script = []
        self.numbers, self.settings, self.contact = set(), set(), None
        # The phones that are set up as PBXs, because they resume as one does.
        self.pbxs = set()
        self.begin()

    def username(self, extension):
        """Phones must show extensions, which need not be usernames."""
        return f"desk{extension}" if int(extension) % 2 else extension

    def configure(self, settings):
        """Applies the account settings of a history."""
        if settings != self.settings:
            if self.contact:
                self.rest("DELETE", f"contacts/{self.contact}")
                self.contact = None
            if "contact" in settings:
                self.contact = self.add("contacts", name=CONTACT, number=self.customer)
            key = {"numbers": {"2": {"module": "record_call"}}}
            self.rest("PATCH", "limits", {"prepaid": "postpaid" not in settings})
            self.change(
                "",
                call_recording=None if "unrecorded" in settings else RECORD_ALL,
                metaflows=key if "record-key" in settings else None,
            )
        self.settings = settings

    def begin(self, quirk_seed=None):
        """Forgets the previous call. With a seed, each party has quirks in the next one."""
        self.quirk_seed = quirk_seed
        self.legs, self.talks, self.tones = [], [], itertools.cycle(TONES)
        self.since_ms, self.balance = time.time() * 1000, self.rest("GET", "credit")["balance"]
        # The recordings that the audit has fetched, by ID.
        self.audio = {}
        # Whether a party has hung up in mid-transfer, and how many calls the list should have.
        self.is_cut_short, self.call_count = False, 1
        for phone in self.phones.values():
            phone.received, phone.messages, phone.dialogs, phone.log = [], [], {}, []
        pbxs = {name for name in self.phones if self.quirks_of(name).resumes_without_sdp}
        for name in pbxs ^ self.pbxs:
            self.change(f"devices/{self.devices[name]}", media={"own_hold_music": name in pbxs})
        self.pbxs = pbxs

    def quirks_of(self, party):
        if self.quirk_seed is None:
            return Quirks()
        # Outside numbers differ from run to run.
        name = party if party in self.phones else party[-1]
        return draw(random.Random(f"{self.quirk_seed} {name}"), party not in self.phones)

    def wait_for(self, what, condition, seconds=15):
        found = wait_for(what, lambda: self.is_cut_short or condition(), seconds)
        if self.is_cut_short:
            raise HungUpError
        return found

    def number(self, number, make_flow):
        """Gives a number its callflow, unless it has one."""
        if number not in self.numbers:
            self.numbers.add(number)
            self.flow(make_flow(), number)
        return number

    def ring(self, name, seconds=20, then=None):
        return step("user", then, id=self.users[name], timeout=seconds)

    def mailbox(self, **fields):
        fields |= {"skip_greeting": True, "skip_instructions": True}
        return self.add("vmboxes", mailbox=str(400 + len(self.rest("GET", "vmboxes"))), **fields)

    def queue_of(self, agent):
        """The number of a queue to which only this agent has logged in."""
        if f"3{agent}" not in self.numbers:
            queue = self.add("queues", agent_ring_timeout=15, agent_wrapup_time=1)
            self.number(f"3{agent}", lambda: step("acdc_member", id=queue))
            login = self.flow(step("acdc_queue", id=queue, action="login"), f"39{agent}")
            call = self.phones[agent].call(login, plays=TONES[0])
            wait_for("the agent logs in", lambda: call.has_ended)
            self.wait_until_applied()
        return f"3{agent}"

    def quickcall(self, name, number):
        self.rest("GET", f"users/{self.users[name]}/quickcall/{quote(number)}")

    def click(self, name, number):
        button = self.add("clicktocall", extension=name)
        self.rest("GET", f"clicktocall/{button}/connect?contact={quote(number)}")

    def dial(self, who, number):
        """A phone dials a number, or the "customer" the DID of an extension."""
        if self.is_cut_short:
            raise HungUpError
        how = {"plays": next(self.tones), "quirks": self.quirks_of(who)}
        if who in self.phones:
            leg = self.phones[who].call(number, **how)
        else:
            leg = self.provider.trunk.call(self.did + number, None, self.customer, **how)
        leg.party = who if who in self.phones else self.customer
        self.legs.append(leg)
        return leg

    def rung(self, party, seconds=15):
        """Waits until a phone or a number rings."""
        peer = self.phones.get(party, self.provider.trunk)

        def waiting():
            legs = (leg for leg in list(peer.received) if not leg.has_ended)
            return next((leg for leg in legs if party in self.phones or leg.number == party), None)

        leg = self.wait_for(f"{party} rings", waiting, seconds)
        peer.received.remove(leg)
        leg.party, leg.quirks = party, self.quirks_of(party)
        self.legs.append(leg)
        for status, has_sdp in leg.quirks.alerts:
            leg.answer(Answer(0, status, sound="ringing" if has_sdp else None))
        return leg

    def answer(self, leg):
        self.wait_for(f"{leg.party} still rings", lambda: not leg.has_ended, 0.1)
        leg.answer(Answer(0, 200, sound=next(self.tones)))
        return leg

    def talk(self, one, other):
        """Two parties hear each other. The audit looks for their conversation."""
        self.wait_for("both answer", lambda: one.status == other.status == 200)
        try:
            talk(one, other, within=15, gives_up=lambda: self.is_cut_short)
        except AssertionError:
            if self.is_cut_short:
                raise HungUpError from None
            raise
        self.talks.append((one, other))

    def connect(self, who, number, party=None):
        """Returns both ends of a call when they hear each other."""
        caller = self.dial(who, number)
        called = self.answer(self.rung(party or number))
        self.talk(caller, called)
        return caller, called

    def adopt_ringing(self):
        """Adds the legs that the switch has rung, and that the test has not waited for."""
        for name, peer in [*self.phones.items(), (None, self.provider.trunk)]:
            for leg in list(peer.received):
                if name or leg.number.startswith((self.mobile, self.customer)):
                    peer.received.remove(leg)
                    leg.party = name or leg.number
                    self.legs.append(leg)

    def hang_up(self):
        for leg in self.legs:
            leg.hang_up()

    def calls(self, query=""):
        """The entries of the call list since `begin`."""
        found = self.rest("GET", f"calls?page_size=20&{query}")
        return [call for call in found if call["legs"][0]["started_at_ms"] > self.since_ms - 100]

    def own_records(self):
        """The CDRs since `begin`."""
        found = self.provider.rest("GET", f"records?account={self.id}&limit=100")
        return [record for record in found if record["created_at_ms"] > self.since_ms - 100]

    def finish(self):
        """Hangs up, and returns the CDRs when each leg has one."""
        self.hang_up()

        def records():
            found = self.own_records()
            real = [record for record in found if record["facts"]["kind"] in ("phone", "pstn")]
            # A phone at the second switch has a leg on both.
            doubled = [one for one in real if one["facts"]["kind"] == "phone" and not one["device"]]
            return len(real) - len(doubled) >= len(self.legs) and found

        return wait_for("each leg has a CDR", records, 40)


def transfer(leg, to):
    """A phone transfers its party to a number, or to the party of its other leg, and hangs up."""
    if isinstance(to, str):
        leg.transfer(to)
    else:
        leg.connect(to)

    def notifies():
        own = (one for one in leg.peer.messages if one.header("Call-ID") == leg.id)
        return any(one.start.startswith("NOTIFY") and "100" not in one.body for one in own)

    wait_for("the switch reports the transfer", lambda: leg.has_ended or notifies(), 8, 0.005)
    leg.hang_up()


def display(leg):
    """The name and number that a phone shows: from its INVITE, or from the last update."""
    own = [message for message in leg.peer.messages if message.header("Call-ID") == leg.id]
    names = ("P-Asserted-Identity", "Remote-Party-ID")
    shown = [header for message in own for name in names if (header := message.header(name))]
    last = shown[-1] if shown else leg.request.header("From") if leg.request else leg.remote
    return re.search(r'^"?([^"<]*?)"? *<sip:([^@>]*)', last).groups()
