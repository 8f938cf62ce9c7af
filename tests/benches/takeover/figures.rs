//! Statistics, and what the kernel reports about the node processes.

use std::fmt;
use std::time::{SystemTime, UNIX_EPOCH};

use fipple_tests::NodeProcess;
use serde_json::{Value, json};

/// How some durations spread, in milliseconds.
pub(crate) struct Spread {
    sorted: Vec<f64>,
}

impl Spread {
    pub(crate) fn of(mut durations: Vec<f64>) -> Self {
        durations.sort_by(f64::total_cmp);
        Self { sorted: durations }
    }

    pub(crate) fn at(&self, part: f64) -> f64 {
        let last = self.sorted.len().saturating_sub(1);
        self.sorted.get((last as f64 * part).round() as usize).copied().unwrap_or(f64::NAN)
    }

    pub(crate) fn to_json(&self) -> Value {
        let round = |part| (self.at(part) * 100.0).round() / 100.0;
        json!({
            "n": self.sorted.len(),
            "p50": round(0.5),
            "p90": round(0.9),
            "p99": round(0.99),
            "max": round(1.0),
        })
    }
}

impl fmt::Display for Spread {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (middle, late, last) = (self.at(0.5), self.at(0.99), self.at(1.0));
        write!(formatter, "p50 {middle:.1} ms, p99 {late:.1} ms, max {last:.1} ms")
    }
}

/// A table for people.
pub(crate) fn print_table(rows: &[(String, String)]) {
    let width = rows.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    println!();
    for (name, figure) in rows {
        println!("{name:width$}  {figure}");
    }
}

/// The time in microseconds since 1970.
pub(crate) fn unix_us() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros() as u64
}

/// The load of the machine over the last minute.
pub(crate) fn load_average() -> f64 {
    let text = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    text.split(' ').next().and_then(|load| load.parse().ok()).unwrap_or(f64::NAN)
}

/// The memory of a node, by its name in `/proc/PID/status`. `VmRSS` is all of its memory. `RssAnon`
/// leaves out the pages of the program, which all nodes on a machine share.
pub(crate) fn memory_mb(node: &NodeProcess, name: &str) -> f64 {
    let status =
        std::fs::read_to_string(format!("/proc/{}/status", node.process_id())).unwrap_or_default();
    let kilobytes = status.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
    let kilobytes = kilobytes.and_then(|line| line.trim().strip_suffix(" kB")?.parse::<f64>().ok());
    kilobytes.unwrap_or(f64::NAN) / 1_024.0
}

/// The CPU time of a node, in seconds. Linux reports it in hundredths of a second.
pub(crate) fn processor_seconds(node: &NodeProcess) -> f64 {
    let stat =
        std::fs::read_to_string(format!("/proc/{}/stat", node.process_id())).unwrap_or_default();
    // The name is in parentheses and may contain spaces. After it, the 12th and 13th field are the
    // user and system time.
    let fields = stat.rsplit_once(')').map_or("", |(_, fields)| fields);
    let ticks = fields
        .split_ascii_whitespace()
        .skip(11)
        .take(2)
        .filter_map(|field| field.parse::<f64>().ok());
    ticks.sum::<f64>() / 100.0
}
