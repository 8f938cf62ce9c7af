//! Runs one node at the rate that fipple was designed for, with CDRs and a subscriber.

use std::time::{Duration, Instant};

use fipple_emulator::far_end::{Act, Step};
use fipple_tests::{NodeProcess, TestCluster};
use serde_json::json;

use crate::events::{Subscriber, seconds_or};
use crate::figures::{Spread, load_average, memory_mb, processor_seconds};
use crate::one_core::{ACCOUNTS, open_accounts};
use crate::phones::{ANNOUNCEMENT, Traffic, switches_with_phones, wait_until_idle};
use crate::recorder::Recorder;
use crate::tap::Tap;
use crate::{RATE_PER_SECOND, SWITCHES};

const SECONDS: u32 = 600;

/// With the other events of a call, the subscriber gets 4,200 a second.
const DIGITS: usize = 10;
const BETWEEN_DIGITS: Duration = Duration::from_millis(40);
const OTHER_EVENTS: usize = 4;

const CDRS_PER_PAGE: usize = 1_000;

pub(crate) fn designed_rate(rows: &mut Vec<(String, String)>) {
    let switches = switches_with_phones();
    let recorders: Vec<_> = switches.iter().map(Recorder::of).collect();
    let taps: Vec<_> = switches.iter().map(|switch| Tap::before(switch.address)).collect();
    let flag = |(tap, number): (&Tap, usize)| format!("--switch=fs{number}={}", tap.address);
    let flags: Vec<_> = taps.iter().zip(1..).map(flag).collect();
    let cluster = TestCluster::start_each(1, SWITCHES, move |_| flags.clone());
    let node = &cluster.nodes[0];
    open_accounts(&cluster, &switches);
    let subscriber = Subscriber::start(node, false);

    let mut script = vec![Step::new(Duration::ZERO, Act::WaitsForAnswer)];
    script.extend(vec![Step::new(BETWEEN_DIGITS, Act::Presses("1".to_owned())); DIGITS]);
    let seconds = seconds_or(SECONDS);
    let traffic =
        Traffic { number: ANNOUNCEMENT, per_second: RATE_PER_SECOND, seconds, script: &script };
    let cpu_before = processor_seconds(node);
    let began = Instant::now();
    let calls = traffic.offer(&switches, ACCOUNTS);
    let backlog_seconds = began.elapsed().as_secs_f64() - f64::from(seconds);
    let load = load_average();
    wait_until_idle(&cluster);
    let cpu_seconds = processor_seconds(node) - cpu_before;
    let resident_mb = memory_mb(node, "VmHWM");

    let count = calls.concat().len();
    let events = subscriber.end().delays_ms.len();
    let events_lost = (count * (DIGITS + OTHER_EVENTS)).saturating_sub(events);
    let waits = recorders.iter().zip(&calls).flat_map(|(it, calls)| it.to_first_step(calls));
    let waits: Vec<_> = waits.collect();
    let calls_lost = count - waits.len();
    let whole = Spread::of(waits);
    let share = Spread::of(taps.iter().flat_map(Tap::take_shares_ms).collect());
    let cdrs = stored_cdrs(node);
    let figures = json!({
        "what": "the designed rate",
        "seconds": seconds,
        "calls": count,
        "calls_lost": calls_lost,
        "backlog_seconds": backlog_seconds,
        "cdrs_stored": cdrs,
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
    let name = |what| format!("{count} calls in {seconds} s: {what}");
    rows.push((name("first step"), whole.to_string()));
    rows.push((name("the node's share of that"), share.to_string()));
    rows.push((name("calls lost"), calls_lost.to_string()));
    rows.push((name("events"), format!("{events} read, {events_lost} lost")));
    rows.push((name("CDRs stored"), cdrs.to_string()));
}

fn stored_cdrs(node: &NodeProcess) -> usize {
    let first_page = format!("/v2/records?limit={CDRS_PER_PAGE}");
    let mut path = first_page.clone();
    let mut count = 0;
    loop {
        let page = node.client.get(&path).unwrap().body;
        count += page["data"].as_array().unwrap().len();
        let Some(next) = page["next"].as_str() else { return count };
        path = format!("{first_page}&after={next}");
    }
}
