"""A branch behind a NAT joins with one line, is cut off and rebooted, and merges afterward."""

import contextlib
import json
import os
import signal
import time
from types import SimpleNamespace

import pytest

from network.lab import notices
from network.lab.calls import call, dialing, leave_message, play_message
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from network.lab.phone import Phone
from network.lab.ties import wait_for_line
from rig.media import SOUNDS
from rig.tone_speech import ToneSpeech
from rig.waiting import wait_for

CUT_SECONDS = int(os.environ.get("LAB_CUT_SECONDS", 600))

# Its tone is above those of all phones.
GREETING = SimpleNamespace(name="the greeting", tone=2600)
TYPED = SimpleNamespace(name="the typed greeting", tone=SOUNDS["music"][0])


@pytest.fixture(scope="module")
def kind():
    return Managed


class Company:
    """Hal works at headquarters, and Ada and Ben at the branch."""

    def __init__(self, internet):
        self.internet, self.hq = internet, Managed(internet.host("hq", 10))
        self.office = Office(self.hq)
        self.mobile = self.office.connect_carrier(internet)
        self.hal = self.office.phone(internet)
        self.router = Router(internet, "router", 30, "192.168.20")
        self.branch = Managed(self.router.host("shop", 10))
        self.branch.join(self.hq, "--role edge --zone shop", "--name shop")
        self.branch.set_emergency_gateway(self.hq.json("carriers")[0]["gateway"])
        self.ada, self.ben = (self.office.person(self.router) for _ in range(2))
        for phone in (self.ada, self.ben):
            self.register(phone)

    def register(self, phone, status=200):
        server = self.branch.host.ip
        wait_for(f"{phone.name} gets {status}", lambda: phone.register(server) == status)

    def at_branch(self, method, path, data=None):
        return self.branch.rest(method, f"accounts/{self.office.id}/{path}", data)

    def route(self, number, module, document):
        flow = {"module": module, "data": {"id": document}, "children": {}}
        self.office.rest("PUT", "callflows", {"name": number, "numbers": [number], "flow": flow})

    def upload(self, number, seconds):
        """Adds a recording that this number plays."""
        media = self.office.rest("PUT", "media", {"name": number})["id"]
        self.route(number, "play", media)
        self.hq.sh(f"sox -r 8000 -n -b 16 media.wav synth {seconds} sine {GREETING.tone} vol 0.3")
        file = (self.hq.host.folder / "media.wav").read_bytes()
        status, _ = self.hq.request("POST", f"accounts/{self.office.id}/media/{media}/raw", file)
        assert status == 200

    def mailbox(self, phone):
        boxes = self.office.rest("GET", "vmboxes")
        return next(box["id"] for box in boxes if box["mailbox"] == phone.extension)

    def copies(self):
        return len(list((self.branch.data / "switch/recordings").glob("fipple-*.wav")))

    def files_with(self, text):
        """The offline copies of phones on the branch's switch that contain a text."""
        files = (self.branch.data / "switch/storage").glob("fipple_phones.*.xml")
        return [file for file in files if text in file.read_text()]


@pytest.fixture(scope="module")
def it(internet):
    return Company(internet)


@contextlib.contextmanager
def without_nodes(*machines):
    """A keeper cannot restart a node whose key is unreadable."""
    for pbx, pid in [(pbx, pbx.json("up")["node_pid"]) for pbx in machines]:
        (pbx.data / "node.key").chmod(0)
        os.kill(pid, signal.SIGKILL)
    try:
        yield
        assert all("error" in pbx.fipple("members", check=False) for pbx in machines)
    finally:
        for pbx in machines:
            (pbx.data / "node.key").chmod(0o600)
        for pbx in machines:
            wait_for("the node is back", lambda pbx=pbx: "UP" in pbx.api("status"), 90)


def admins_see(it, kind):
    return any(notice["key"].startswith(kind) for notice in it.office.rest("GET", "notices"))


def test_one_line_gives_a_working_branch(it):
    call(it.ada, it.ben, seconds=5)
    wait_for_line(it.hq, it.branch)
    call(it.hal, it.ada, seconds=5)
    call(it.ben, it.mobile, "911", seconds=5)


def test_an_operator_is_told_why_the_login_fails(it):
    login = json.dumps({"data": {"name": "operator", "password": "a long password"}})
    status, body = it.branch.request("PUT", "session", login, {"Origin": "http://127.0.0.1:8000"})
    assert status == 401 and b"Operators cannot log in here" in body, body


def test_a_branch_serves_only_its_own_accounts(it):
    it.hq.fipple("account create Tenant --realm tenant.example")
    guest = Phone(it.router.host("guest", 90), it.hq.json("phone add Tenant 300"))
    assert guest.register(it.branch.host.ip) == 403
    assert "300 (Tenant)" in notices.raised(it.hq, "branch_foreign")["title"]
    assert "does not serve" in it.hq.fipple("phones Tenant")
    assert not it.files_with("tenant.example")

    it.hq.fipple("zones add shop Tenant")
    wait_for("it is copied before it registers", lambda: it.files_with("tenant.example"))
    it.register(guest)

    assert "has phones in zone shop" in it.hq.fipple("zones remove shop Office", check=False)
    assert "has phones in zone shop" in it.branch.fipple("leave", check=False)
    it.hq.fipple("zones remove shop Tenant --force")
    wait_for("the copy is deleted", lambda: not it.files_with("tenant.example"))
    it.register(guest, 403)
    guest.stop()


def test_headquarters_takes_over_its_switch_and_leaks_no_other_account(it):
    it.hq.fipple("account create Bank --realm bank.example")
    trunk = "Bank own --server sip.telco.test --username banker"
    it.hq.sh(f"FIPPLE_CARRIER_PASSWORD=hunter22 fipple carrier add {trunk}")
    teller = Phone(it.router.host("teller", 89), it.hq.json("phone add Bank 400"))
    with without_nodes(it.branch):
        wait_for("it is attached", lambda: "UP" in it.hq.fipple("api shop status", check=False), 15)
        call(it.ada, it.ben, seconds=10)
        call(it.ben, it.mobile, "911", seconds=5)
        assert teller.register(it.branch.host.ip) == 403
        search = "grep -rlE 'banker|bank.example' data/switch/storage"
        assert it.hq.sh(search) and not it.branch.sh(search, check=False)
    teller.stop()
    it.hq.fipple("carrier remove Bank own")


def test_a_token_does_not_give_away_a_parents_other_customers(it):
    def create(flags):
        return it.hq.fipple(f"token create --role edge {flags}", check=False)

    assert "has no accounts" in create("--zone east")
    assert "no account" in create("--zone east --account Nobody")
    it.hq.rest("PUT", f"accounts/{it.office.id}", {"name": "First"})
    assert "Office" in create("--zone east --account First")
    assert "calls through Office" in it.hq.fipple("zones remove east Office", check=False)
    it.hq.rest("PUT", f"accounts/{it.office.id}", {"name": "Second"})
    assert "all of its customers" in create("--zone west --account Second")
    assert "west" not in it.hq.fipple("zones")
    assert "will keep and serve" in create("--zone west --account Second --account Office")


def test_callers_share_the_transfer_of_a_new_recording(it):
    it.upload("610", 30)
    with dialing(it.ada, "610") as ada_hears, dialing(it.ben, "610") as ben_hears:
        ada_hears(GREETING)
        ben_hears(GREETING)
    assert "cannot copy a recording" not in (it.branch.data / "fipple.log").read_text()


def test_greetings_and_voicemail_are_copied_ahead(it):
    it.upload("600", 5)
    it.route("601", "voicemail", it.mailbox(it.ada))
    it.route("602", "voicemail", it.mailbox(it.ben))
    leave_message(it.hal, "601")
    wait_for("the branch has these too", lambda: it.copies() == 3)


def test_a_typed_greeting_is_copied_ahead(it):
    with it.hq.host.inside():
        service = ToneSpeech()
    service.seconds, before = 5, it.copies()
    it.hq.fipple(f"docs put cluster speech '{json.dumps({'url': service.url})}'")
    typed = {"name": "Typed", "media_source": "tts", "tts": {"text": "Here is music."}}
    it.route("603", "play", it.office.rest("PUT", "media", typed)["id"])
    # The service renders all other texts as one file.
    wait_for("the branch has its audio", lambda: it.copies() == before + 2)


def test_a_branch_works_alone_after_a_reboot(it):
    it.router.cut()
    it.cut_at = time.monotonic()
    call(it.ada, it.ben, seconds=5)
    it.branch.power_off()
    it.branch.power_on()
    for phone in (it.ada, it.ben):
        it.register(phone)
    call(it.ben, it.ada, seconds=5)
    with dialing(it.ben, "600") as hear:
        hear(GREETING, seconds=4)
    with dialing(it.ben, "603") as hear:
        hear(TYPED, seconds=4)
    play_message(it.ada, it.hal)
    leave_message(it.ada, "602")
    wait_for("Ben has it", lambda: it.at_branch("GET", f"vmboxes/{it.mailbox(it.ben)}/messages"))
    play_message(it.ben, it.ada)


def test_both_sites_report_the_cut(it):
    assert notices.raised(it.branch, "cut_off") in it.at_branch("GET", "notices")
    # FreeSWITCH waits 150 seconds for a DNS server that does not answer.
    wait_for("the trunk is reported", lambda: notices.find(it.branch, "emergency_calls"), 240)
    assert "fail on shop: trunk telco" in notices.raised(it.branch, "emergency_calls")["remedy"]
    assert not notices.find(it.branch, "carriers")
    notices.raised(it.hq, "switch_down/shop")
    wait_for("the office's admins are told", lambda: admins_see(it, "branch_down"), 120)
    assert not notices.find(it.hq, "branch_down")


def test_both_sites_add_people_and_phones(it):
    first = it.hq.json("person add Office 'Cleo Main'")
    second = it.branch.json("person add Office 'Dan Shop'")
    assert first["extension"] == second["extension"]
    assert first["phone"]["username"] != second["phone"]["username"]
    it.dan = Phone(it.router.host("dan", 91), second["phone"])
    it.lobby = Phone(it.router.host("lobby", 92), it.hq.json("phone add Office 200 --name Lobby"))
    it.door = Phone(it.router.host("door", 93), it.branch.json("phone add Office 200 --name Door"))
    for phone in (it.dan, it.door):
        it.register(phone)
    time.sleep(max(0, it.cut_at + CUT_SECONDS - time.monotonic()))
    call(it.ada, it.dan, second["extension"], seconds=5)


def test_everything_merges(it):
    it.router.heal()
    healed_at = time.monotonic()
    wait_for("Dan arrives", lambda: "Dan Shop" in it.hq.fipple("people Office"), 90)
    wait_for("Cleo arrives", lambda: "Cleo Main" in it.branch.fipple("people Office"))
    path = f"vmboxes/{it.mailbox(it.ben)}/messages"
    [message] = wait_for("the message arrives", lambda: it.office.rest("GET", path))
    raw = f"accounts/{it.office.id}/{path}/{message['media_id']}/raw"
    wait_for("its audio arrives", lambda: it.hq.request("GET", raw)[1].startswith(b"RIFF"), 60)
    print(f"cut for {healed_at - it.cut_at:.0f} s, merged in {time.monotonic() - healed_at:.0f} s")
    notices.cleared(it.branch, "cut_off")
    notices.cleared(it.hq, "switch_down")
    wait_for("the admins' notice clears", lambda: not admins_see(it, "branch_down"), 120)
    wait_for_line(it.hq, it.branch)
    call(it.hal, it.ada, seconds=5)
    # The log makes missing copies once a minute.
    wait_for(
        "the CDRs arrive",
        lambda: any("*97@" in file.read_text() for file in it.hq.data.glob("records-*.jsonl")),
        90,
    )
    # Listings include the records on other nodes.
    with without_nodes(it.branch):
        assert {"600", "602", "*97"} <= set(it.hq.fipple("records").split())


def test_a_duplicate_extension_is_reported_and_can_be_changed(it):
    assert "Dan Shop" in notices.raised(it.hq, "extension_conflict")["title"]
    it.branch.fipple("person change Office 'Dan Shop' --extension 150")
    call(it.ada, it.dan, "150", seconds=5)


def test_phones_with_one_username_both_reach_emergency_services(it):
    def both_call():
        for phone in (it.door, it.lobby):
            call(phone, it.mobile, "911", seconds=5)

    assert "200 Door" in notices.raised(it.hq, "username_conflict")["title"]
    for server in (it.hq.host.ip, it.branch.host.ip):
        it.lobby.start(server)
        both_call()
        reasons = {phone["name"]: phone["reason"] for phone in it.hq.json("phones Office")}
        assert (reasons["Lobby"], reasons["Door"]) == (None, "username_conflict")
        with without_nodes(it.hq, it.branch):
            both_call()


def test_a_backup_switch_is_prepared_like_a_branch(it):
    backup = Managed(it.internet.host("backup", 11)).join(it.hq)
    folder = backup.data / "switch"
    wait_for("it has the phones", (folder / f"storage/fipple_phones.{it.office.id}.xml").exists, 60)
    # Both messages belong to people at the branch.
    wait_for("it has the media", lambda: len(list(folder.glob("recordings/*.wav"))) == 2, 60)
    wait_for("it has the trunk", lambda: "-1\t" in backup.api("sofia status"), 60)
    with without_nodes(it.hq, it.branch, backup):
        call(it.hal.start(backup.host.ip), it.mobile, "911", seconds=5)


def test_a_branch_cannot_keep_only_a_part_of_its_account(it):
    it.branch.fipple("down")
    file = it.branch.data / "fipple.toml"
    settings = file.read_text() if file.exists() else ""
    file.write_text(f'keep = ["account.{it.office.id} site=shop"]\n{settings}')
    assert "a branch needs all of" in it.branch.sh("! fipple up")
