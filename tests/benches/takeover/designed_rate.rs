//! Runs one node at the rate that fipple was designed for, with CDRs and a subscriber.

use std::fs;
use std::path::PathBuf;
use std::thread::sleep;
use std::time::{Duration, Instant};

use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::{Config, Uuid};
use fipple_tests::{NodeProcess, TestCluster, TestSwitch};
use serde_json::json;

use crate::events::{Subscriber, seconds_or};
use crate::figures::{Spread, load_average, memory_mb, processor_seconds};
use crate::one_core::{ACCOUNTS, open_accounts};
use crate::phones::{ANNOUNCEMENT, Traffic, switches_with_phones};
use crate::recorder::Recorder;
use crate::scheduling::let_cores_sleep;
use crate::tap::Tap;
use crate::{
    FLOWS, PATIENCE, RATE_PER_SECOND, SETTLE, SWITCHES, call_in_to, wait_until, without_delay,
};

const SECONDS: u32 = 600;

/// With the other events of a phone's call, the subscriber gets 4,200 a second.
const DIGITS: usize = 10;
const BETWEEN_DIGITS: Duration = Duration::from_millis(40);
const OTHER_EVENTS: usize = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Calls {
    /// They are answered, hear a tone and are hung up on, by one of the operator's flows.
    ToFlow,
    /// Phones of many accounts authenticate, hear an announcement and send digits.
    FromPhones,
}

impl Calls {
    fn switches(self) -> Vec<TestSwitch> {
        let config = without_delay(Config { mod_json_cdr: true, ..Config::default() });
        let start = |seed| TestSwitch::start_with(config.clone(), seed as u64);
        match self {
            Self::ToFlow => (1..=SWITCHES).map(start).collect(),
            Self::FromPhones => switches_with_phones(),
        }
    }

    /// How many events the subscriber gets for each.
    fn events(self) -> usize {
        match self {
            Self::ToFlow => OTHER_EVENTS,
            Self::FromPhones => OTHER_EVENTS + DIGITS,
        }
    }

    /// Returns each switch's calls, once all have ended.
    fn offer(self, switches: &[TestSwitch], seconds: u32) -> Vec<Vec<Uuid>> {
        if self == Self::ToFlow {
            let count = (seconds * RATE_PER_SECOND) as usize;
            let calls = call_in_to(&Vec::from_iter(switches), "short", count, RATE_PER_SECOND);
            wait_until(|| switches.iter().all(|switch| switch.counts().channels == 0));
            return calls;
        }
        let mut script = vec![Step::new(Duration::ZERO, Act::WaitsForAnswer)];
        script.extend(vec![Step::new(BETWEEN_DIGITS, Act::Presses("1".to_owned())); DIGITS]);
        let traffic =
            Traffic { number: ANNOUNCEMENT, per_second: RATE_PER_SECOND, seconds, script: &script };
        traffic.offer(switches, ACCOUNTS)
    }
}

pub(crate) fn designed_rate(kind: Calls, rows: &mut Vec<(String, String)>) {
    let_cores_sleep();
    let switches = kind.switches();
    let recorders: Vec<_> = switches.iter().map(Recorder::of).collect();
    let taps: Vec<_> = switches.iter().map(|switch| Tap::before(switch.address)).collect();
    let flag = |(tap, number): (&Tap, usize)| format!("--switch=fs{number}={}", tap.address);
    let mut flags: Vec<_> = taps.iter().zip(1..).map(flag).collect();
    flags.push(format!("--flow={FLOWS}"));
    let cluster = TestCluster::start_each(1, SWITCHES, move |_| flags.clone());
    let node = &cluster.nodes[0];
    if kind == Calls::FromPhones {
        open_accounts(&cluster, &switches);
    }
    let subscriber = Subscriber::start(node, false);
    sleep(SETTLE);

    let seconds = seconds_or(SECONDS);
    let cpu_before = processor_seconds(node);
    let began = Instant::now();
    let calls = kind.offer(&switches, seconds);
    let backlog_seconds = began.elapsed().as_secs_f64() - f64::from(seconds);
    let load = load_average();
    let cpu_seconds = processor_seconds(node) - cpu_before;
    let count = calls.concat().len();
    let cdrs_in_time = stored_cdrs(node);
    let (cdrs, cdr_lag_seconds) = wait_for_cdrs(node, count);
    let resident_mb = memory_mb(node, "VmHWM");

    let events = subscriber.end().delays_ms.len();
    let events_lost = (count * kind.events()).saturating_sub(events);
    let waits = recorders.iter().zip(&calls).flat_map(|(it, calls)| it.to_first_step(calls));
    let waits: Vec<_> = waits.collect();
    let calls_lost = count - waits.len();
    let whole = Spread::of(waits);
    let share = Spread::of(taps.iter().flat_map(Tap::take_shares_ms).collect());
    let figures = json!({
        "what": "the designed rate",
        "kind": format!("{kind:?}"),
        "seconds": seconds,
        "calls": count,
        "calls_lost": calls_lost,
        "backlog_seconds": backlog_seconds,
        "cdrs_stored": cdrs,
        "cdrs_stored_during_calls": cdrs_in_time,
        "cdr_lag_seconds": cdr_lag_seconds,
        "events_of_the_switches": node.counted("fipple_switch_events", &[]),
        "events_heard": events,
        "events_lost": events_lost,
        "first_step_ms": whole.to_json(),
        "node_share_ms": share.to_json(),
        "node_cores": cpu_seconds / f64::from(seconds),
        "node_peak_mb": resident_mb,
        "load_average": load,
    });
    println!("{figures}");
    let name = |what| format!("{count} calls ({kind:?}) in {seconds} s: {what}");
    rows.push((name("first step"), whole.to_string()));
    rows.push((name("the node's share of that"), share.to_string()));
    rows.push((name("calls lost"), calls_lost.to_string()));
    rows.push((name("events"), format!("{events} read, {events_lost} lost")));
    let stored =
        format!("{cdrs_in_time} during the calls, {cdrs} after {cdr_lag_seconds:.0} s more");
    rows.push((name("CDRs stored"), stored));
}

/// Waits for as long as more arrive. Returns how many there are, and the seconds until the last.
fn wait_for_cdrs(node: &NodeProcess, expected: usize) -> (usize, f64) {
    let began = Instant::now();
    let mut grown = began;
    let mut count = stored_cdrs(node);
    while count < expected && grown.elapsed() < PATIENCE {
        sleep(SETTLE);
        let before = std::mem::replace(&mut count, stored_cdrs(node));
        if count > before {
            grown = Instant::now();
        }
    }
    (count, (grown - began).as_secs_f64())
}

/// The lines in the node's files. Listing them all would take CPU time from the node.
fn stored_cdrs(node: &NodeProcess) -> usize {
    let paths = fs::read_dir(node.data_directory()).unwrap().map(|entry| entry.unwrap().path());
    let has_cdrs = |path: &PathBuf| {
        let name = path.file_name().unwrap().to_string_lossy();
        name.starts_with("records-") && name.ends_with(".jsonl")
    };
    let lines = |path| memchr::memchr_iter(b'\n', &fs::read(path).unwrap()).count();
    paths.filter(has_cdrs).map(lines).sum()
}
