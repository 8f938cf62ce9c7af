//! Requests that must succeed, and what is measured of processes.

use std::time::Duration;

use fipple_tests::Client;
use serde_json::{Value, json};

/// Sends `data`, and returns the whole answer.
pub(crate) fn put(client: &Client, path: &str, data: Value) -> Value {
    let answer = client.send("PUT", path, &json!({ "data": data }).to_string()).unwrap();
    assert!(answer.status < 300, "{path}: {answer:?}");
    answer.body
}

/// Creates a document, and returns its path.
pub(crate) fn create(client: &Client, collection: &str, data: Value) -> String {
    format!("{collection}/{}", put(client, collection, data)["data"]["id"].as_str().unwrap())
}

/// Prints a figure with the load of the machine.
pub(crate) fn report(figure: &str, mut values: Value) {
    let load_average = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    values["figure"] = figure.into();
    values["load_average"] = load_average.split(' ').next().into();
    println!("{values}");
}

pub(crate) fn ms(time: Duration) -> f64 {
    (time.as_secs_f64() * 1e4).round() / 10.0
}

pub(crate) fn percentiles(mut times: Vec<Duration>) -> Value {
    times.sort();
    let at = |percent: usize| ms(times[(times.len() - 1) * percent / 100]);
    json!({ "count": times.len(), "median_ms": at(50), "p99_ms": at(99), "max_ms": at(100) })
}

/// The processor time that a process has taken so far.
pub(crate) fn processor_time(process: u32) -> Duration {
    let text = std::fs::read_to_string(format!("/proc/{process}/stat")).unwrap();
    // User and system time, in hundredths of a second.
    let fields = text.rsplit(')').next().unwrap().split_whitespace().skip(11).take(2);
    Duration::from_millis(fields.map(|field| field.parse::<u64>().unwrap() * 10).sum())
}

/// The most memory that a process has had; none if it has ended.
pub(crate) fn peak_mb(process: u32) -> Option<u64> {
    let text = std::fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let line = text.lines().find(|line| line.starts_with("VmHWM:"))?;
    Some(line.split_whitespace().nth(1)?.parse::<u64>().ok()? / 1_024)
}
