//! Tests that a node with half a core is not taken for dead. ../README.md describes it.
//!
//!     cargo build --release --bin fipple
//!     cargo run --release -p fipple-tests -F bench --bin starved [-- SECONDS]

#![expect(clippy::disallowed_methods, reason = "a benchmark needs the real machine")]

use std::thread::sleep;
use std::time::{Duration, Instant};

use fipple_tests::TestCluster;
use serde_json::json;

/// How long the node is stopped, and how long it then runs.
const STOPPED: Duration = Duration::from_millis(50);

/// How long the nodes get to settle.
const SETTLE: Duration = Duration::from_secs(5);

fn main() {
    let seconds = std::env::args().nth(1).map_or(60, |seconds| seconds.parse().unwrap());
    let cluster = TestCluster::start(3, &[]);
    sleep(SETTLE);
    let before = deaths(&cluster);
    let starved = &cluster.nodes[1];
    let end = Instant::now() + Duration::from_secs(seconds);
    let mut stops = 0;
    while Instant::now() < end {
        starved.freeze();
        sleep(STOPPED);
        starved.thaw();
        sleep(STOPPED);
        stops += 1;
    }
    // By then the nodes have logged all deaths.
    sleep(SETTLE);
    let load_average = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    let false_deaths = deaths(&cluster) - before;
    println!(
        "{}",
        json!({
            "seconds": seconds,
            "stops": stops,
            "false_deaths": false_deaths,
            "load_average": load_average.split(' ').next(),
        })
    );
    assert_eq!(false_deaths, 0, "a living node was taken for dead");
}

/// How often a node has logged that another is down.
fn deaths(cluster: &TestCluster) -> usize {
    cluster.nodes.iter().map(|node| node.log().matches("a member is down").count()).sum()
}
