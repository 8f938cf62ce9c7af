"""An office with softphones, mailboxes, a conference and a queue."""

import json
import secrets
from contextlib import ExitStack, contextmanager

from phones import eight_steps
from phones.desk_phone import DeskPhone
from rig.cluster import Cluster
from rig.softphone import AMPLITUDE, LocalPhone
from rig.tones import wav_of, waves

# Which of a call's nodes are killed.
VICTIMS = ["nobody", "owner", "attached", "both"]

# What each phone plays, in Hz. A third phone takes transferred calls.
TONES = {"101": 440, "102": 1000, "103": 620}


class OfficeCluster(Cluster):
    SETTINGS = eight_steps.SETTINGS

    def account(self):
        """Creates an account with a mailbox, a conference and places for parked callers.

        400 takes messages, *97 plays them, 500 is the conference, and *35 the fifth place. 700 is a
        queue, to which an agent belongs between his calls to 701 and 702.
        """
        # The switch remembers the phones of earlier runs.
        realm = f"office-{secrets.token_hex(3)}.example"
        place = ["--realm", realm, "--timezone", "America/Chicago"]
        account = self.run("account", "create", "Office", *place)["id"]
        self.database = f"account.{account}"

        self.mailbox("box", "400")
        listen = {"module": "voicemail", "data": {"id": "box", "action": "check"}}
        self.put("listen", pvt_type="callflow", numbers=["*97"], flow=listen)
        self.put("room", pvt_type="conference", name="Room", max_participants=10)
        meet = {"module": "conference", "data": {"id": "room"}}
        self.put("meet", pvt_type="callflow", numbers=["500"], flow=meet)
        self.put("support", pvt_type="queue", name="Support")
        wait = {"module": "acdc_member", "data": {"id": "support"}}
        self.put("wait", pvt_type="callflow", numbers=["700"], flow=wait)
        help_out = {"module": "acdc_queue", "data": {"id": "support", "action": "login"}}
        self.put("help-out", pvt_type="callflow", numbers=["701"], flow=help_out)
        stop = {"module": "acdc_queue", "data": {"id": "support", "action": "logout"}}
        self.put("stop", pvt_type="callflow", numbers=["702"], flow=stop)
        self.run("account", "features", "Office")
        return account

    def put(self, document, **fields):
        """Stores a document of the account."""
        self.run("docs", "put", self.database, document, json.dumps(fields))

    def mailbox(self, document, number):
        """Creates a mailbox that takes messages at a number, and returns the number."""
        self.put(document, pvt_type="vmbox", name=document, mailbox=number, pin="4711")
        leave = {"module": "voicemail", "data": {"id": document}}
        self.put(f"{document}-leave", pvt_type="callflow", numbers=[number], flow=leave)
        return number

    def set_account(self, fields):
        """Changes fields of the account."""
        account = self.database.removeprefix("account.")
        self.run("docs", "put", self.database, account, "--merge", json.dumps(fields))

    def announce(self, tone):
        """Lets the account announce recordings with three seconds of a tone."""
        path = f"/v2/accounts/{self.database.removeprefix('account.')}/media"
        node = next(iter(self.nodes))
        if json.loads(self.ask(node, "GET", path))["data"]:
            return
        # It is mixed with the other party's tone, and a phone recognizes only the louder one.
        body = wav_of([round(2 * AMPLITUDE * value) for value in waves(tone)[0]], 3)
        media = json.dumps({"data": {"name": "Recorded", "prompt_id": "call-recorded"}}).encode()
        created = json.loads(self.ask(node, "PUT", path, media))["data"]["id"]
        self.ask(node, "POST", f"{path}/{created}/raw", body, "audio/wav")

    def recordings(self):
        """The length of each recorded conversation that the nodes have, in bytes."""
        documents = [one["fields"] for one in self.run("docs", "list", self.database)]
        documents = [one for one in documents if one.get("pvt_type") == "recording"]
        documents.sort(key=lambda one: one["timestamp"])
        return [one["sound"]["bytes"] for one in documents if one.get("sound")]

    def messages(self):
        """How many messages the mailbox has."""
        documents = [one["fields"] for one in self.run("docs", "list", self.database)]
        messages = [one for one in documents if one.get("pvt_type") == "message"]
        return sum(message["folder"] != "deleted" for message in messages)

    def phone(self, account, extension):
        """Adds a phone, and returns what to enter on it."""
        return self.run("phone", "add", account, extension)


@contextmanager
def registered_phones(cluster, account):
    """Yields three softphones and a scripted desk phone, by extension."""
    with ExitStack() as stack:
        phones = {}
        for name, tone in TONES.items():
            login = cluster.phone(account, name)
            phones[name] = LocalPhone(cluster.folder / name, login, cluster.switch, tone)
            stack.callback(phones[name].stop)
        phones["104"] = DeskPhone(cluster.phone(account, "104"), cluster.switch.sip)
        stack.callback(phones["104"].hang_up)
        yield phones
