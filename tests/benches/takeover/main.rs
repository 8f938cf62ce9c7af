//! Measures the delay of new calls, memory, and how long calls wait when a node dies. ../README.md
//! describes it.
//!
//!     cargo build --release --bin fipple
//!     cargo run --release -p fipple-tests -F bench --bin takeover [-- PART]

#![expect(
    clippy::disallowed_methods,
    reason = "a benchmark takes the time and reads the kernel's files"
)]

use std::thread::sleep;
use std::time::{Duration, Instant};

use fipple_emulator::{Config, Disorder, Uuid};
use fipple_tests::{NodeProcess, TestCluster, TestSwitch, faults_of, flood};
use serde_json::json;

use crate::figures::{Spread, load_average, print_table};
use crate::recorder::Recorder;

mod designed_rate;
mod event_size;
mod events;
mod figures;
mod one_core;
mod phones;
#[cfg(feature = "rabbitmq")]
mod rabbitmq;
mod recorder;
mod registrations;
mod scheduling;
mod tap;
mod tenants;

/// Calls a second, and for how long.
const RATE_PER_SECOND: u32 = 300;
const RATE_SECONDS: u32 = 20;

/// Switches that these calls come to: a real one carries 100 SIP calls a second on two cores
/// (shared with its callers), and the emulated one is a single thread, in which commands wait for
/// each other.
const SWITCHES: usize = 3;

/// Strangers who dial, and calls a second meanwhile.
const STRANGERS: usize = 10_000;
const FLOOD_RATE: u32 = 100;

/// Calls that live when a node dies, and how many of them come in a second.
const LIVE_CALLS: usize = 5_000;
const LIVE_CALLS_PER_SECOND: u32 = 200;

/// Cores of a switch that [`LIVE_CALLS`] keep half busy.
const BUSY_CORES: u32 = 8;

/// How long nodes have to settle before something is read or killed.
const SETTLE: Duration = Duration::from_secs(5);

/// How long a call may be without a controller before it counts as lost.
const PATIENCE: Duration = Duration::from_secs(60);

/// A call that is soon over, and one that lives until its caller has pressed three keys.
const FLOWS: &str = r#"[
  { name = "short", steps = [
    { do = "answer" }, { do = "play", file = "tone_stream://%(1000,0,440)" }, { do = "hangup" } ] },
  { name = "long", steps = [
    { do = "answer" },
    { do = "collect_digits", min = 1, max = 1, timeout_ms = 600000,
      prompt = "silence_stream://20", variable = "a" },
    { do = "collect_digits", min = 1, max = 1, timeout_ms = 600000,
      prompt = "silence_stream://20", variable = "b" },
    { do = "collect_digits", min = 1, max = 1, timeout_ms = 600000,
      prompt = "silence_stream://20", variable = "c" },
    { do = "hangup" } ] },
]"#;

const SHORT: [&str; 3] = ["answer", "playback", "hangup"];
const LONG: [&str; 5] =
    ["answer", "play_and_get_digits", "play_and_get_digits", "play_and_get_digits", "hangup"];

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let wanted = |name: &str| arguments.iter().all(|argument| argument == name);
    let mut rows = Vec::new();
    scheduling::keep_cores_awake();
    println!(
        "{}",
        json!({"load_average": load_average(), "mean_event_bytes": event_size::mean_bytes()})
    );
    if wanted("park") {
        park_to_answer(SWITCHES, &mut rows);
        park_to_answer(1, &mut rows);
    }
    if wanted("phones") {
        phones::phones_of_accounts(&mut rows);
    }
    if wanted("core") {
        one_core::calls_on_one_core(&mut rows);
    }
    if wanted("call") {
        one_core::cost_of_a_call(&mut rows);
    }
    if wanted("registrations") {
        registrations::memory_of_registrations(&mut rows);
    }
    if wanted("events") {
        events::events(&mut rows);
    }
    if wanted("listeners") {
        events::listeners(&mut rows);
    }
    if wanted("death") {
        deaths(&mut rows);
    }
    if wanted("flood") {
        strangers(&mut rows);
    }
    if wanted("tenants") {
        tenants::busy_tenants(&mut rows);
    }
    if wanted("busy") {
        takeover_of_busy_switch(&mut rows);
    }
    // These come last, because the cores may sleep afterwards.
    if wanted("rate") {
        designed_rate::designed_rate(designed_rate::Calls::ToFlow, &mut rows);
    }
    if wanted("phone-rate") {
        designed_rate::designed_rate(designed_rate::Calls::FromPhones, &mut rows);
    }
    print_table(&rows);
}

/// The switch sends its events at once, so that only the nodes' own time is measured.
fn without_delay(config: Config) -> Config {
    let disorder = Disorder { late_per_million: 0, repeated_sequence_per_million: 0 };
    Config { sessions_max: 2 * LIVE_CALLS, event_lag_ms: 0..=0, disorder, ..config }
}

fn switch(seed: u64) -> TestSwitch {
    TestSwitch::start_with(without_delay(Config::default()), seed)
}

fn cluster(switches: &[&TestSwitch]) -> TestCluster {
    TestCluster::start_with(3, switches, &["--flow".to_owned(), FLOWS.to_owned()])
}

/// Calls come in evenly, to one switch after the other. What came to each.
fn call_in_to(
    switches: &[&TestSwitch],
    flow: &str,
    calls: usize,
    per_second: u32,
) -> Vec<Vec<Uuid>> {
    let started = Instant::now();
    let spacing = Duration::from_secs(1) / per_second;
    let mut taken = vec![Vec::new(); switches.len()];
    for number in 0..calls {
        sleep((started + spacing * number as u32).saturating_duration_since(Instant::now()));
        let index = number % switches.len();
        taken[index].push(switches[index].inbound_call(flow));
    }
    taken
}

/// [`call_in_to`] a single switch.
fn call_in(switch: &TestSwitch, flow: &str, calls: usize, per_second: u32) -> Vec<Uuid> {
    call_in_to(&[switch], flow, calls, per_second).remove(0)
}

/// From CHANNEL_PARK to the first step's arrival at the switch.
fn park_to_answer(switch_count: usize, rows: &mut Vec<(String, String)>) {
    let switches: Vec<_> = (1..=switch_count as u64).map(switch).collect();
    let switches: Vec<_> = switches.iter().collect();
    let recorders: Vec<_> = switches.iter().map(|switch| Recorder::of(switch)).collect();
    let cluster = cluster(&switches);
    let processor_before: f64 = cluster.nodes.iter().map(figures::processor_seconds).sum();
    let calls =
        call_in_to(&switches, "short", (RATE_PER_SECOND * RATE_SECONDS) as usize, RATE_PER_SECOND);
    wait_until(|| switches.iter().all(|switch| switch.counts().channels == 0));
    let processor: f64 =
        cluster.nodes.iter().map(figures::processor_seconds).sum::<f64>() - processor_before;
    let spread = Spread::of(
        recorders
            .iter()
            .zip(&calls)
            .flat_map(|(recorder, calls)| recorder.to_first_step(calls))
            .collect(),
    );
    let faults: usize =
        switches.iter().zip(&calls).map(|(switch, calls)| faults(switch, calls, &SHORT)).sum();
    println!(
        "{}",
        json!({
            "what": "park to the first step",
            "calls_per_second": RATE_PER_SECOND,
            "switches": switch_count,
            "calls": calls.iter().map(Vec::len).sum::<usize>(),
            "ms": spread.to_json(),
            "steps_repeated_or_lost": faults,
            "nodes_processor_seconds": processor,
            "load_average": load_average(),
        })
    );
    rows.push((
        format!("new call to first step, {RATE_PER_SECOND} calls/s, switches: {switch_count}"),
        spread.to_string(),
    ));
    rows.push((format!("steps repeated or lost, switches: {switch_count}"), faults.to_string()));
}

/// What calls notice of strangers who dial all nodes in every bad way.
fn strangers(rows: &mut Vec<(String, String)>) {
    let switch = switch(1);
    let recorder = Recorder::of(&switch);
    let cluster = cluster(&[&switch]);
    let nodes = cluster.addresses();
    for count in [0, STRANGERS] {
        let started = Instant::now();
        let processor_before: f64 = cluster.nodes.iter().map(figures::processor_seconds).sum();
        let (calls, finished, flood_seconds) = std::thread::scope(|scope| {
            let strangers = scope.spawn(|| (flood(&nodes, count), started.elapsed().as_secs_f64()));
            let calls = call_in(&switch, "short", (FLOOD_RATE * RATE_SECONDS) as usize, FLOOD_RATE);
            let (finished, seconds) = strangers.join().unwrap();
            (calls, finished, seconds)
        });
        wait_until(|| switch.counts().channels == 0);
        let processor: f64 =
            cluster.nodes.iter().map(figures::processor_seconds).sum::<f64>() - processor_before;
        let spread = Spread::of(recorder.to_first_step(&calls));
        let faults = faults(&switch, &calls, &SHORT);
        let own_mb = memory(&cluster, "RssAnon");
        println!(
            "{}",
            json!({
                "what": "calls and strangers",
                "strangers": count,
                "handshakes_finished": finished,
                "flood_seconds": flood_seconds,
                "calls_per_second": FLOOD_RATE,
                "calls": calls.len(),
                "ms": spread.to_json(),
                "steps_repeated_or_lost": faults,
                "nodes_processor_seconds": processor,
                "nodes_own_mb": own_mb,
                "load_average": load_average(),
            })
        );
        rows.push((
            format!("new call to first step, {FLOOD_RATE} calls/s, {count} strangers"),
            spread.to_string(),
        ));
        rows.push((format!("steps repeated or lost, {count} strangers"), faults.to_string()));
    }
}

/// What living calls cost, and what the deaths of their owner and of the attached node cost them.
fn deaths(rows: &mut Vec<(String, String)>) {
    let switch = switch(1);
    let recorder = Recorder::of(&switch);
    let mut cluster = cluster(&[&switch]);
    let ids = cluster.ids();
    sleep(SETTLE);
    let before = [memory(&cluster, "VmRSS"), memory(&cluster, "RssAnon")];
    let calls = call_in(&switch, "long", LIVE_CALLS, LIVE_CALLS_PER_SECOND);
    wait_until(|| recorder.read(|log| calls.iter().all(|uuid| log.step(uuid, 2).is_some())));
    sleep(SETTLE);
    let [resident, own] =
        [memory(&cluster, "VmRSS") - before[0], memory(&cluster, "RssAnon") - before[1]];
    println!(
        "{}",
        json!({
            "what": "memory of live calls",
            "calls": calls.len(),
            "nodes_mb": resident,
            "nodes_own_mb": own,
        })
    );
    let figure = format!("{resident:.1} MB, {own:.1} MB without the pages of the program");
    rows.push((format!("memory of {LIVE_CALLS} active calls, all nodes together"), figure));

    let attached = attached(&cluster, &ids, 0);
    let owned_by = |index: usize| -> Vec<Uuid> {
        recorder.read(|log| {
            calls.iter().filter(|uuid| log.owner(uuid) == Some(&ids[index])).cloned().collect()
        })
    };
    let victim = (0..3)
        .filter(|index| *index != attached)
        .max_by_key(|index| owned_by(*index).len())
        .unwrap();
    let theirs = owned_by(victim);
    report(
        rows,
        "death of the owner",
        &measure(&switch, &recorder, &cluster.nodes[victim], &theirs),
    );

    cluster.restart_node(victim);
    cluster.wait_until_whole();
    sleep(SETTLE);
    let attached = self::attached(&cluster, &ids, victim);
    report(
        rows,
        "death of the attached node",
        &measure(&switch, &recorder, &cluster.nodes[attached], &calls),
    );

    wait_until(|| {
        calls.iter().for_each(|uuid| switch.press(uuid, "1"));
        sleep(SETTLE);
        switch.counts().channels == 0
    });
    let faults = faults(&switch, &calls, &LONG);
    println!(
        "{}",
        json!({"what": "all deaths", "calls": calls.len(), "steps_repeated_or_lost": faults})
    );
    rows.push(("steps repeated or lost in both deaths".to_owned(), faults.to_string()));
}

/// What waiting calls notice of the death of the attached node, if the switch is as busy with them
/// as a real one.
fn takeover_of_busy_switch(rows: &mut Vec<(String, String)>) {
    let config = Config { cores: BUSY_CORES, ..without_delay(Config::default()) };
    let switch = TestSwitch::start_with(config, 1);
    let recorder = Recorder::of(&switch);
    let cluster = cluster(&[&switch]);
    let calls = call_in(&switch, "long", LIVE_CALLS, LIVE_CALLS_PER_SECOND);
    wait_until(|| recorder.read(|log| calls.iter().all(|uuid| log.step(uuid, 2).is_some())));
    sleep(SETTLE);
    let attached = attached(&cluster, &cluster.ids(), 2);
    let death = measure(&switch, &recorder, &cluster.nodes[attached], &calls);
    report(rows, "death of the attached node, busy switch", &death);
}

/// What the death of a node cost some calls.
struct Death {
    calls: usize,
    /// Those of which no next step came.
    lost: usize,
    /// Until the call's epoch was raised, for the last time where it was more than once.
    taken: Spread,
    /// Until the next step arrived at the switch.
    next_step: Spread,
}

/// Kills a node. At the same moment the callers press a key, which ends the step that runs: so all
/// calls need their next one.
fn measure(switch: &TestSwitch, recorder: &Recorder, node: &NodeProcess, calls: &[Uuid]) -> Death {
    let before: Vec<u32> =
        recorder.read(|log| calls.iter().map(|uuid| log.last_step(uuid)).collect());
    let killed_at = recorder.kill(switch, node);
    calls.iter().for_each(|uuid| switch.press(uuid, "1"));
    let next_steps = || {
        recorder.read(|log| {
            let next =
                calls.iter().zip(&before).filter_map(|(uuid, step)| log.step(uuid, step + 1));
            next.map(|at| at - killed_at).collect::<Vec<_>>()
        })
    };
    let started = Instant::now();
    while next_steps().len() < calls.len() && started.elapsed() < PATIENCE {
        sleep(Duration::from_millis(200));
    }
    let next_steps = next_steps();
    let taken = recorder
        .read(|log| calls.iter().filter_map(|uuid| Some(log.taken(uuid)? - killed_at)).collect());
    Death {
        calls: calls.len(),
        lost: calls.len() - next_steps.len(),
        taken: Spread::of(taken),
        next_step: Spread::of(next_steps),
    }
}

fn report(rows: &mut Vec<(String, String)>, what: &str, death: &Death) {
    let Death { calls, lost, taken, next_step } = death;
    println!(
        "{}",
        json!({
            "what": what,
            "calls": calls,
            "without_a_next_step": lost,
            "ms_to_the_new_epoch": taken.to_json(),
            "ms_to_the_next_step": next_step.to_json(),
            "load_average": load_average(),
        })
    );
    rows.push((format!("{what}, {calls} calls: until the new epoch"), taken.to_string()));
    rows.push((format!("{what}, {calls} calls: until the next step"), next_step.to_string()));
}

/// The number of the node that is attached to the switch, as a node says that is not `dead`.
fn attached(cluster: &TestCluster, ids: &[String], dead: usize) -> usize {
    let switches = cluster.nodes[(dead + 1) % 3].data("/v2/cluster/switches").unwrap();
    ids.iter().position(|id| switches[0]["attached_to"] == **id).unwrap()
}

fn memory(cluster: &TestCluster, name: &str) -> f64 {
    cluster.nodes.iter().map(|node| figures::memory_mb(node, name)).sum()
}

fn faults(switch: &TestSwitch, calls: &[Uuid], applications: &[&str]) -> usize {
    let ledger = switch.ledger();
    let faults: Vec<_> = calls
        .iter()
        .flat_map(|uuid| faults_of(&ledger, uuid, applications, "NORMAL_CLEARING"))
        .collect();
    for fault in faults.iter().take(5) {
        eprintln!("{fault}");
    }
    faults.len()
}

fn wait_until(mut done: impl FnMut() -> bool) {
    let started = Instant::now();
    while !done() {
        assert!(started.elapsed() < 5 * PATIENCE, "the calls took too long");
        sleep(Duration::from_millis(500));
    }
}
