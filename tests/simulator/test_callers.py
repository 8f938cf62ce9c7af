"""The simulator reports what callers experienced, and no outage of phones escapes its rules."""

import json
import subprocess

import pytest

from rig.installed import SIMULATOR, environment

pytestmark = pytest.mark.simulator

CALLBACKS = "emergency callbacks ring the caller"

# The switch restarts blank while its only node is down. For 80 s, no phone can register or call.
DEAD_SITE = """
nodes = 1
switches = 1
disturbed_s = 100
quiet_s = 10
workload = { calls_per_100_s = 150, phone_calls_percent = 100, customers_per_100_s = 0 }
faults = [
    { at_ms = 20000, for_ms = 80000, kind = "power_off", place = "node1" },
    { at_ms = 20000, for_ms = 5000, kind = "power_off", place = "fs1" },
]
"""

# The switch keeps its disk, and with it the copy of its phones.
SURVIVING_SITE = DEAD_SITE.replace(
    'kind = "power_off", place = "fs1"', 'kind = "crash", recover = false, place = "fs1"'
)

# Twice, only an edge without the office's account reaches the switch.
WITH_AN_EDGE = """
nodes = 3
edges = [3]
edges_keep_office = false
switches = 1
disturbed_s = 85
quiet_s = 10
workload = { calls_per_100_s = 100, phone_calls_percent = 100, customers_per_100_s = 0 }
faults = [
    { at_ms = 0, for_ms = 10000, kind = "split", some = ["node1", "node2"], others = ["fs1"] },
    { at_ms = 45000, for_ms = 40000, kind = "split", some = ["node1", "node2"], others = ["fs1"] },
]
"""

# The attached edge cannot raise the alerts of an account that it lacks.
UNRAISED_ALERTS = """
nodes = 3
edges = [3]
edges_keep_office = false
switches = 1
disturbed_s = 80
quiet_s = 20
workload = { calls_per_100_s = 0, customers_per_100_s = 0, features_per_100_s = 200 }
faults = [
    { at_ms = 12000, for_ms = 68000, kind = "split", some = ["node1", "node2"], others = ["fs1"] },
]
"""


@pytest.fixture
def play(tmp_path):
    def play(scenario, *arguments):
        (tmp_path / "scenario.toml").write_text(scenario)
        command = [SIMULATOR, *arguments, "--scenario", tmp_path / "scenario.toml"]
        played = subprocess.run(
            command, capture_output=True, text=True, env=environment(), check=False
        )
        assert played.returncode in (0, 1), played.stderr
        return json.loads(played.stdout) if "--json" in arguments else played.stdout

    return play


def test_a_site_without_phones_shows_in_the_report(play):
    report = play(DEAD_SITE, "run", "--json")
    site = report["callers"]["sites"]["fs1"]
    assert site["attempted"] > 140 and site["busy"] > 100, site
    outcomes = "connected", "busy", "dropped", "unanswered"
    assert site["attempted"] == sum(site[outcome] for outcome in outcomes)
    assert len(report["callers"]["refused_emergencies"]) == site["emergency_refused"] > 0
    undisturbed, node, _ = report["callers"]["faults"]
    assert (undisturbed["busy"], node["busy"]) == (0, site["busy"])
    assert node["name"] == "20 s: node1 loses power"
    for rule in "phones can register", "emergency calls get through":
        assert "switch restarted blank" in report["rules"][rule]["excused"], rule


def test_reports_begin_with_the_callers(play):
    for arguments in ["run"], ["sweep", "--seeds", "1..2"]:
        before_the_rules = play(DEAD_SITE, *arguments).split("judged")[0]
        for words in "attempted", "emergency", "silence", "at fs1", "no fault", "power":
            assert words in before_the_rules, arguments


def test_a_switch_with_its_copy_refuses_no_phone(play):
    report = play(SURVIVING_SITE, "run", "--json")
    assert not report["violation"]
    assert not report["rules"]["phones can register"]["excused"]
    calls = report["callers"]["total"]
    assert calls["emergency_attempted"] > 0 == calls["emergency_refused"]


def test_a_missing_copy_is_found_before_a_phone_needs_it(play):
    calm = "nodes = 1\nswitches = 1\ndisturbed_s = 30\nquiet_s = 10\n"
    violation = play(calm, "run", "--json", "--plant", "dropped-phone-copy")["violation"]
    assert violation["invariant"] == "phones can register"
    assert "no copy of phone" in violation["what"]


def test_a_refusal_despite_the_copy_is_found(play):
    idle = SURVIVING_SITE.replace("calls_per_100_s = 150", "calls_per_100_s = 0")
    violation = play(idle, "run", "--json", "--plant", "unusable-phone-copy")["violation"]
    assert violation["invariant"] == "phones can register"
    assert "although it has the phone's credentials" in violation["what"]


def test_phones_ring_although_an_edge_without_the_account_attached_first(play):
    report = play(WITH_AN_EDGE, "run", "--json")
    assert not report["violation"]
    assert report["callers"]["faults"][-1]["connected"] > 30
    assert not report["rules"]["phones can register (copies)"]["excused"]
    assert "edge lacks the account" not in report["rules"]["calls are served"]["excused"]


def test_a_callback_rings_the_caller_although_no_node_has_the_alert(play):
    report = play(UNRAISED_ALERTS, "run", "--json")
    assert not report["violation"]
    assert report["rules"][CALLBACKS]["judged"] > 3
