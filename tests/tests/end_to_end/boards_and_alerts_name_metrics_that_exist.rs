//! `deploy/grafana` and `deploy/prometheus` against what a node really tells at `GET /metrics`: a
//! metric that was renamed, or a label that is not there, would leave a panel empty and an alert
//! silent.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::{Duration, Instant};

use fipple_emulator::Config;
use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually};
use serde_json::Value;

use crate::probes::{add_probe, measuring_switch_with};

/// Metrics by their names, each with its labels.
type Metrics = BTreeMap<String, BTreeSet<String>>;

/// What a node tells that has seen everything that is counted by labels of its own: a peer, steps
/// of a flow, a probe, a trunk, a call that got another owner, and a notice.
fn all_metrics(switch: &TestSwitch, cluster: &mut TestCluster) -> Metrics {
    let switches =
        cluster.nodes[0].data("/v2/cluster/switches").expect("a node lists its switches");
    let attached =
        cluster.index_of(switches[0]["attached_to"].as_str().expect("a node is attached"));
    let other = 1 - attached;
    let other_id = cluster.ids()[other].clone();
    switch.inbound_call("welcome");
    add_probe(&cluster.nodes[attached]);
    eventually("a call is owned by the node that is not attached", || {
        let uuid = switch.inbound_call("park");
        eventually("the call has an owner", || {
            let call = cluster.nodes[attached].data(&format!("/v2/channels/{uuid}"))?;
            call["owner"].as_str().map(|owner| owner == other_id).ok_or_else(|| call.to_string())
        })
        .then_some(())
        .ok_or_else(|| "not yet".to_owned())
    });
    let mut metrics = told(&text_of(&cluster.nodes[attached]).expect("a node tells its metrics"));
    cluster.nodes[other].kill();
    let after = eventually("the takeover is counted, and the probe has called", || {
        let metrics = told(&text_of(&cluster.nodes[attached])?);
        (metrics.contains_key("fipple_call_takeovers_total")
            && metrics.contains_key("fipple_probe_up"))
        .then_some(metrics)
        .ok_or_else(|| "not yet".into())
    });
    metrics.extend(after);
    // Notices take longer than `eventually` waits.
    let end = Instant::now() + Duration::from_secs(120);
    while !["fipple_notice", "fipple_trunk_up"].iter().all(|name| metrics.contains_key(*name)) {
        assert!(Instant::now() < end, "no notice, or no trunk: {:?}", metrics.keys());
        std::thread::sleep(Duration::from_secs(1));
        metrics.extend(told(&text_of(&cluster.nodes[attached]).expect("a node tells its metrics")));
    }
    metrics
}

/// What a node answers to Prometheus, which has to be as Prometheus wants it.
fn text_of(node: &NodeProcess) -> Result<String, String> {
    let answer = node.client.get("/metrics")?;
    let text = answer.body.as_str().ok_or("no text")?;
    assert_eq!(faults_of_convention(text), Vec::<String>::new());
    Ok(text.to_owned())
}

/// What in a text of metrics is otherwise than Prometheus wants it
/// (<https://prometheus.io/docs/practices/naming>).
fn faults_of_convention(text: &str) -> Vec<String> {
    let lines = |word: &str| {
        let prefix = format!("# {word} ");
        let lines =
            text.lines().filter_map(move |line| line.strip_prefix(&prefix)?.split_once(' '));
        lines.collect::<BTreeMap<_, _>>()
    };
    let help = lines("HELP");
    let is_odd_unit = |word: &str| {
        let odd = [
            "ms",
            "millis",
            "milliseconds",
            "us",
            "micros",
            "minutes",
            "hours",
            "kb",
            "kib",
            "mb",
            "percent",
        ];
        odd.contains(&word)
    };
    let mut faults = Vec::new();
    for (name, kind) in lines("TYPE") {
        let samples =
            if kind == "counter" { format!("\n{name}_total") } else { format!("\n{name}") };
        for (is_so, fault) in [
            (!name.starts_with("fipple_"), "does not say whose it is"),
            (name.contains(|c: char| !c.is_ascii_lowercase() && c != '_'), "is no name"),
            (name.split('_').any(is_odd_unit), "is neither in seconds nor in bytes"),
            (name.ends_with("_total") && kind != "counter", "is no counter"),
            (
                kind == "histogram" && !name.ends_with("_seconds") && !name.ends_with("_bytes"),
                "has no unit",
            ),
            (help.get(name).is_none_or(|help| help.split(' ').count() < 2), "is not explained"),
            (
                text.contains(&format!("\n{name}")) && !text.contains(&samples),
                "does not end in _total",
            ),
        ] {
            faults.extend(is_so.then(|| format!("{name} {fault}")));
        }
    }
    faults
}

fn told(text: &str) -> Metrics {
    let mut metrics = Metrics::new();
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        let name_ends = line.find(['{', ' ']).expect("a sample has a value");
        let labels = metrics.entry(line[..name_ends].to_owned()).or_default();
        labels.extend(labels_of(&line[name_ends..]));
    }
    metrics
}

/// The names of the labels in `{name="value",...}` at the beginning of a text.
fn labels_of(text: &str) -> Vec<String> {
    let Some(braces) = text.strip_prefix('{').and_then(|rest| rest.split('}').next()) else {
        return Vec::new();
    };
    let names = braces.split(',').filter_map(|label| label.split(['=', '!']).next());
    names.map(|name| name.trim().to_owned()).filter(|name| !name.is_empty()).collect()
}

/// Every metric of fipple's that a text names, with the labels by which it is chosen.
fn named(text: &str) -> Vec<(String, Vec<String>)> {
    let metrics = text.match_indices("fipple_").map(|(start, _)| {
        let rest = &text[start..];
        let ends =
            rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(rest.len());
        // A recording rule keeps the labels of the metric that it is named after.
        let labels = rest[ends..].strip_prefix(":max").unwrap_or(&rest[ends..]);
        (rest[..ends].to_owned(), labels_of(labels))
    });
    metrics.collect()
}

/// What the files ask Prometheus: the expressions of all panels and variables, and all rules.
fn questions() -> Vec<(String, String)> {
    let deploy = Path::new(env!("CARGO_MANIFEST_DIR")).join("../deploy");
    let read = |path: &Path| std::fs::read_to_string(path).expect("a deployed file can be read");
    let rules = deploy.join("prometheus/fipple.rules.yml");
    let mut questions = vec![("fipple.rules.yml".to_owned(), read(&rules))];
    let boards = std::fs::read_dir(deploy.join("grafana")).expect("there are boards");
    for board in boards.map(|entry| entry.expect("there are boards").path()) {
        if board.extension().is_none_or(|extension| extension != "json") {
            continue;
        }
        let parsed: Value = serde_json::from_str(&read(&board)).expect("a board is JSON");
        for panel in parsed["panels"].as_array().expect("a board has panels") {
            let title = format!("{}: {}", parsed["title"], panel["title"]);
            let targets = panel["targets"].as_array().expect("a panel has targets");
            assert!(!targets.is_empty(), "{title} shows nothing");
            questions
                .extend(targets.iter().map(|target| (title.clone(), target["expr"].to_string())));
        }
        for variable in parsed["templating"]["list"].as_array().expect("a board has variables") {
            questions.push((parsed["title"].to_string(), variable["query"].to_string()));
        }
    }
    questions
}

#[test]
fn boards_and_alerts_name_metrics_that_exist() {
    let with_trunks = Config { pstn: Some(Vec::new()), ..TestSwitch::with_phones("fs1") };
    let switch = measuring_switch_with(with_trunks, 11);
    let mut cluster = TestCluster::start(2, &[&switch]);
    switch.ask_nodes_of(&cluster);
    let metrics = all_metrics(&switch, &mut cluster);
    let questions = questions();
    assert!(questions.len() > 50, "all boards and rules are looked at");
    // Prometheus adds them to everything that it collects.
    let added = ["instance", "job"].map(str::to_owned);
    let mut faults = Vec::new();
    for (place, text) in questions {
        for (metric, labels) in named(&text.replace("\\\"", "\"")) {
            let Some(known) = metrics.get(&metric) else {
                faults.push(format!("{place}: there is no {metric}"));
                continue;
            };
            let unknown =
                labels.iter().filter(|label| !known.contains(*label) && !added.contains(label));
            faults.extend(unknown.map(|label| format!("{place}: {metric} has no {label}")));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn what_breaks_the_conventions_is_named() {
    let text = "# HELP fipple_wait_ms How long.\n# TYPE fipple_wait_ms gauge\nfipple_wait_ms 1\n\
                # HELP calls All calls.\n# TYPE calls counter\ncalls_total 1\n\
                # HELP fipple_calls Calls.\n# TYPE fipple_calls counter\nfipple_calls 1\n";
    let expected = [
        "calls does not say whose it is",
        "fipple_calls is not explained",
        "fipple_calls does not end in _total",
        "fipple_wait_ms is neither in seconds nor in bytes",
    ];
    assert_eq!(faults_of_convention(text), expected);
}

#[test]
fn a_metric_is_found_in_a_question_with_its_labels() {
    let found = named(r#"sum by (le) (rate(fipple_a_total{state="x", kind!~"y"}[5m])) / fipple_b"#);
    let expected = [("fipple_a_total", vec!["state", "kind"]), ("fipple_b", vec![])];
    let expected = expected
        .map(|(name, labels)| (name.to_owned(), labels.into_iter().map(str::to_owned).collect()));
    assert_eq!(found, expected);
}
