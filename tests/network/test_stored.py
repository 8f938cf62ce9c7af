"""Whatever a node or its managed switch stores is backed up, or listed as disposable."""

import hashlib
import json
import re
import time
import tomllib
from pathlib import Path

import pytest

from network.lab.calls import call
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.fax_page import PDF
from rig.waiting import wait_for

ROOT = Path(__file__).parents[2]
STORED = tomllib.loads(Path(__file__).with_name("stored.toml").read_text())
MOBILE = "+13125550177"
OVERRIDE = "switch/conf/dialplan/public/mine.xml"


@pytest.fixture(scope="module")
def kind():
    return Managed


def matches(name, groups):
    """As in a shell, a star stays within one folder."""
    patterns = [pattern for group in groups.values() for pattern in group]
    return any(re.fullmatch(re.escape(it).replace(r"\*", "[^/]*"), name) for it in patterns)


def unlisted(section, names):
    return sorted(it for it in names if not any(matches(it, g) for g in STORED[section].values()))


def files(pbx):
    return {str(path.relative_to(pbx.data)) for path in pbx.data.rglob("*") if path.is_file()}


def leave_voicemail(office, caller):
    box = office.rest("PUT", "vmboxes", {"name": "Shop", "mailbox": "700", "skip_greeting": True})
    flow = {"module": "voicemail", "data": {"id": box["id"]}}
    office.rest("PUT", "callflows", {"numbers": ["700"], "flow": flow})
    caller.do("dial", "700")
    wait_for("the mailbox records", lambda: '"record"' in office.pbx.api("show channels as json"))
    time.sleep(6)
    caller.do("hangup")
    wait_for("the message", lambda: office.rest("GET", f"vmboxes/{box['id']}/messages"))


@pytest.fixture(scope="module")
def day(internet):
    """Two machines after each kind of use, and the names of all files seen along the way."""
    router = Router(internet, "router", 30, "192.168.10")
    office = Office(pbx := Managed(router.host("first", 5)))
    mobile = office.connect_carrier(internet)
    second = Managed(router.host("second", 6)).join(pbx, flags="--name second")
    ada, ben = (office.phone(router, pbx.host.ip) for _ in range(2))
    pbx.sh(f"""printf 'Destination,Prefix,Rate USD,Increment\\nUS,1,1.00,60/60\\n' > rates.csv
        fipple rates import rates.csv --deck retail --for Office --yes
        fipple credit enable Office; fipple credit pay Office 100 --id first
        fipple account allow Office {second.host.ip}:80
        fipple backup schedule backups --recovery-key recovery.key --yes
        echo '<include><!-- by the operator --></include>' > data/{OVERRIDE}""")
    hook = {"name": "CRM", "uri": f"http://{second.host.ip}/", "hook": "channel_destroy"}
    office.rest("PUT", "webhooks", hook)
    recording = {"call_recording": {"any": {"any": {"enabled": True}}}}
    pbx.rest("PATCH", f"accounts/{office.id}", recording)
    seen = set()
    for caller, callee, number in [
        (ada, ben, ben.extension),
        (ada, mobile, MOBILE),
        (mobile, ben, ben.did),
        (ada, mobile, "911"),
    ]:
        call(caller, callee, number, seconds=5)
        seen |= files(pbx)
    leave_voicemail(office, ada)
    office.rest("PUT", "sms", {"from": f"+{ada.did}", "to": f"+{ben.did}", "body": "Lunch?"})
    fax = f"faxes/raw?to_number=%2B{MOBILE[1:]}&from_number=%2B{ada.did}&retries=0"
    status, body = pbx.request("POST", f"accounts/{office.id}/{fax}", PDF)
    assert status < 300, body
    wait_for("the fax call", mobile.is_talking)
    seen |= files(pbx) | files(second)
    mobile.do("hangup")
    return pbx, seen | files(pbx) | files(second)


def test_every_file_is_listed(day):
    assert not (names := unlisted("files", day[1])), "\n".join(names)


def contents(data):
    """The audio, CDRs and log entries in a data directory that are not disposable."""
    audio = data.glob("audio/account.*/*/*")
    found = {(path.suffix, hashlib.sha256(path.read_bytes()).hexdigest()) for path in audio}
    for path in [*data.glob("records-*.jsonl"), *data.glob("log-*.jsonl")]:
        for entry in map(json.loads, path.read_text().splitlines()):
            found.add((entry.get("kind", "cdr"), entry.get("id") or entry["uuid"]))
    return {it for it in found if not matches(it[0], STORED["log"]["disposable"])}


def test_what_is_listed_as_backed_up_comes_back(day):
    pbx, _ = day
    before, restored = contents(pbx.data), pbx.data.with_name("restored")
    kinds = {".wav", ".tiff", "cdr", "booking", "sms", "alert", "change"}
    assert kinds <= {kind for kind, _ in before}
    pbx.fipple("backup run")
    pbx.fipple(f"restore backups --recovery-key recovery.key --yes --data-dir {restored}")
    assert not before - contents(restored)
    assert any(b"by the operator" in it.read_bytes() for it in restored.rglob("*") if it.is_file())


def test_every_table_and_log_kind_is_listed():
    """From the sources, so that rare ones count too."""
    sources = [*ROOT.glob("node/**/src/**/*.rs"), *ROOT.glob("crdt/src/**/*.rs")]
    code = "\n".join(path.read_text() for path in sources if "test" not in path.name)
    tables = re.findall(r'TableDefinition::new\("(\w+)"\)', code)
    tables += re.findall(r"(?m)^    (\w+),", re.search(r"(?s)\ntables! \{.*?\n\}", code)[0])
    kinds = re.findall(
        r'Self::\w+ => "(\w+)"', (ROOT / "node/layers/store/src/journal/entry.rs").read_text()
    )
    assert {"documents", "positions"} <= set(tables) and "booking" in kinds
    assert (unlisted("tables", tables), unlisted("log", kinds)) == ([], [])
