"""Rehearses the demo's office: as it is, and with five ordinary mistakes."""

import json
import re
import subprocess

import pytest

from rig.installed import FIPPLE, environment
from rig.rehearsal import failing, rehearse, run
from rig.sandbox import sandbox

pytestmark = pytest.mark.simulator

MAIN, SPARE, TRUNK = "+12125550100", "+12125550142", "Emulated PSTN"
SITES = ["--site", "hq=alpha,beta", "--branch", "shop=gamma"]


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    """A folder with a backup, a snapshot and an export of the demo, which has stopped."""
    folder = tmp_path_factory.mktemp("demo")
    with sandbox(folder, "--rate", "0") as demo:
        data = re.search(r"--data-dir (\S+)", (folder / "demo.log").read_text())[1]
        for words in (
            "backup backup.jsonl",
            "backup snapshots/ --recovery-key recovery.key",
            f"export {demo.variables['ACCOUNT_ID']} export.jsonl --config-only",
        ):
            command = [FIPPLE, "--data-dir", data, *words.split()]
            subprocess.run(command, cwd=folder, env=environment(), check=True)
    return folder


class Export:
    """The office's configuration, with two people at a branch."""

    def __init__(self, folder):
        lines = (folder / "export.jsonl").read_text().splitlines()
        self.head, *documents, self.end = map(json.loads, lines)
        self.documents = {one["id"]: one["fields"] for one in documents}
        for name in ("Sofia", "Tom"):
            self.find("user", first_name=name)["zone"] = "shop"

    def find(self, kind, **fields):
        wanted = {"pvt_type": kind, **fields}.items()
        return next(one for one in self.documents.values() if wanted <= one.items())

    def save(self, file):
        documents = [{"id": name, "fields": fields} for name, fields in self.documents.items()]
        file.write_text("".join(f"{json.dumps(it)}\n" for it in [self.head, *documents, self.end]))
        return file


def test_a_backup_is_enough(saved):
    report = rehearse(saved / "backup.jsonl", "--fault", "1 fails", status=0)
    assert sorted(report["machines"]) == [f"node-{number} (default)" for number in (1, 2, 3)]
    assert {"machine node-1 fails", "switch switch-1 fails"} == report["faults"].keys()
    assert report["callers"]["total"]["messages"] > 0
    # No caller waits as long as the queue allows.
    overflow, carrier = report["untested"]
    assert 'after acdc_member "Support"' in overflow and f"the only trunk, {TRUNK}" in carrier
    assert any(TRUNK in text for text in report["stood_in"])
    assert not any(fault["disagreements"] for fault in report["faults"].values())


def test_a_snapshot_gives_the_same_calls_as_a_file(saved):
    key = ["--recovery-key", saved / "recovery.key"]
    reports = [
        rehearse(*source, "--no-faults", status=0)
        for source in ([saved / "backup.jsonl"], [saved / "snapshots", *key])
    ]
    assert len({report["callers"]["total"]["connected"] for report in reports}) == 1


def test_only_the_branch_depends_on_one_machine(saved, tmp_path):
    chosen = [f"--fault={text}" for text in ("machine alpha", "gamma", "shop")]
    report = rehearse(Export(saved).save(tmp_path / "good.jsonl"), *SITES, *chosen)
    assert not report["failures"]
    faults = report["faults"]
    for fault in ("machine alpha fails", "the node on gamma stops"):
        assert not failing(faults[fault]), fault
    assert ("emergency", "shop") in failing(faults["machine gamma fails"])
    assert ("emergency", "shop") in failing(faults["shop loses its internet connection"])
    assert failing(faults["the link between hq and shop fails"]) == {
        ("inbound", None),
        ("internal", "hq"),
        ("internal", "shop"),
    }
    assert {one["kind"] for one in faults["machine alpha fails"]["interruptions"]} >= {
        "emergency calls"
    }
    assert not any(fault["disagreements"] for fault in faults.values())


def test_five_mistakes_are_named(saved, tmp_path):
    office = Export(saved)
    main = office.find("callflow", name="Main number")
    trunk = office.find("resource")
    # 1. The switches at headquarters have an emergency gateway, but the branch has no route.
    trunk["emergency"] = False
    gateways = [f"--emergency-gateway={switch}={TRUNK}" for switch in ("alpha", "beta")]
    # 2. The trunk is pinned to one switch.
    trunk["switches"] = ["alpha"]
    # 3. Everybody has left the group behind an option of the menu.
    office.find("group", name="Sales")["endpoints"] = {}
    # 4. After hours, the main number leads to a mailbox that has been deleted.
    hours = {"cycle": "daily", "time_window_start": 9 * 3600, "time_window_stop": 17 * 3600}
    office.documents["open"] = {"pvt_type": "temporal_rule", "name": "Open", **hours}
    closed = {"module": "voicemail", "data": {"id": "deleted"}}
    main["flow"] = {"module": "temporal_route", "children": {"open": main["flow"], "_": closed}}
    # 5. A DID has no callflow.
    office.documents[SPARE] = {"pvt_type": "number", "pvt_number": SPARE}

    file, page = office.save(tmp_path / "bad.jsonl"), tmp_path / "page.html"
    faults = ["--fault=machine alpha", "--fault=machine beta"]
    report = rehearse(file, *SITES, *gateways, *faults, "--explain", page)

    def problem(kind, site, call):
        found = [
            " ".join([one["problem"], *one["reasons"]])
            for one in report["failures"]
            if (one["kind"], one["site"]) == (kind, site)
            and any(re.fullmatch(call, dialed) for dialed in one["calls"])
        ]
        assert len(found) == 1, (kind, site, call)
        return found[0]

    assert "no emergency route works" in problem("emergency calls", "shop", "911")
    assert ("emergency", "hq") not in failing(report)
    alpha = report["faults"]["machine alpha fails"]
    assert failing(alpha) >= {("inbound", None), ("outbound", "shop"), ("emergency", "hq")}
    assert any("pinned" in text for text in alpha["status"])
    assert not failing(report["faults"]["machine beta fails"])
    assert "nobody at ring_group" in problem("inbound calls", None, rf"\{MAIN} > 1 at .*")
    assert "does not exist" in problem("inbound calls", None, rf"\{MAIN} at .*")
    assert problem("inbound calls", None, rf"\{SPARE}")
    assert len(report["times"]) == 2
    assert not any(fault["disagreements"] for fault in report["faults"].values())

    shown = json.loads(re.search(r'(?s)id="run">(.*?)</script>', page.read_text())[1])
    assert "machine alpha fails" in shown["title"] and "Without any fault" in shown["summary"]
    assert "switch gamma" in shown["machines"]
    calls = [it for it in shown["events"] if it["kind"] == "call" and it["name"] == "911"]
    assert [(it["machine"], it["subject"]) for it in calls] == [("switch gamma", shown["subject"])]


def test_forwards_and_transfers_pass_unless_they_lead_nowhere(saved, tmp_path):
    office = Export(saved)
    maya, daniel = (office.find("user", first_name=name) for name in ("Maya", "Daniel"))
    daniel["call_forward"] = {"enabled": True, "number": "101"}
    transfer = {"module": "transfer", "data": {"target": "103"}}
    office.find("callflow", name="Main number")["flow"]["children"]["4"] = transfer
    report = rehearse(office.save(tmp_path / "good.jsonl"), *SITES, "--no-faults", status=0)
    assert not any("transfer" in text for text in report["untested"])

    maya["call_forward"] = {"enabled": True, "number": "119"}
    transfer["data"]["target"] = "119"
    office.find("menu")["media"]["greeting"] = "deleted"
    report = rehearse(office.save(tmp_path / "bad.jsonl"), *SITES, "--no-faults")
    [settings] = [one for one in report["failures"] if one["kind"] == "settings"]
    assert sorted(settings["calls"]) == ["Main number", "Maya Chen", "Welcome"]


def test_a_second_trunk_saves_outbound_calls_but_no_inbound_ones(saved, tmp_path):
    office = Export(saved)
    server = "127.0.0.3"
    gateways = [{"register": False, "server": server}]
    spare = {"name": "Spare", "weight_cost": 90, "gateways": gateways, "pvt_addresses": [server]}
    office.documents["spare"] = office.find("resource") | spare
    report = rehearse(office.save(tmp_path / "two.jsonl"), *SITES, "--fault", TRUNK, status=0)
    assert any(f"inbound calls while the carrier of {TRUNK}" in it for it in report["untested"])


def test_an_application_is_not_called_and_its_steps_are_listed(saved, tmp_path):
    office = Export(saved)
    pivot = {"module": "pivot", "data": {"voice_url": "http://127.0.0.1:9/"}}
    office.find("callflow", name="Main number")["flow"]["children"]["3"] = pivot
    file = office.save(tmp_path / "pivot.jsonl")
    text = " ".join(run(file, *SITES, "--no-faults", status=0).stdout.split())
    assert "Applications and faxes are not run, at the steps: pivot." in text
    assert 'callflow Main number, from pivot on, in the branch 3 of menu "Welcome"' in text


def test_what_cannot_be_rehearsed_is_refused(saved, tmp_path):
    backup, export, cut = saved / "backup.jsonl", saved / "export.jsonl", tmp_path / "cut.jsonl"
    cut.write_bytes(backup.read_bytes()[:20_000])
    for words, why in (
        ([cut], "is damaged"),
        ([export], "--site"),
        ([export, export, *SITES], "a second time"),
        ([export, *SITES], "no phone is in the zone shop"),
        ([backup, export], "name no other file"),
        ([saved / "snapshots"], "--recovery-key"),
        (["s3://bucket/prefix", "--recovery-key", saved / "recovery.key"], "uses no network"),
        ([backup, "--account", "Nobody"], "no account Nobody"),
        ([backup, "--fault", "flood"], "machine node-1 fails"),
        ([backup, "--emergency-gateway", "far=telco"], "no switch far"),
        ([backup, "--emergency-gateway", "switch-1=telco"], f"no trunk telco, only [{TRUNK}]"),
    ):
        assert why in run(*words, status=2).stderr, words
