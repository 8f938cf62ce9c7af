"""A prepaid office loses its only machine, again and again, and comes back from one backup."""

import shutil
from types import SimpleNamespace

import pytest

from network.lab.calls import call, connected, dialing, leave_message, play_message, talk
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.waiting import wait_for

MOBILE = "+13125550177"
GREETING = SimpleNamespace(name="the greeting", tone=2600)
OVERRIDE = "switch/conf/sip_profiles/internal.d/agent.xml"


@pytest.fixture(scope="module")
def kind():
    return Managed


def balance(pbx):
    return pbx.json("credit show Office")["balance"]


def free(pbx):
    return {pot["switch"]: pot["free"] for pot in pbx.json("credit show Office")["pots"]}


def route(office, number, module, document):
    flow = {"module": module, "data": {"id": document}, "children": {}}
    office.rest("PUT", "callflows", {"name": number, "numbers": [number], "flow": flow})


@pytest.fixture(scope="module")
def it(internet):
    """The office has paid 20.00, and each call costs 3.00."""
    office = Office(pbx := Managed(internet.host("old", 10)))
    pbx.fipple(f"switch set --address {pbx.host.ip} --public {pbx.host.ip} --codecs PCMA")
    (pbx.data / OVERRIDE).write_text('<param name="user-agent-string" value="Our PBX"/>\n')
    mobile = office.connect_carrier(internet)
    ada, ben = office.phone(internet), office.phone(internet)
    pbx.sh("printf 'Destination,Prefix,Rate USD,Increment\\nUS,1,3.00,60/60\\n' > rates.csv")
    pbx.fipple("rates import rates.csv --deck retail --for Office --yes")
    pbx.fipple("credit enable Office")
    pbx.fipple("credit pay Office 20 --id first")
    media = office.rest("PUT", "media", {"name": "Hello"})["id"]
    pbx.sh(f"sox -r 8000 -n -b 16 hello.wav synth 5 sine {GREETING.tone} vol 0.3")
    wav = (pbx.host.folder / "hello.wav").read_bytes()
    assert pbx.request("POST", f"accounts/{office.id}/media/{media}/raw", wav)[0] == 200
    route(office, "600", "play", media)
    box = next(box for box in office.rest("GET", "vmboxes") if box["mailbox"] == ben.extension)
    route(office, "601", "voicemail", box["id"])
    leave_message(ada, "601")
    call(ada, mobile, MOBILE, seconds=5)
    wait_for("the call has its CDR", lambda: MOBILE in pbx.fipple("records"))
    return SimpleNamespace(pbx=pbx, safe=pbx.host.folder, ada=ada, ben=ben, mobile=mobile)


def replace(it, host):
    for phone in (it.ada, it.ben):
        phone.host.power_off()
    it.pbx.power_off()
    shutil.rmtree(it.pbx.data)
    it.pbx = Managed(host)
    return it.pbx


def has_its_trunk_and_credit(it):
    pbx = it.pbx
    pbx.wait_until_attached()
    assert balance(pbx) == "17.00" and MOBILE in pbx.fipple("records")
    assert pbx.json("switch show")["settings"]["codecs"] == ["PCMA"]
    wait_for("the trunk registers", lambda: "\tREGED" in pbx.api("sofia status"), 60)
    it.ada.start(pbx.host.ip)
    assert "Our PBX" in (pbx.data / OVERRIDE).read_text()
    call(it.ada, it.mobile, MOBILE, seconds=5)
    wait_for("the call is charged", lambda: balance(pbx) == "14.00")
    call(it.ada, it.mobile, "911", seconds=5)


def test_a_backup_disturbs_no_call(it):
    with connected(it.ada, it.ben.extension, it.ben):
        it.pbx.fipple("backup backup.jsonl --keys keys")
        assert it.pbx.json("backup snapshots/ --recovery-key recovery.key")["audio_files"] == 2
        talk((it.ada, it.ben), seconds=5)


def test_a_restore_into_the_running_office_gives_no_credit_back(it):
    call(it.ada, it.mobile, MOBILE, seconds=5)
    it.pbx.fipple("restore backup.jsonl --yes")
    assert balance(it.pbx) == "14.00"


def test_one_command_restores_it_at_another_address(it, internet):
    pbx = replace(it, internet.host("new", 11))
    print(pbx.fipple(f"restore {it.safe}/snapshots --recovery-key {it.safe}/recovery.key --yes"))
    pbx.fipple("up")
    has_its_trunk_and_credit(it)
    assert "Our PBX" in it.ada.log
    with dialing(it.ada, "600") as hear:
        hear(GREETING)
    play_message(it.ben.start(pbx.host.ip), it.ada)


@pytest.mark.parametrize("order", [1, -1], ids=["restore_first", "up_first"])
def test_a_switch_with_another_name_takes_over(it, internet, order):
    pbx = replace(it, internet.host(f"other{order + 1}", 13 + order))
    steps = [f"restore {it.safe}/backup.jsonl --keys {it.safe}/keys --yes", "up --name other"]
    for step in steps[::order]:
        print(pbx.fipple(step))
    has_its_trunk_and_credit(it)
    pbx.fipple("credit pay Office 1 --id second")
    wait_for("a top-up reaches it", lambda: free(pbx)["other"] == "15.00")
