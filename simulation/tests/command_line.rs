//! `fipple-sim` as people use it.

use std::path::PathBuf;
use std::process::{Command, Output};

use fipple_simulation::{Report, Scenario};

/// A short scenario with something of everything, in a file of its own.
struct ScenarioFile(PathBuf);

impl ScenarioFile {
    #[expect(clippy::disallowed_methods, reason = "it is a real file")]
    fn new(name: &str, text: &str) -> Self {
        let path =
            std::env::temp_dir().join(format!("fipple-sim-{name}-{}.toml", std::process::id()));
        std::fs::write(&path, text).unwrap();
        Self(path)
    }

    fn path(&self) -> &str {
        self.0.to_str().unwrap()
    }
}

impl Drop for ScenarioFile {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

const SHORT: &str = r#"
nodes = 3
switches = 1
disturbed_s = 8
quiet_s = 2
[workload]
calls_per_100_s = 200
[[faults]]
at_ms = 4000
for_ms = 2000
kind = "kill"
place = "node1"
"#;

fn fipple_sim(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_fipple-sim")).args(arguments).output().unwrap()
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// The digest that a run prints.
fn digest(output: &Output) -> String {
    let printed = text(&output.stdout);
    let line = printed.lines().find(|line| line.starts_with("trace ")).unwrap();
    line.split(' ').nth(1).unwrap().to_owned()
}

#[test]
fn the_same_seed_gives_the_same_trace_in_two_processes_and_another_seed_another() {
    let scenario = ScenarioFile::new("same", SHORT);
    let run = |seed| {
        let output = fipple_sim(&["run", "--seed", seed, "--scenario", scenario.path()]);
        (output.status.code(), digest(&output))
    };
    let first = run("7");
    assert_eq!(first.0, Some(0));
    assert_eq!(run("7"), first);
    assert_ne!(run("8").1, first.1);
    let checked =
        fipple_sim(&["check-determinism", "--seeds", "1..3", "--scenario", scenario.path()]);
    assert_eq!((checked.status.code(), &*text(&checked.stdout)), (Some(0), "2 passed, 0 failed\n"));
}

#[test]
fn prepaid_calls_count_as_calls() {
    let ran = fipple_sim(&["run", "--seed", "1", "--json", "--scenario", "scenarios/debits.toml"]);
    assert_eq!(ran.status.code(), Some(0), "{}", text(&ran.stderr));
    let report: serde_json::Value = serde_json::from_slice(&ran.stdout).unwrap();
    assert!(report["calls"].as_u64() > Some(0), "{report}");
}

#[test]
fn a_planted_bug_is_found_and_the_report_says_how_to_see_it_again() {
    let swept =
        fipple_sim(&["sweep", "--seeds", "0..20", "--plant", "repeated-steps", "--stop-at-first"]);
    assert_eq!(swept.status.code(), Some(1));
    let said = text(&swept.stderr);
    for part in ["of commit ", "FAILED at ", "invariant: ", "seen: ", "again: "] {
        assert!(said.contains(part), "{part:?} is missing: {said}");
    }
    let again = said.lines().find_map(|line| line.trim().strip_prefix("again:")).unwrap().trim();
    let arguments: Vec<&str> = again.strip_prefix("fipple-sim ").unwrap().split(' ').collect();
    let again = fipple_sim(&arguments);
    assert_eq!(again.status.code(), Some(1));
    let invariant =
        |said: &str| said.lines().find(|line| line.contains("invariant: ")).unwrap().to_owned();
    assert_eq!(invariant(&text(&again.stderr)), invariant(&said));
}

#[test]
fn a_scenario_that_is_printed_plays_as_the_seed_that_drew_it() {
    let printed = fipple_sim(&["run", "--seed", "3", "--print-scenario"]);
    let scenario = ScenarioFile::new("printed", &text(&printed.stdout));
    let drawn = fipple_sim(&["run", "--seed", "3"]);
    assert_eq!(digest(&fipple_sim(&["run", "--scenario", scenario.path()])), digest(&drawn));
}

#[test]
fn what_is_wrong_is_named_and_nothing_is_played() {
    let nowhere = ScenarioFile::new("nowhere", &SHORT.replace("node1", "node9"));
    let empty = ScenarioFile::new("empty", "");
    let misspelt = ScenarioFile::new("misspelt", &SHORT.replace("switches", "swtiches"));
    for (arguments, named) in [
        (vec!["run", "--scenario", nowhere.path()], "node9"),
        (vec!["run", "--scenario", misspelt.path()], "swtiches"),
        (vec!["run", "--scenario", "/nonexistent.toml"], "/nonexistent.toml"),
        (vec!["run", "--nodes", "0"], "0 is not in 1..=128"),
        (vec!["run", "--nodes", "1000"], "128"),
        (vec!["run", "--log", "loud=very"], "loud=very"),
        (vec!["run", "--seed", "many"], "many"),
        (vec!["run", "--log", "bogus"], "bogus"),
        (vec!["run", "--scenario", empty.path()], "sets nothing"),
        (vec!["sweep", "--seeds", "9..1"], "0..100"),
        (vec!["sweep", "--seeds", "0..1", "--jobs", "0"], "1..=256"),
        (vec!["sweep"], "--seeds"),
        (vec!["sweep", "--for", "10"], "such as 90s"),
        (vec!["sweep", "--for", "0s"], "above zero"),
        (vec!["sweep", "--for", "1m", "--shrink-for", "1m"], "--save-failures"),
        (vec!["sweep", "--for", "1h", "--junit", "/nonexistent/a.xml"], "/nonexistent/a.xml"),
        (vec!["sweep", "--for", "1h", "--save-failures", empty.path()], empty.path()),
        (vec!["bench", "--nodes", "0"], "1..=128"),
        (vec!["switch", "--rate", "nan"], "--rate"),
        (vec!["switch", "--rate", "1e-300"], "--rate"),
        (vec!["switch", "--patience", "1e19"], "a year"),
        (vec!["switch", "--phone", "101@office.example"], "101:PASSWORD@office.example"),
        (vec!["sweep", "--seeds", "0..1", "--scenario", nowhere.path()], "node9"),
    ] {
        let output = fipple_sim(&arguments);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        let said = text(&output.stderr);
        assert!(said.contains(named), "{arguments:?}: {said}");
    }
}

#[test]
fn a_failing_run_is_shrunk_to_what_it_needs() {
    // The fault has nothing to do with it.
    let scenario = ScenarioFile::new("shrunk", SHORT);
    let failing = ["--seed", "7", "--scenario", scenario.path(), "--plant", "repeated-steps"];
    let shrunk = fipple_sim(&[&["shrink"], &failing[..]].concat());
    assert_eq!(shrunk.status.code(), Some(0), "{}", text(&shrunk.stderr));
    let left = ScenarioFile::new("left", &text(&shrunk.stdout));
    assert!(!text(&shrunk.stdout).contains("[[faults]]"), "{}", text(&shrunk.stdout));
    let small: Scenario = toml::from_str(&text(&shrunk.stdout)).unwrap();
    assert_eq!(small.nodes, 1);
    assert!(small.disturbed_s + small.quiet_s < 10, "{small:?}");
    assert!(small.workload.calls_per_100_s < 200 && small.workload.writes_per_100_s == 0);
    let again = fipple_sim(&["run", "--scenario", left.path()]);
    assert!(again.status.code() == Some(1) && text(&again.stderr).contains("no step twice"));
    let holds = fipple_sim(&["shrink", "--seed", "7", "--scenario", scenario.path()]);
    assert_eq!(holds.status.code(), Some(1));
}

/// A sweep of a scenario, as a CI job runs it.
struct Job {
    output: Output,
    junit: String,
    /// The files that it has saved.
    saved: Vec<PathBuf>,
    _folder: tempfile::TempDir,
}

impl Job {
    #[expect(clippy::disallowed_methods, reason = "they are real files")]
    fn run(scenario: &str, arguments: &[&str]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("mine.toml"), scenario).unwrap();
        let files = ["--scenario", "mine.toml", "--junit", "j.xml", "--save-failures", "failures"];
        let mut command = Command::new(env!("CARGO_BIN_EXE_fipple-sim"));
        command.current_dir(&folder).arg("sweep").args(files).args(arguments);
        let output = command.output().unwrap();
        let junit = std::fs::read_to_string(folder.path().join("j.xml")).unwrap();
        let saved = std::fs::read_dir(folder.path().join("failures")).unwrap();
        let saved = saved.map(|entry| entry.unwrap().path()).collect();
        Self { output, junit, saved, _folder: folder }
    }

    /// Each test case, with the message and the text of its failure.
    fn cases(&self) -> Vec<(String, Option<(String, String)>)> {
        let report = roxmltree::Document::parse(&self.junit).unwrap();
        let suite = report.root_element().first_element_child().unwrap();
        let case = |case: roxmltree::Node<'_, '_>| {
            let failure = case.children().find(|child| child.has_tag_name("failure")).map(|it| {
                (it.attribute("message").unwrap().to_owned(), it.text().unwrap().to_owned())
            });
            (case.attribute("name").unwrap().to_owned(), failure)
        };
        let cases: Vec<_> = suite.children().filter(|it| it.is_element()).map(case).collect();
        let failures = cases.iter().filter(|(_, failure)| failure.is_some()).count();
        assert_eq!(suite.attribute("tests").unwrap(), cases.len().to_string());
        assert_eq!(suite.attribute("failures").unwrap(), failures.to_string());
        cases
    }
}

#[test]
fn a_sweep_with_a_budget_plays_new_seeds_and_says_which() {
    let [first, second] = [(); 2].map(|()| Job::run(SHORT, &["--for", "1ms", "--jobs", "1"]));
    assert_eq!(first.output.status.code(), Some(0), "{}", text(&first.output.stderr));
    assert!(first.saved.is_empty());
    assert_ne!(first.cases(), second.cases());
    let printed = text(&first.output.stdout);
    let seeds = printed.rsplit_once("--seeds ").unwrap().1.trim();
    let again = Job::run(SHORT, &["--seeds", seeds]);
    assert_eq!(again.cases(), first.cases());
    assert!(printed.starts_with(&text(&again.output.stdout)), "{printed}");
}

#[test]
fn a_seed_that_does_not_end_fails_and_the_sweep_goes_on() {
    let endless = SHORT.replace("quiet_s = 2", "quiet_s = 86000");
    let job = Job::run(&endless, &["--seeds", "3..5", "--jobs", "1", "--timeout", "300ms"]);
    assert_eq!(job.output.status.code(), Some(1));
    assert!(text(&job.output.stdout).ends_with("2 seeds timed out\n0 passed, 2 failed\n"));
    let messages = job.cases().into_iter().map(|(_, failure)| failure.unwrap().0);
    assert_eq!(Vec::from_iter(messages), ["timed out"; 2]);
    assert_eq!(job.saved.len(), 2);
}

#[test]
fn a_sweep_saves_a_failure_shrunk_and_reports_it_in_junit() {
    let rule = r#"
[[rules]]
name = 'no "kills" & <cuts>'
lua = 'function on(event) if event.kind == "fault" then fail("\1 <" .. event.name) end end'
"#;
    let job = Job::run(&(SHORT.to_owned() + rule), &["--seeds", "7..8"]);
    assert_eq!(job.output.status.code(), Some(1), "{}", text(&job.output.stderr));
    let (name, failure) = job.cases().remove(0);
    let (message, details) = failure.unwrap();
    assert_eq!((&*name, &*message), ("seed 7", r#"no "kills" & <cuts>"#));
    assert!(details.contains("<kill") && details.contains("failures/mine-7.toml"), "{details}");
    let small = Scenario::from_file(&job.saved[0]).unwrap();
    assert_eq!((small.nodes, small.faults.len(), small.workload.calls_per_100_s), (1, 1, 0));
    let again = fipple_sim(&["run", "--scenario", job.saved[0].to_str().unwrap()]);
    assert!(again.status.code() == Some(1) && text(&again.stderr).contains(&message));
}

#[test]
fn calls_fail_over_between_trunks_through_their_scripts() {
    // This seed draws a redirect, and spares the trunk that only one switch registers.
    let ran = fipple_sim(&["run", "--seed", "0", "--json", "--scenario", "scenarios/trunks.toml"]);
    assert_eq!(ran.status.code(), Some(0), "{}", text(&ran.stderr));
    let report: Report = serde_json::from_slice(&ran.stdout).unwrap();
    assert!(report.rules.0["calls fail over between trunks (failovers)"].judged > 0);
    let scripts = "dial headers invite outcomes probe redirect resolver standby trunk";
    for script in scripts.split(' ').map(|name| format!("fipple_{name}.lua")) {
        assert!(report.scripts.contains(&script), "{script} never ran");
    }
}

/// The run that is embedded in a page.
fn run_of(page: &str) -> serde_json::Value {
    let (_, rest) = page.split_once(r#"id="run">"#).unwrap();
    serde_json::from_str(rest.split_once("</script>").unwrap().0).unwrap()
}

#[test]
#[expect(clippy::disallowed_methods, reason = "it is a real file")]
fn a_failure_has_a_story_and_a_page_with_the_same_cause() {
    let (scenario, page) = (ScenarioFile::new("story", SHORT), ScenarioFile::new("page", ""));
    let play = ["--scenario", scenario.path(), "--plant", "repeated-steps"];
    let story = text(&fipple_sim(&[&["run"], &play[..]].concat()).stderr);
    let labels: Vec<_> =
        story.lines().skip(1).map(|line| line.split_once(':').unwrap().0.trim()).collect();
    let expected =
        ["invariant", "seen", "faults", "before", "believed", "owners", "missing", "again", "page"];
    assert_eq!(labels, expected, "{story}");
    assert!(
        story.contains("is attached to fs1") && story.contains("no message was lost"),
        "{story}"
    );

    let explained = fipple_sim(&[&["explain", "--output", page.path()], &play[..]].concat());
    assert_eq!(explained.status.code(), Some(1));
    let html = std::fs::read_to_string(page.path()).unwrap();
    assert!(!html.contains("planted"), "the page gives the bug away");
    let run = run_of(&html);
    assert!(story.contains(&format!("call {}", run["subject"].as_str().unwrap())), "{story}");
    let events = run["events"].as_array().unwrap();
    let count = |kind: &str, name: &str| {
        let own = events.iter().filter(|it| it["subject"] == run["subject"]);
        own.filter(|it| it["kind"] == kind && it["name"] == name).count()
    };
    // The node has sent the step once, and the switch has run it twice.
    assert_eq!((count("command", "sendmsg"), count("application", "answer")), (1, 2));
}

#[test]
fn a_rule_of_a_scenario_fails_with_the_message_that_was_lost() {
    let rule = r#"
[[rules]]
name = "no partitions"
lua = 'function on(event) if event.kind == "repair" then fail(event.name) end end'
"#;
    let cut = SHORT.replace("kill", "partition").replace(r#"place = "node1""#, r#"away = ["fs1"]"#);
    let scenario = ScenarioFile::new("rule", &(cut + rule));
    let output = fipple_sim(&["run", "--scenario", scenario.path()]);
    let story = text(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{story}");
    assert!(story.contains("invariant: no partitions\n  seen:      partition\n"), "{story}");
    assert!(story.contains("4.00 s a partition cuts off fs1"), "{story}");
    let missing = story.lines().find(|line| line.contains("missing:")).unwrap();
    assert!(missing.contains("fs1") && missing.contains("lost messages in all"), "{story}");
}

#[test]
fn rules_see_calls_end_when_their_switch_dies() {
    let rule = r#"
[[rules]]
name = "legs end with their switch"
lua = '''
local legs, crashed = {}, 0
function on(event)
  if event.kind == "call" then legs[event.subject] = true end
  if event.kind == "hangup" then legs[event.subject] = nil end
  if event.name == "CRASH" then crashed = crashed + 1 end
  if event.kind == "repair" then
    for leg in pairs(legs) do fail(leg .. " has not ended") end
    fail(crashed > 0 and "all legs have ended" or "the switch had no calls")
  end
end
'''
"#;
    for kind in ["'kill'", "'power_off'", "'crash'\nrecover = false"] {
        let death = SHORT.replace(r#""kill""#, kind).replace("node1", "fs1");
        let scenario = ScenarioFile::new("death", &(death + rule));
        let story = text(&fipple_sim(&["run", "--scenario", scenario.path()]).stderr);
        assert!(story.contains("all legs have ended"), "{kind}: {story}");
    }
}

#[test]
fn the_rule_in_the_manual_holds_and_can_fail() {
    let example = include_str!("../scenarios/own-rule.toml");
    assert!(include_str!("../../docs/developer/simulator.md").contains(example));
    assert!(example.lines().count() <= 30);
    for (limit, status) in [("> 5", 0), ("> 0", 1)] {
        let scenario = ScenarioFile::new("manual", &example.replace("> 5", limit));
        let output = fipple_sim(&["sweep", "--seeds", "0..2", "--scenario", scenario.path()]);
        assert_eq!(output.status.code(), Some(status), "{}", text(&output.stderr));
        let never = "a call goes to the fallback: in 0 of 2 seeds";
        assert!(text(&output.stdout).contains(never));
        let printed = text(&output.stdout);
        let (_, unused) = printed.split_once("scripts that never ran:").unwrap();
        assert!(unused.contains("fipple_fax.lua") && !unused.contains("fipple_common.lua"));
        assert!(!text(&output.stdout).contains("a takeover: in 0") || status == 1);
    }
}

#[test]
fn a_mistake_in_a_rule_is_named() {
    for (lua, named) in [
        ("function on(", "line:1"),
        ("function on_event() end", "checks nothing"),
        ("function on(event) io.open('x') end", "global 'io'"),
        ("function each_second() while true do end end", "loop"),
    ] {
        let rule = format!("[[rules]]\nname = \"mine\"\nlua = \"{lua}\"");
        let scenario = ScenarioFile::new("mistake", &format!("{SHORT}{rule}"));
        let output = fipple_sim(&["run", "--scenario", scenario.path()]);
        let said = text(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{said}");
        assert!(said.contains("the rule \"mine\"") && said.contains(named), "{said}");
    }
}
