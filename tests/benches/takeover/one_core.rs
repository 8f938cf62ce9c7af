//! Measures how many calls of accounts a node carries on one core.

use std::time::Instant;

use fipple_tests::{TestCluster, TestSwitch};
use serde_json::json;

use crate::figures::{Spread, load_average, processor_seconds};
use crate::phones::{
    ANNOUNCEMENT, Traffic, create_accounts, phone, short_conversation, switches_with_phones,
    wait_until_idle,
};
use crate::recorder::Recorder;
use crate::scheduling::pin;
use crate::{RATE_SECONDS, SWITCHES};

/// A multiple of the switches, so that each phone always calls the same one.
pub(crate) const ACCOUNTS: usize = 100 * SWITCHES;

const RATE_STEP: u32 = 50;

/// Calls a second at which a call's cost is measured, and how often.
const COST_RATE: u32 = 60;
const COST_RUNS: usize = 3;

/// Far more than the emulated switches can send.
const RATE_MAX: u32 = 5_000;

/// A rate is sustained while p99 of the first step, and the callers' backlog, stay below these. The
/// backlog includes the last call's two seconds.
const FIRST_STEP_MAX_MS: f64 = 1_000.0;
const BACKLOG_MAX_SECONDS: f64 = 4.0;

pub(crate) fn calls_on_one_core(rows: &mut Vec<(String, String)>) {
    let switches = switches_with_phones();
    let recorders: Vec<_> = switches.iter().map(Recorder::of).collect();
    let cluster = TestCluster::start_with(1, &Vec::from_iter(&switches), &[]);
    let node = &cluster.nodes[0];
    open_accounts(&cluster, &switches);
    pin(node.process_id());
    let rates: Vec<u32> = match std::env::var("FIPPLE_BENCH_RATE") {
        Ok(list) => list.split(',').map(|rate| rate.parse().unwrap()).collect(),
        Err(_) => (RATE_STEP..=RATE_MAX).step_by(RATE_STEP as usize).collect(),
    };
    for rate in rates {
        let (before, began) = (processor_seconds(node), Instant::now());
        let calls = Traffic::to(ANNOUNCEMENT, rate, &[]).offer(&switches, ACCOUNTS);
        let backlog_seconds = began.elapsed().as_secs_f64() - f64::from(RATE_SECONDS);
        // The CDRs belong to a call's cost.
        wait_until_idle(&cluster);
        let cpu_ms = 1e3 * (processor_seconds(node) - before) / f64::from(rate * RATE_SECONDS);
        let waited = recorders.iter().zip(&calls).flat_map(|(it, calls)| it.to_first_step(calls));
        let waited: Vec<_> = waited.collect();
        let (lost, spread) = (calls.concat().len() - waited.len(), Spread::of(waited));
        let figures = json!({
            "calls_per_second": rate,
            "first_step_ms": spread.to_json(),
            "cpu_ms_per_call": cpu_ms,
            "lost": lost,
            "backlog_seconds": backlog_seconds,
            "load_average": load_average(),
        });
        println!("{figures}");
        let name = format!("one core, {rate} calls/s");
        if lost > 0 || spread.at(0.99) > FIRST_STEP_MAX_MS || backlog_seconds > BACKLOG_MAX_SECONDS
        {
            return rows.push((name, "not sustained".to_owned()));
        }
        rows.push((name, format!("first step: {spread}; CPU: {cpu_ms:.1} ms a call")));
    }
}

/// The node's CPU time for a call between two phones, with both CDRs.
pub(crate) fn cost_of_a_call(rows: &mut Vec<(String, String)>) {
    let switches = switches_with_phones();
    let cluster = TestCluster::start_with(1, &Vec::from_iter(&switches), &[]);
    let node = &cluster.nodes[0];
    open_accounts(&cluster, &switches);
    let script = short_conversation();
    for _ in 0..COST_RUNS {
        let before = processor_seconds(node);
        let calls = Traffic::to("102", COST_RATE, &script).offer(&switches, ACCOUNTS).concat();
        wait_until_idle(&cluster);
        let cpu_ms = 1e3 * (processor_seconds(node) - before) / calls.len() as f64;
        println!("{}", json!({ "cpu_ms_per_call": cpu_ms, "load_average": load_average() }));
        rows.push((format!("phone to phone, {COST_RATE} calls/s"), format!("CPU: {cpu_ms:.2} ms")));
    }
}

/// Creates the accounts, and registers two phones of each.
pub(crate) fn open_accounts(cluster: &TestCluster, switches: &[TestSwitch]) {
    create_accounts(cluster, ACCOUNTS);
    switches.iter().for_each(|switch| switch.ask_nodes_of(cluster));
    for account in 0..ACCOUNTS {
        for place in [0, 1] {
            assert_eq!(switches[account % SWITCHES].log_in(&phone(account, place)), 200);
        }
    }
    wait_until_idle(cluster);
}
