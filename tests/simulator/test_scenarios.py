"""The simulator plays a scenario as written or refuses it, and raises no false alarms."""

import json
import subprocess
import tomllib

import pytest

from rig.installed import REPOSITORY, SIMULATOR, environment

pytestmark = pytest.mark.simulator

NO_OFFICE = """
[workload]
calls_per_100_s = 0
phone_calls_percent = 0
customers_per_100_s = 0
writes_per_100_s = 0
listings_per_100_s = 0
"""

# Two sites never meet again, and a node of the first never comes back.
TWO_SITES = """
nodes = 5
switches = 2
disturbed_s = 25
quiet_s = 35
workload = { phone_calls_percent = 100, texts_per_100_s = 30 }
faults = [
    { at_ms = 15000, for_ms = "forever", kind = "partition", away = ["node4", "node5", "fs2"] },
    { at_ms = 20000, for_ms = 86400000, kind = "kill", place = "node1" },
]
"""


@pytest.fixture
def run(tmp_path):
    def run(scenario, *flags):
        file = tmp_path / "scenario.toml"
        file.write_text(scenario)
        command = [SIMULATOR, "run", "--scenario", file, *flags]
        return subprocess.run(
            command, capture_output=True, text=True, env=environment(), check=False
        )

    return run


def passed(done):
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def shipped(name):
    return (REPOSITORY / f"simulation/scenarios/{name}.toml").read_text()


def test_drawn_faults_keep_the_topology(run):
    scenario = "nodes = 6\nswitches = 4\nprepaid = { calls_per_100_s = 30, draws_faults = true }"
    played = tomllib.loads(run(scenario, "--print-scenario").stdout)
    assert (played["nodes"], played["switches"]) == (6, 4)
    assert played["faults"]


@pytest.mark.parametrize("name", ["credit", "streams", "applications", "archive"])
def test_faults_are_drawn_for_the_machines_on_the_command_line(run, name):
    for seed in range(10):
        flags = ["--seed", str(seed), "--nodes", "2", "--switches", "1", "--managed"]
        done = run(shipped(name), *flags, "--print-scenario")
        assert done.returncode == 0, done.stderr
        played = tomllib.loads(done.stdout)
        assert (played["nodes"], played["switches"], played["managed"]) == (2, 1, [1])


def test_the_seed_in_a_file_draws_its_faults(run):
    in_file = run("seed = 4\ndraws_faults = true", "--print-scenario").stdout
    assert in_file == run("draws_faults = true", "--seed", "4", "--print-scenario").stdout


def test_every_shipped_scenario_is_accepted_with_its_faults(run):
    for file in (REPOSITORY / "simulation/scenarios").rglob("*.toml"):
        done = run(file.read_text(), "--print-scenario")
        assert done.returncode == 0, f"{file}: {done.stderr}"
        saved = tomllib.loads(file.read_text()).get("faults", [])
        played = tomllib.loads(done.stdout)["faults"]
        times = [[(it["at_ms"], it["for_ms"]) for it in faults] for faults in (saved, played)]
        assert not saved or times[0] == times[1], file


def test_a_fault_lasts_as_long_as_it_says(run):
    scenario = """
nodes = 2
switches = 1
disturbed_s = 5
quiet_s = 10
faults = [
    { at_ms = 4000, for_ms = 8000, kind = "kill", place = "node1" },
    { at_ms = 5000, for_ms = 60000, kind = "kill", place = "node2" },
]
[[rules]]
name = "repairs"
lua = 'function on(e) if e.kind == "repair" then print(e.machine, math.floor(e.time)) end end'
"""
    done = run(scenario + NO_OFFICE)
    assert done.returncode == 0, done.stderr
    assert done.stderr.split()[-2:] == ["node1", "12"] and "node2" not in done.stderr


def test_each_group_is_judged_by_itself(run):
    rules = passed(run(TWO_SITES, "--json"))["rules"]
    for rule in ["replicas converge", "records have copies", "calls have records"]:
        assert rules[rule]["judged"] > 10, rule
    assert rules["conferences and queues have one home"]["judged"] == 2
    # The second site has lost the web server.
    webhooks = rules["webhooks hear of calls"]
    assert webhooks["judged"] and list(webhooks["excused"]) == ["cut off for good"]


@pytest.mark.parametrize(
    ("bug", "rule"),
    [("forgotten-writes", "replicas converge"), ("doubled-messages", "messages are stored once")],
)
def test_a_permanent_fault_hides_no_bug(run, bug, rule):
    scenario = TWO_SITES.replace("texts_per_100_s = 30", "writes_per_100_s = 200")
    assert f"invariant: {rule}" in run(scenario, "--plant", bug).stderr


def test_a_run_lasts_until_its_deadlines_have_passed(run):
    # The last events wait for a web server that was away until the calls stopped.
    scenario = """
nodes = 2
switches = 1
disturbed_s = 40
quiet_s = 0
workload = { phone_calls_percent = 100, texts_per_100_s = 30, features_per_100_s = 30 }
faults = [{ at_ms = 10000, for_ms = 30000, kind = "partition", away = ["client"] }]
"""
    rules = passed(run(scenario, "--json"))["rules"]
    assert rules["webhooks hear of calls"]["judged"] > 20
    assert not rules["webhooks hear of calls"]["excused"]
    assert not [rule for rule, cases in rules.items() if "not due" in cases["excused"]]
    # Events that are lost are found, however short `quiet_s` is.
    assert "webhooks hear of calls" in run(scenario, "--plant", "settled-early").stderr


def test_the_only_prepaid_caller_gives_up_while_waiting_for_credit(run):
    passed(run(shipped("debits"), "--seed", "151551094", "--json"))


@pytest.mark.parametrize(
    ("tenant", "rule"),
    [
        ("prepaid", "records have the booked prices"),
        ("streams", "streams survive their nodes"),
        ("archive", "a full node steps back"),
    ],
)
def test_a_tenant_without_a_single_call_breaks_no_rule(run, tenant, rule):
    scenario = f"""
nodes = 2
switches = 1
disturbed_s = 12
{tenant}.calls_per_100_s = 1
faults = [{{ at_ms = 6000, for_ms = 8000, kind = "crash", recover = false, place = "fs1" }}]
"""
    report = passed(run(scenario + NO_OFFICE, "--json"))
    assert report["applications"] == 0 and report["rules"][rule]["judged"] == 0


@pytest.mark.parametrize(
    ("fault", "excuse"),
    [
        ('for_ms = 2000, kind = "crash", recover = true, place = "fs1"', "switch crashed"),
        ('for_ms = 25000, kind = "partition", away = ["client"]', "application cut off"),
    ],
)
def test_a_survey_is_excused_by_the_fault_that_ended_it(run, fault, excuse):
    scenario = f"""
nodes = 2
switches = 1
disturbed_s = 45
applications.surveys_per_100_s = 80
faults = [{{ at_ms = 20000, {fault} }}]
"""
    surveys = passed(run(scenario + NO_OFFICE, "--json"))["rules"]["no digit is lost"]
    assert surveys["judged"] and list(surveys["excused"]) == [excuse]


def test_a_call_that_is_recovered_without_any_node_goes_to_the_fallback(run):
    scenario = """
nodes = 1
switches = 1
disturbed_s = 20
quiet_s = 50
workload = { calls_per_100_s = 100, phone_calls_percent = 0, patience_s = 600 }
faults = [
    { at_ms = 15000, for_ms = "forever", kind = "kill", place = "node1" },
    { at_ms = 15000, for_ms = 2000, kind = "crash", recover = true, place = "fs1" },
]
"""
    assert "fipple_recovery.lua" in passed(run(scenario, "--json"))["scripts"]
