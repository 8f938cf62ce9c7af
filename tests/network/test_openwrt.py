"""A whole site on a router with 128 MB, from the package and by docs/operator/routers.md."""

import io
import os
import re
import tarfile
import time
from datetime import UTC, datetime
from pathlib import Path
from types import SimpleNamespace
from zoneinfo import ZoneInfo

import pytest

from network.lab import manual, notices
from network.lab.calls import call, connected, dialing, leave_message, play_message
from network.lab.office import Office
from network.lab.openwrt import MACHINE, OpenWrt
from network.lab.pbx import Managed
from network.lab.ties import wait_for_line
from rig.installed import FAKETIME, REPOSITORY, fake_clock
from rig.waiting import wait_for

PACKAGE = Path(os.environ.get("FIPPLE_OPENWRT_PACKAGE", "/nonexistent"))
PREVIOUS_PACKAGE = Path(os.environ.get("FIPPLE_OPENWRT_PREVIOUS", "/nonexistent"))

pytestmark = [
    pytest.mark.heavy,
    pytest.mark.needs("qemu-system-mipsel", "mkfs.ext4", "espeak-ng", FAKETIME),
    pytest.mark.needs(str(MACHINE / "root.img"), str(PACKAGE)),
]

DAY_SECONDS = 86400
RESIDENT_MAX_BYTES = 16_000_000

# Most of it is the journal of ext4, which depends on how the flushes fall.
WRITTEN_MAX_BYTES = 400_000

# Ten calls would lose 6 MB without deploy/openwrt/regex_leak.c. The heap varies by less than this.
GROWTH_MAX_BYTES = 2_000_000

# What headquarters' sound files say. Its tone is above those of all phones.
PROMPT = SimpleNamespace(name="a stock prompt", tone=2900)
PACK = "sounds/en/us/callie"


@pytest.fixture(scope="module")
def kind():
    return Managed


class Company:
    """Hal works at headquarters, and Ada and Ben in the shop."""

    def __init__(self, internet):
        self.hq = Managed(internet.host("hq", 10))
        self.office = Office(self.hq)
        self.mobile = self.office.connect_carrier(internet)
        self.hal = self.office.phone(internet)
        self.give_sound_files()
        # A probe is a call too, and the emulator has time for the audio of only one.
        self.hq.fipple("probes remove probe-switches")
        self.router = OpenWrt(internet, 30)
        self.ada, self.ben = (self.office.person(self.router.host) for _ in range(2))
        boxes = self.office.rest("GET", "vmboxes")
        self.mailbox = next(box["id"] for box in boxes if box["mailbox"] == self.ben.extension)
        self.route("602", {"module": "voicemail", "data": {"id": self.mailbox}})

    def give_sound_files(self):
        """Only those for voicemail, so that espeak-ng has to say the rest."""
        english = (REPOSITORY / "node/callflow/languages/en.txt").read_text()
        names = " ".join(set(re.findall(r"<voicemail/(.*?)>", english)))
        self.hq.sh(f"""mkdir -p {PACK}/voicemail/8000 {PACK}/digits
                       sox -r 8000 -n -b 16 tone.wav synth 1.2 sine {PROMPT.tone} vol 0.3
                       for name in {names}; do cp tone.wav {PACK}/voicemail/8000/$name.wav; done
                       fipple up --sounds sounds""")

    def let_a_day_pass(self):
        """At headquarters, which restarts for that."""
        clock = self.hq.host.folder / "clock"
        clock.write_text(f"+{DAY_SECONDS}")
        variables = " ".join(f"{name}={value}" for name, value in fake_clock(clock).items())
        self.hq.sh(f"fipple down; {variables} fipple up")
        self.hal.start("pbx.test")

    def route(self, number, flow):
        self.office.rest("PUT", "callflows", {"name": number, "numbers": [number], "flow": flow})

    def install(self, package):
        self.router.put(f"/tmp/{PACKAGE.name}", package)
        lines = [line for _, line, _ in manual.sessions(manual.read("operator/routers.md"))]
        return self.router.sh("\n".join(line for line in lines if re.match("opkg |rm ", line)))

    def put_in_service(self):
        gateway = self.hq.json("carriers")[0]["gateway"]
        self.hq.fipple(f"switch set {self.router.name} --emergency-gateway {gateway}")
        self.wait_for_shop()

    def has_prompt(self, file):
        return self.router.sh(f"ls /etc/fipple/switch/{PACK}/{file}", check=False).startswith("/")

    def wait_for_prompts(self):
        wait_for("the last has arrived", lambda: self.has_prompt("voicemail/vm-you_have.wav"), 240)

    def wait_for_shop(self):
        wait_for("the node attaches", lambda: "UP" in self.router.api("status"), 180)
        for phone in (self.ada, self.ben):
            self.register(phone)

    def register(self, phone):
        wait_for(f"{phone.name} registers", lambda: phone.register(self.router.ip) == 200, 90)

    def messages(self):
        return self.office.rest("GET", f"vmboxes/{self.mailbox}/messages")

    def cdrs(self):
        """Those of the shop, as far as headquarters has them."""
        found = self.hq.rest("GET", "records?limit=1000")
        return [cdr for cdr in found if cdr["switch"] == self.router.name]

    def cdrs_to(self, number):
        return [cdr for cdr in self.cdrs() if cdr["destination_number"] == number]

    def calls_inside(self):
        call(self.ada, self.ben, seconds=5)
        with dialing(self.ada, "602") as hear:
            hear(PROMPT, seconds=1)

    def calls_everywhere(self):
        self.calls_inside()
        wait_for_line(self.hq, self.router)
        call(self.hal, self.ada, seconds=5)
        call(self.ben, self.hal, seconds=5)
        wait_for("the trunk is up", lambda: not notices.find(self.router, "emergency"), 120)
        call(self.ada, self.mobile, "12125550188", seconds=5)
        call(self.ben, self.mobile, "911", seconds=5)

    def leaves_voicemail(self):
        before = len(self.messages())
        leave_message(self.ada, "602")
        wait_for("headquarters has it", lambda: len(self.messages()) > before, 60)
        play_message(self.ben, self.ada)


@pytest.fixture(scope="module")
def it(internet):
    company = Company(internet)
    yield company
    (company.router.host.folder / "syslog").write_text(company.router.sh("logread"))


def test_a_package_and_one_line_start_a_site(it):
    it.install(PACKAGE.read_bytes())
    assert "token create --role edge" in it.router.fipple("up", check=False)
    line = it.router.join_line(it.hq, "--role edge --zone shop --account Office")
    printed = it.router.sh(f"{line} --name shop")
    print(printed)
    assert "warning" not in printed and "critical" not in printed
    it.router.name = "shop"
    it.put_in_service()
    assert "FreeSWITCH 1.10.12" in it.hq.fipple("switch show shop")


def test_nothing_runs_as_root_or_takes_sip_on_the_wan(it):
    users = {"node": "fipple", "keeper": "fipple-switch", "freeswitch": "fipple-switch"}
    for process, user in users.items():
        status = it.router.sh(f"grep ^Uid /proc/{it.router.pid(process)}/status")
        assert status.split()[1] == it.router.sh(f"id -u {user}"), process
    assert it.router.sh("ls -l /etc/fipple/node.key").split()[:3:2] == ["-rw-------", "fipple"]
    sip = re.findall(r"(\S+):50[68]\d ", it.router.sh("netstat -lntu"))
    assert set(sip) == {it.router.ip}


def test_a_full_member_supplies_the_prompts(it):
    it.wait_for_prompts()
    assert it.has_prompt("digits/4.wav") and not it.has_prompt("directory/dir-at_extension.wav")
    assert not it.router.json("switch show")["status"]["problems"]


def test_phones_call_everywhere_and_leave_voicemail(it):
    it.calls_everywhere()
    it.leaves_voicemail()


def test_a_probe_records_in_memory(it):
    it.hq.fipple(f"probes add {it.hq.name} --from shop")
    wait_for("it records", lambda: it.router.sh("find /tmp/ -name 'fipple_probe_*.wav'"), 120)
    assert not it.router.sh("find /etc/fipple -name 'fipple_probe_*'")
    measured = re.compile(r"(?m)^(\S+) .* ms ")
    path = wait_for("it is measured", lambda: measured.search(it.hq.fipple("probes")))
    it.hq.fipple(f"probes remove {path[1]}")


def test_headquarters_knows_what_a_router_lacks(it):
    what_if = " ".join(it.hq.fipple("status --machine shop").split())
    assert "no pair, call recovery or SIP" in what_if
    assert "a router lacks" in it.hq.fipple("switch set shop --call-recovery on", check=False)


def test_uci_passes_on_every_setting(it):
    def environment():
        return it.router.sh(f"tr '\\0' ' ' </proc/{it.router.pid('node')}/environ", check=False)

    switch = it.router.pid("freeswitch")
    it.router.sh("""uci set fipple.node.record_days=37
                    uci add_list fipple.node.api_cors=https://a.example
                    uci add_list fipple.node.api_cors=https://b.example
                    uci commit fipple; service fipple reload""")
    wait_for("the node restarts", lambda: "FIPPLE_RECORD_DAYS=37" in environment(), 60)
    assert "FIPPLE_API_CORS=https://a.example,https://b.example" in environment()
    it.router.sh("uci set fipple.node.record_days=38; uci commit fipple; service fipple reload")
    wait_for("the last digit counts", lambda: "FIPPLE_RECORD_DAYS=38" in environment(), 60)
    it.wait_for_shop()
    node = it.router.pid("node")
    mistake = "uci set fipple.node.recrod_days=1; service fipple reload"
    assert "FIPPLE_RECROD_DAYS" in it.router.sh(mistake, check=False)
    it.router.sh("uci revert fipple")
    assert [it.router.pid("node"), it.router.pid("freeswitch")] == [node, switch]


def test_a_prepaid_call_is_charged_from_a_large_balance(it):
    """In millionths, it exceeds the integers of OpenWrt's Lua."""
    it.hq.sh("printf 'Destination,Prefix,Rate USD,Increment\\nUS,1,1.00,60/60\\n' > rates.csv")
    it.hq.fipple("rates import rates.csv --deck retail --for Office --yes")
    it.hq.fipple("credit enable Office")
    it.hq.fipple("credit pay Office 9000 --id first")
    it.hq.wait_until_applied()
    call(it.ada, it.mobile, "12125550188", seconds=5)
    wait_for("it is booked", lambda: it.hq.json("credit show Office")["balance"] == "8999.00", 60)


def test_a_call_writes_little(it):
    count, before = 5, it.router.written_bytes()
    for _ in range(count):
        call(it.ada, it.ben, seconds=5)
    time.sleep(10)
    written = (it.router.written_bytes() - before) // count
    print(f"bytes written for each call: {written}")
    assert written <= WRITTEN_MAX_BYTES


def test_the_switch_does_not_grow_with_each_call(it):
    before = it.router.memory("freeswitch", "Pss_Anon")
    for _ in range(10):
        with connected(it.ada, it.ben.extension, it.ben):
            pass
    time.sleep(5)
    growth = it.router.memory("freeswitch", "Pss_Anon") - before
    print(f"FreeSWITCH grows by {growth} bytes in ten calls, from {before}")
    assert growth <= GROWTH_MAX_BYTES


def test_eight_calls_fit_in_memory(it):
    phones = [it.ada, it.ben, *(it.office.person(it.router.host) for _ in range(14))]
    try:
        it.hq.wait_until_applied()
        for phone in phones[2:]:
            it.register(phone)
        it.router.drop_unused_pages()
        # The emulator cannot set up a call while it carries the audio of several.
        with it.router.host.without_rtp():
            for caller, callee in zip(phones[::2], phones[1::2], strict=True):
                caller.do("dial", callee.extension)
                wait_for(f"{callee.name} answers", callee.is_talking, 60)
        time.sleep(20)
        memory = {name: it.router.memory(name) for name in ("node", "keeper", "freeswitch")}
        print(f"resident bytes with eight calls: {memory}")
        assert all(phone.is_talking() for phone in phones)
        assert memory["node"] + memory["keeper"] <= RESIDENT_MAX_BYTES
    finally:
        for phone in phones:
            phone.do("hangup")
        for phone in phones[2:]:
            phone.stop()


def test_a_site_that_is_cut_off_loses_nothing_in_a_power_cut(it):
    wait_for("the calls have ended", lambda: not it.router.legs(), 60)
    it.router.host.cut()
    it.before = SimpleNamespace(messages=len(it.messages()), cdrs=len(it.cdrs()))
    it.calls_inside()
    leave_message(it.ben, "602")
    pots = "cat /etc/fipple/switch/storage/fipple_credit/*"
    balance = it.router.sh(pots)
    time.sleep(4)
    it.router.power_off()
    it.let_a_day_pass()
    it.router.power_on(has_time=False)
    it.wait_for_shop()
    assert it.router.sh(pots) == balance
    it.calls_inside()
    play_message(it.ben, it.ben)
    notices.raised(it.router, "clock_uncertain")


def test_a_router_with_yesterdays_time_uses_the_clusters(it):
    zone = ZoneInfo(it.office.rest("GET", "")["timezone"])
    today = datetime.fromtimestamp(time.time() + DAY_SECONDS, zone)
    hours = {"name": "Today", "cycle": "weekly", "wdays": [f"{today:%A}".lower()]}
    rule = it.office.rest("PUT", "temporal_rules", hours)["id"]
    rings = {"module": "device", "data": {"id": device_of(it, it.ben)}}
    it.route("603", {"module": "temporal_route", "children": {rule: rings}})
    it.router.host.heal()
    notices.cleared(it.router, "clock_uncertain")
    wait_for("the message arrives", lambda: len(it.messages()) > it.before.messages, 120)
    wait_for("both calls before the power cut arrive", lambda: len(it.cdrs()) >= it.before.cdrs + 4)
    it.hq.wait_until_applied()
    call(it.ada, it.ben, "603", seconds=5)
    cdr = wait_for("it has a CDR", lambda: it.cdrs_to("603"))
    assert abs(cdr[0]["ended_at_ms"] / 1000 - today.timestamp()) < 600
    assert int(it.router.sh("date +%s")) < time.time() + 600
    it.calls_everywhere()


def device_of(it, phone):
    devices = it.office.rest("GET", "devices")
    return next(one["id"] for one in devices if one["username"] == phone.login["username"])


def test_yesterdays_cdrs_leave_the_router(it):
    count = len(it.cdrs())
    # An emptied file keeps its name until another day needs it.
    files = f"find /etc/fipple -name '*-{datetime.now(UTC):%Y-%m-%d}.*' -size +0"
    wait_for("they are gone", lambda: not it.router.sh(files), 180)
    assert len(it.cdrs()) >= count


def revised(package):
    """The same package with a later version."""

    def rewrite(archive, name, change):
        result = io.BytesIO()
        with (
            tarfile.open(fileobj=io.BytesIO(archive)) as old,
            tarfile.open(fileobj=result, mode="w:gz", format=tarfile.GNU_FORMAT) as new,
        ):
            for member in filter(tarfile.TarInfo.isfile, old):
                data = old.extractfile(member).read()
                data = change(data) if member.name == name else data
                member.size = len(data)
                new.addfile(member, io.BytesIO(data))
        return result.getvalue()

    def bump(control):
        return rewrite(control, "./control", lambda text: text.replace(b"-1\nArch", b"-2\nArch"))

    return rewrite(package, "./control.tar.gz", bump)


def test_an_upgrade_leaves_the_switch_running(it):
    before = {name: it.router.pid(name) for name in ("node", "keeper", "freeswitch")}
    assert "Upgrading fipple" in it.install(revised(PACKAGE.read_bytes()))
    it.wait_for_shop()
    assert [name for name, pid in before.items() if it.router.pid(name) == pid] == ["freeswitch"]
    assert it.router.sh("uci get fipple.node.record_days") == "38"
    it.calls_inside()


def test_a_sysupgrade_keeps_the_site(it):
    it.router.sh("sysupgrade -b /tmp/kept.tar.gz")
    kept = it.router.get("/tmp/kept.tar.gz")
    print(f"a sysupgrade packs {len(kept)} bytes")
    with tarfile.open(fileobj=io.BytesIO(kept)) as archive:
        assert not [name for name in archive.getnames() if name.endswith((".lua", ".cdr.xml"))]
    it.router.flash()
    it.router.put("/tmp/kept.tar.gz", kept)
    it.router.sh("sysupgrade -r /tmp/kept.tar.gz")
    it.install(PACKAGE.read_bytes())
    it.wait_for_shop()
    call(it.ada, it.ben, seconds=5)
    assert len(it.hq.json("members")) == 2


def test_the_node_waits_for_its_usb_disk(it):
    mount = "mkdir -p /mnt/usb; mount /dev/vdb /mnt/usb"
    it.router.sh(mount)
    page = manual.commands("operator/routers.md", "## Move the data to a USB disk")
    it.router.sh("\n".join(page))
    it.router.sh("service fipple stop; umount /mnt/usb; service fipple start")
    time.sleep(10)
    assert not it.router.pid("node") and not it.router.sh("ls /mnt/usb")
    it.router.sh(mount)
    it.wait_for_shop()
    call(it.ada, it.ben, seconds=5)


@pytest.mark.needs(str(PREVIOUS_PACKAGE))
def test_a_router_of_the_previous_release_becomes_a_site(it):
    it.router.fipple("leave --yes", check=False)
    it.router.flash()
    it.install(PREVIOUS_PACKAGE.read_bytes())
    line = it.router.join_line(it.hq, "--role edge --zone kiosk --account Office")
    seed, token = re.search(r"--seed (\S+) --token (\S+)", line).groups()
    it.router.sh(f"""mkdir /etc/fipple; echo {token} >/etc/fipple/join.token
                     uci set fipple.node.token_file=/etc/fipple/join.token
                     uci add_list fipple.node.seeds={seed}
                     uci set fipple.node.name=kiosk; uci set fipple.node.enabled=1
                     uci commit fipple; service fipple start""")
    wait_for("it joins", lambda: "kiosk" in it.hq.fipple("members"), 120)
    kept = "cat /etc/config/fipple; md5sum /etc/fipple/node.key"
    before = it.router.sh(kept)
    assert "Upgrading fipple" in it.install(PACKAGE.read_bytes())
    assert it.router.sh(kept) == before
    it.router.fipple("up")
    it.router.name = "kiosk"
    it.put_in_service()
    it.wait_for_prompts()
    it.calls_everywhere()
    it.leaves_voicemail()
