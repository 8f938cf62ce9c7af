//! Measures how many calls of accounts a node carries on one core.

use std::process::{Command, Stdio};
use std::time::Instant;

use fipple_tests::TestCluster;
use serde_json::json;

use crate::figures::{Spread, load_average, processor_seconds};
use crate::phones::{
    ANNOUNCEMENT, call_in, create_accounts, phone, switches_with_phones, wait_until_idle,
};
use crate::recorder::Recorder;
use crate::{RATE_SECONDS, SWITCHES};

/// A multiple of the switches, so that each phone always calls the same one.
const ACCOUNTS: usize = 100 * SWITCHES;

const RATE_STEP: u32 = 50;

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
    create_accounts(&cluster, ACCOUNTS);
    switches.iter().for_each(|switch| switch.ask_nodes_of(&cluster));
    for account in 0..ACCOUNTS {
        assert_eq!(switches[account % SWITCHES].log_in(&phone(account, 0)), 200);
    }
    wait_until_idle(&cluster);
    pin(node.process_id());
    let rates: Vec<u32> = match std::env::var("FIPPLE_BENCH_RATE") {
        Ok(list) => list.split(',').map(|rate| rate.parse().unwrap()).collect(),
        Err(_) => (RATE_STEP..=RATE_MAX).step_by(RATE_STEP as usize).collect(),
    };
    for rate in rates {
        let (before, began) = (processor_seconds(node), Instant::now());
        let calls = call_in((&switches, ACCOUNTS), ANNOUNCEMENT, rate, &[]);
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

/// Confines all threads of a process to the first core.
fn pin(process: u32) {
    let mut command = Command::new("taskset");
    command.args(["--all-tasks", "--cpu-list", "--pid", "0"]).arg(process.to_string());
    assert!(command.stdout(Stdio::null()).status().unwrap().success(), "{command:?}");
}
