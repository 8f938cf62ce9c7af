//! Documents under everything that happens to disks, clocks and versions: whatever a node has
//! acknowledged is on all of them in the end, and what was deleted is not.

use std::process::Command;

/// Three nodes that people file documents on, and nothing else.
const CLUSTER: &str = r#"
nodes = 3
switches = 1
quiet_s = 35
[workload]
calls_per_100_s = 0
writes_per_100_s = 200
listings_per_100_s = 0
"#;

/// A fault, as a scenario has it.
fn fault(at_s: u64, for_s: u64, what: &str) -> String {
    format!("[[faults]]\nat_ms = {}\nfor_ms = {}\n{what}\n", at_s * 1_000, for_s * 1_000)
}

/// Plays it under some seeds; every checker is content.
#[expect(clippy::disallowed_methods, reason = "the scenario is a real file")]
fn holds(name: &str, settings: &str, faults: &[String]) {
    let path =
        std::env::temp_dir().join(format!("fipple-documents-{name}-{}.toml", std::process::id()));
    std::fs::write(&path, format!("{settings}{CLUSTER}{}", faults.concat())).unwrap();
    for seed in ["1", "2", "3"] {
        let mut run = Command::new(env!("CARGO_BIN_EXE_fipple-sim"));
        let played = run.args(["run", "--seed", seed, "--scenario"]).arg(&path).output().unwrap();
        let said = [played.stdout, played.stderr].concat();
        assert!(played.status.success(), "{name}, seed {seed}: {}", String::from_utf8_lossy(&said));
    }
    std::fs::remove_file(path).unwrap();
}

#[test]
fn disks_lose_power_fill_up_and_change_bits() {
    let faults = [
        fault(6, 2, "kind = \"power_off\"\nplace = \"node1\""),
        fault(10, 5, "kind = \"full_disk\"\nplace = \"node2\""),
        fault(13, 2, "kind = \"power_off\"\nplace = \"node3\""),
        fault(18, 0, "kind = \"flipped_bits\"\nplace = \"node1\""),
        fault(24, 2, "kind = \"power_off\"\nplace = \"node2\""),
        fault(27, 0, "kind = \"flipped_bits\"\nplace = \"node3\""),
    ];
    holds("disks", "disturbed_s = 30\n", &faults);
}

/// The others' clocks go on by a month while it is away, so that they forget all that they may.
#[test]
fn a_site_is_away_for_a_month() {
    let month_ms = 30 * 86_400_000_u64;
    let ahead = |node: u8| {
        format!("kind = \"wrong_clock\"\nplace = \"node{node}\"\noffset_ms = {month_ms}")
    };
    let faults = [
        fault(10, 30, "kind = \"partition\"\naway = [\"node3\"]"),
        fault(15, 30, &ahead(1)),
        fault(15, 30, &ahead(2)),
    ];
    holds("absence", "disturbed_s = 45\n", &faults);
}

#[test]
fn some_nodes_speak_a_later_version() {
    let faults = [
        fault(8, 2, "kind = \"power_off\"\nplace = \"node2\""),
        fault(12, 6, "kind = \"partition\"\naway = [\"node1\"]"),
    ];
    holds("versions", "disturbed_s = 20\nupgraded = [2]\n", &faults);
}

/// What the checkers would miss if they looked away. `.ci/planted-bugs.txt` has the rarer ones.
#[test]
fn a_bug_that_loses_documents_is_found() {
    let scenario = concat!(env!("CARGO_MANIFEST_DIR"), "/scenarios/documents.toml");
    let play = |seed: u8, more: &[&str]| {
        let mut run = Command::new(env!("CARGO_BIN_EXE_fipple-sim"));
        let run = run.args(["run", "--scenario", scenario, "--seed", &seed.to_string()]).args(more);
        let played = run.output().unwrap();
        String::from_utf8_lossy(&[played.stdout, played.stderr].concat()).into_owned()
    };
    let is_found = |said: &str| said.contains("invariant: replicas converge");
    let sound = play(1, &[]);
    assert!(!sound.contains("invariant: "), "{sound}");
    assert!((1..=12).any(|seed| is_found(&play(seed, &["--plant", "ignored-sync"]))));
}
