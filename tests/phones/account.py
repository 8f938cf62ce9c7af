"""An account with phones, carriers and everything that its callers can reach."""

import json
import secrets

from rig.media import SOUNDS
from rig.rest import Rest
from rig.waiting import wait_for

# Where the account's telephone numbers lead, with their last digits. `site` is what the emergency
# service sees.
NUMBERS = {
    "desk": 1,
    "group": 2,
    "mobile": 3,
    "menu": 4,
    "queue": 5,
    "long": 6,
    "parking": 7,
    "fax": 8,
    "long desk": 9,
    "long mobile": 10,
    "prompts": 11,
    "site": 99,
}

# A number in the account's country, and one abroad.
MOBILE, ABROAD = "3125550177", "+5355501234"

# The extensions, with the fields of their devices. 105 is switched off.
DEVICES = {
    "101": {},
    "102": {},
    "103": {},
    "104": {},
    "105": {},
    "106": {"call_restriction": {kind: {"action": "deny"} for kind in ["national", "mobile"]}},
    "107": {},
    "108": {"call_forward": {"enabled": True, "number": MOBILE, "require_keypress": True}},
    "109": {},
}

# Phones of other sites, with the gateway for their emergency calls. This switch has the second one.
OWN_GATEWAY = "fipple_test_own"
GATEWAYS = {"107": "fipple_test_elsewhere", "109": OWN_GATEWAY}

# How long phones ring, in seconds, and how long a caller is parked before a phone rings again.
RINGS_S, PARKED_S = 6, 4

# Somebody is rung for a minute.
LONG_S = 60


class Account:
    """Everything is there at the beginning, because a change takes a moment to reach all nodes."""

    def __init__(self, cluster, number):
        self.cluster = cluster
        self.realm = f"habits-{number}-{secrets.token_hex(3)}.example"
        self.numbers = f"+1312555{number:02}"
        place = ["--realm", self.realm, "--timezone", "America/Chicago"]
        self.id = cluster.run("account", "create", self.realm, *place)["id"]
        self.devices, self.passwords = {}, {}
        cluster.run("account", "features", self.id)
        emergency = {"name": "Site 1", "number": self.number("site")}
        self.ask("PATCH", "", {"caller_id": {"emergency": emergency}})
        for name in DEVICES:
            self.add_device(name)
        self.mailbox = {
            "module": "voicemail",
            "data": self.add("vmboxes", mailbox="400", skip_greeting=True, skip_instructions=True),
        }
        self.add_flows()
        self.add_prompts()

    def number(self, name):
        """A telephone number of the account."""
        return f"{self.numbers}{NUMBERS[name]:02}"

    def ask(self, method, path, data=None):
        """Sends a request to the account's REST API."""
        return self.cluster.at().ask(method, f"/v2/accounts/{self.id}/{path}", data)

    def wait_until_applied(self):
        self.cluster.wait_until_applied(self.id)

    def visit(self, path):
        """What a stranger asks over REST: the status of the refusal, or none."""
        status, _ = Rest(self.cluster.at().api).raw("GET", f"/v2/accounts/{self.id}/{path}")
        return status if status >= 400 else None

    def add(self, collection, **fields):
        """Adds a document, and returns how callflows name it."""
        return {"id": self.ask("PUT", collection, {"name": collection, **fields})["id"]}

    def add_device(self, name):
        """Adds a phone."""
        self.passwords[name] = secrets.token_hex(8)
        sip = {"username": name, "password": self.passwords[name]}
        self.devices[name] = self.add("devices", sip=sip, **DEVICES[name])["id"]
        if name in GATEWAYS:
            # Only an operator may set it.
            gateway = json.dumps({"pvt_emergency_gateway": GATEWAYS[name]})
            database = f"account.{self.id}"
            self.cluster.run("docs", "put", database, self.devices[name], "--merge", gateway)

    def add_flow(self, numbers, module, data, children=None):
        """Adds what happens to calls for these numbers. At the end comes the mailbox."""
        children = {"_": self.mailbox} if children is None else children
        self.add(
            "callflows",
            numbers=[self.number(number) if number in NUMBERS else number for number in numbers],
            flow={"module": module, "data": data, "children": children},
        )

    def add_flows(self):
        """Adds what the cases call."""
        phones = {name: {"id": device} for name, device in self.devices.items()}

        def group(numbers, members, **data):
            ends = [{"endpoint_type": "device", **phones[name]} for name in members]
            ends = [{**end, "timeout": RINGS_S} for end in ends]
            self.add_flow(numbers, "ring_group", {"endpoints": ends, "timeout": RINGS_S, **data})

        for name, phone in phones.items():
            numbers = [name, "desk"] if name == "101" else [name]
            self.add_flow(numbers, "device", {**phone, "timeout": RINGS_S})
        group(["200", "group"], ["102", "103"])
        group(["201"], ["105", "102"], fail_on_single_reject=True)
        group(["202"], ["102", "103"], fail_on_single_reject=True)
        self.add_flow(["mobile"], "resources", {"to_did": MOBILE, "timeout": RINGS_S})
        self.add_flow(["long"], "device", {**phones["103"], "timeout": LONG_S})
        self.add_flow(["long desk"], "device", {**phones["101"], "timeout": LONG_S})
        self.add_flow(["long mobile"], "resources", {"to_did": MOBILE, "timeout": LONG_S})
        greeting = {"greeting": "silence_stream://100"}
        menu = self.add("menus", timeout=30_000, media=greeting, hunt=True)
        self.add_flow(["menu"], "menu", menu, {"1": {"module": "device", "data": phones["104"]}})
        queue = self.add("queues", agent_ring_timeout=3, enter_when_empty=True)
        self.add_flow(["queue"], "acdc_member", queue)
        self.add_flow(["701"], "acdc_queue", {**queue, "action": "login"}, {})
        self.add_flow(["800"], "park", {"slot": "8", "default_ringback_timeout": 1000 * PARKED_S})
        self.add_flow(["801", "parking"], "park", {"slot": "9"})

    def add_prompts(self):
        """Adds sounds that different keys end, a pause, and a question that 42 answers."""

        def play(sound, seconds, **data):
            return "play", {"id": f"tone_stream://%({seconds}000,0,{SOUNDS[sound][0]})", **data}

        module, data = play("beep", 20)
        children = {"42": {"module": module, "data": data}}
        for module, data in [
            ("branch_variable", {"variable": "code"}),
            ("collect_dtmf", {"collection_name": "code", "max_digits": 4, "timeout": 20_000}),
            play("warning", 4, terminators=[]),
            ("sleep", {"duration": 20}),
            play("music", 20),
        ]:
            children = {"_": {"module": module, "data": data, "children": children}}
        self.add_flow(["prompts"], *play("announcement", 20, terminators=["#"]), children)

    def add_carrier(self, name, server, *settings):
        """Adds a carrier."""
        self.cluster.run("carrier", "add", self.id, name, "--server", server, *settings)

    def remove_carriers(self):
        """Removes the carriers. Otherwise, the switch would keep their gateways."""
        for name in ["telco", "backup"]:
            self.cluster.run("carrier", "remove", self.id, name)
        files = "lua fipple_carriers.lua list"
        wait_for("the gateways are gone", lambda: self.id not in self.cluster.switch.ask(files))
