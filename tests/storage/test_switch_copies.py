"""A switch keeps each voicemail, recording, fax, text and CDR until two full members have it."""

import base64
import shutil
import struct
import time
import zlib
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from rig.cluster import Cluster
from rig.hearing import hears
from rig.installed import FAKETIME, FIPPLE
from rig.mail import MailServer, use_mail_server
from rig.node import frozen
from rig.provider import Provider
from rig.running import running_nodes, running_switches
from rig.tenant import CUSTOMER, MOBILE, Tenant, step
from rig.waiting import eventually, wait_for
from rig.webhooks import Receiver

pytestmark = pytest.mark.freeswitch

ERASED_CALLER = "+491609990001"

LIMIT = "hash select/fipple_copies/limit"

# An audit that finds a document missing is followed by another one.
AUDITS_S = 25

# More CDRs than a node collects at once. With their timelines, a batch needs several copies.
BACKLOG = 25


def fax_page() -> bytes:
    """A short, striped page as a TIFF file."""
    width, height = 1728, 96
    pixels = b"\x00\x00\xff" * (width // 24) * height
    resolutions = struct.pack("<4I", 204, 1, 196, 1)
    start = 8 + len(resolutions)
    short, long, ratio = 3, 4, 5
    tags = [(256, long, width), (257, long, height), (258, short, 1), (259, short, 1)]
    tags += [(262, short, 0), (273, long, start), (278, long, height), (279, long, len(pixels))]
    tags += [(282, ratio, 8), (283, ratio, 16), (296, short, 2)]
    entries = b"".join(struct.pack("<HHII", tag, kind, 1, value) for tag, kind, value in tags)
    head = b"II*\0" + struct.pack("<I", start + len(pixels))
    return head + resolutions + pixels + struct.pack("<H", len(tags)) + entries + bytes(4)


class Office(Tenant):
    """A prepaid tenant with a mailbox at 200 and a fax at 201. It records the calls of 101."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(Provider(cluster), cents=500)
        self.mail = MailServer()
        self.hook = Receiver()
        use_mail_server(cluster.at(), self.mail.address)
        self.add("webhooks", uri=self.hook.url, hook="all", format="json")
        brief = {"skip_greeting": True, "skip_instructions": True}
        box = self.add("vmboxes", mailbox="7", notify_email_addresses=["a@office.example"], **brief)
        self.mailbox = f"vmboxes/{box}/messages"
        self.flow(step("voicemail", id=box))
        self.flow(step("receive_fax", owner_id=self.users["103"]), "201")
        self.change(f"users/{self.users['103']}", email="b@office.example")
        always = {"any": {"any": {"enabled": True}}}
        self.change(f"users/{self.users['101']}", call_recording=always)
        self.folder = Path(cluster.switch.ask("global_getvar recordings_dir"))

    def messages(self) -> list[str]:
        listed = self.rest("GET", self.mailbox)
        return sorted(one["media_id"] for one in listed if one["length"] and one["folder"] == "new")

    def leave_message(self, caller: str = CUSTOMER) -> str:
        before = self.messages()
        call = self.call("customer", "200", caller)
        hears(call, "beep", 0.2)
        time.sleep(4)
        call.hang_up()
        [message] = wait_for("a message", lambda: set(self.messages()) - set(before), 30)
        return f"{self.mailbox}/{message}"

    def send_fax(self) -> None:
        page = self.cluster.folder / "page.tif"
        page.write_bytes(fax_page())
        login = f"sip_auth_username=102,sip_auth_password={self.password}"
        caller = f"origination_caller_id_number=102,sip_invite_domain={self.realm}"
        call = f"sofia/external/201@{self.cluster.switch.sip}"
        settings = f"{login},{caller},fax_enable_t38=true"
        self.cluster.switch.ask(f"bgapi originate {{{settings}}}{call} &txfax({page})")
        wait_for("the fax arrives", lambda: self.mail.to("b@office.example"), 90)

    def produce_all(self) -> None:
        """Leaves something of each kind, and waits until all is sent and booked."""
        self.leave_message()
        desk, mobile = self.connect("101", MOBILE)
        desk.hang_up()
        self.check_money(mobile)
        assert self.phones["101"].write("102", "Lunch?") == 202
        wait_for("the text arrives", lambda: self.phones["102"].texts, 30)
        self.send_fax()
        wait_for("the message is emailed", lambda: self.mail.to("a@office.example"), 30)
        wait_for("all channels end", lambda: not self.cluster.calls(), 30)
        wait_for("all CDRs are collected", lambda: not self.spooled(), 30)

    def spooled(self) -> list[Path]:
        spool = Path(self.cluster.switch.ask("global_getvar log_dir"), "fipple_records")
        return list(spool.iterdir())

    def file(self, path: str) -> bytes:
        return self.provider.ask("GET", f"accounts/{self.id}/{path}")

    def contents(self) -> dict[str, object]:
        recordings = [one["id"] for one in self.rest("GET", "recordings")]
        faxes = [one["id"] for one in self.rest("GET", "faxes/inbox")]
        legs = [(one["uuid"], one.get("price"), one["caller_id_number"]) for one in self.records()]
        return {
            "voicemail": [(one, self.file(f"{self.mailbox}/{one}/raw")) for one in self.messages()],
            "recordings": [(one, self.file(f"recordings/{one}/raw")) for one in recordings],
            "faxes": [(one, self.file(f"faxes/inbox/{one}/attachment")) for one in faxes],
            "texts": [(one["id"], one["body"]) for one in self.rest("GET", "sms")],
            "CDRs": sorted(legs),
        }

    def effects(self) -> dict[str, object]:
        """What must not happen twice."""
        return {
            "emails": len(self.mail.to("a@office.example") + self.mail.to("b@office.example")),
            "webhooks": [one for one in self.hook.events if one["hook_event"] != "notice"],
            "texts": list(self.phones["102"].texts),
            "balance": self.rest("GET", "credit")["balance"],
        }

    def copies(self) -> str:
        """All that the switch keeps, as text."""
        files = self.folder.glob("fipple_copies/[lm]*")
        packed = (base64.urlsafe_b64decode(one.read_text().split("\n")[1] + "==") for one in files)
        return "".join(zlib.decompress(one, -zlib.MAX_WBITS).decode() for one in packed)

    def switch_has(self, audio: bytes) -> bool:
        return any(file.read_bytes() == audio for file in self.folder.rglob("*.wav"))


@contextmanager
def running_office(
    request: pytest.FixtureRequest, names: str, scripts: Path = FIPPLE, nodes: Path = FIPPLE
) -> Iterator[Office]:
    with (
        running_switches(request, fipple=scripts) as site,
        running_nodes(*site, nodes, names=list(names)) as cluster,
    ):
        yield Office(cluster)


def lose_audio(cluster: Cluster) -> None:
    cluster.kill("a")
    shutil.rmtree(cluster.at("a").dir / "audio")
    cluster.start_node("a")


def test_all_returns_once_when_the_only_node_that_had_it_is_destroyed(request):
    with running_office(request, "ab") as office:
        cluster = office.cluster
        cluster.kill("b")
        deleted = office.leave_message()
        erased = office.leave_message(ERASED_CALLER)
        audio = [office.file(f"{message}/raw") for message in (deleted, erased)]
        office.produce_all()
        assert ERASED_CALLER in office.copies() and all(map(office.switch_has, audio))

        office.rest("DELETE", deleted)
        # It cannot finish while b is down.
        erase = ["erase", "caller", ERASED_CALLER, "--account", office.id, "--yes", "--wait", 0]
        assert "continues" in cluster.at("a").cli(*erase).stderr
        eventually("it is erased", lambda: ERASED_CALLER not in office.copies())
        eventually("its audio too", lambda: not office.switch_has(audio[1]))
        eventually("one message is left", lambda: len(office.messages()) == 1)
        time.sleep(5)
        before, effects = office.contents(), office.effects()
        assert all(before.values()), before.keys()

        cluster.kill("a")
        shutil.rmtree(cluster.at("a").dir)
        cluster.start_node("b")
        eventually("b has all of it", lambda: office.contents() == before, 120)
        assert len(office.rest("GET", office.mailbox)) == 1
        time.sleep(AUDITS_S)
        assert office.contents() == before
        assert office.effects() == effects


def test_a_restored_cluster_gets_what_came_after_the_backup(request):
    with running_office(request, "a") as office:
        cluster, node = office.cluster, office.cluster.at("a")
        backup = [cluster.folder / "backup", "--keys", cluster.folder / "keys"]
        node.run("backup", *backup)
        deleted = office.leave_message()
        office.produce_all()
        office.rest("DELETE", deleted)
        time.sleep(5)
        before, effects = office.contents(), office.effects()

        cluster.kill("a")
        shutil.rmtree(node.dir)
        node.run("restore", *backup, "--yes")
        cluster.settle()
        eventually("it has all again", lambda: office.contents() == before, 120)
        time.sleep(AUDITS_S)
        assert office.contents() == before
        assert office.effects() == effects

        node.run("erase", "account", office.id, "--yes", "--wait", 120)
        assert office.id not in office.copies()
        assert not office.switch_has(before["voicemail"][0][1])


def test_a_backlog_of_one_accounts_cdrs_returns_whole(request):
    with running_office(request, "ab") as office:
        cluster = office.cluster
        cluster.kill("b")
        number = office.flow(step("conference", id=office.add("conferences")), "300")
        calls = [office.call("customer", number) for _ in range(BACKLOG)]
        wait_for("all are answered", lambda: all(call.is_up() for call in calls), 30)
        with frozen(cluster.at("a")):
            for call in calls:
                call.hang_up()
            wait_for("the CDRs wait", lambda: len(office.spooled()) >= BACKLOG)
        wait_for("they are collected", lambda: not office.spooled(), 60)
        before = office.contents()
        assert len(before["CDRs"]) == BACKLOG

        cluster.kill("a")
        shutil.rmtree(cluster.at("a").dir)
        cluster.start_node("b")
        eventually("b has all of them", lambda: office.contents() == before, 120)


def test_lost_audio_is_fetched_again_from_its_switch(request):
    with running_office(request, "a") as office:
        raw = f"{office.leave_message()}/raw"
        audio = office.file(raw)
        lose_audio(office.cluster)
        assert office.switch_has(audio)
        # Nobody has asked for it yet.
        stored = office.cluster.at("a").dir / "audio"
        eventually("it is repaired", lambda: audio in map(Path.read_bytes, stored.rglob("*.wav")))
        assert office.file(raw) == audio


def test_a_switch_keeps_no_copy_of_what_two_members_have(request):
    with running_office(request, "ab") as office:
        office.cluster.kill("b")
        raw = f"{office.leave_message()}/raw"
        audio = office.file(raw)
        wait_for("the switch has the CDR", lambda: "hangup_cause" in office.copies())
        assert raw.split("/")[-2] in office.copies()
        wait_for("it limits them", lambda: office.cluster.switch.ask(LIMIT).isdigit())
        office.cluster.settle()
        eventually("the copies are released", lambda: not office.copies())
        # The file that calls would play is a source too, while it lasts.
        for node in office.cluster.all.values():
            shutil.rmtree(node.dir / "audio")
        assert office.file(raw) == audio


@pytest.mark.needs(FAKETIME)
def test_copies_expire(request):
    with running_office(request, "a") as office:
        node = office.cluster.at("a")
        node.run("retention", "set", "voicemail=30", "--yes")
        audio = office.file(f"{office.leave_message()}/raw")
        eventually("the switch has the CDR", lambda: "hangup_cause" in office.copies())
        assert office.switch_has(audio)
        office.cluster.kill("a")
        node.set_clock(100)
        office.cluster.settle()
        node.run("clock", "confirm")
        eventually("they expire", lambda: not office.copies(), 180)
        assert not office.switch_has(audio)


@pytest.mark.previous
def test_a_switch_with_the_previous_scripts_is_a_source_too(request, previous):
    with running_office(request, "ab", scripts=previous) as office:
        office.cluster.kill("b")
        raw = f"{office.leave_message()}/raw"
        audio = office.file(raw)
        lose_audio(office.cluster)
        eventually("it plays again", lambda: office.file(raw) == audio)
        office.cluster.settle()
        office.produce_all()
        assert all(office.contents().values()) and not office.copies()


@pytest.mark.previous
def test_the_previous_release_leaves_no_copies(request, previous):
    with running_office(request, "a", nodes=previous) as office:
        office.produce_all()
        assert all(office.contents().values()) and not office.copies()
