//! Measures how soon a document can be read on all nodes. ../README.md describes it.
//!
//!     cargo build --release --bin fipple
//!     cargo run --release -p fipple-tests -F bench --bin visible

#![expect(clippy::disallowed_methods, reason = "a benchmark needs the real machine")]

use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use fipple_tests::{NodeProcess, TestCluster};
use serde_json::json;

const NODES: usize = 5;

/// Documents that are written one by one.
const WRITES: usize = 300;

/// Documents that are there while nothing is written.
const DOCUMENTS: usize = 10_000;

fn main() {
    let mut cluster = TestCluster::start(NODES, &[]);
    if std::env::args().any(|argument| argument == "missed") {
        return catch_up(&mut cluster);
    }
    see(&cluster);
    catch_up(&mut cluster);
    keep_quiet(&cluster);
}

/// Writes documents one by one, and waits for each until it can be read everywhere.
fn see(cluster: &TestCluster) {
    let mut times_ms: Vec<f64> = (0..WRITES).map(|number| write(cluster, number)).collect();
    times_ms.sort_by(f64::total_cmp);
    let percentile = |percent: usize| (times_ms[WRITES * percent / 100] * 10.0).round() / 10.0;
    let load_average = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    println!(
        "{}",
        json!({
            "figure": "a write can be read on all nodes",
            "nodes": NODES,
            "median_ms": percentile(50),
            "p99_ms": percentile(99),
            "load_average": load_average.split(' ').next(),
        })
    );
}

/// Lets a node miss documents, and times it from its first answer until it has them.
fn catch_up(cluster: &mut TestCluster) {
    let away = NODES - 1;
    cluster.nodes[away].kill();
    fill(&cluster.nodes[0]);
    let before = said(&cluster.nodes[..away]);
    cluster.restart_node(away);
    let begun = Instant::now();
    while cluster.nodes[away].counted("fipple_document_changes_merged", &[]) < DOCUMENTS as u64 {
        sleep(Duration::from_millis(10));
    }
    let seconds = (begun.elapsed().as_secs_f64() * 100.0).round() / 100.0;
    let sent_mb = (said(&cluster.nodes[..away]) - before) / 1_000_000;
    println!(
        "{}",
        json!({
            "figure": "a node has what it missed",
            "documents": DOCUMENTS,
            "seconds": seconds,
            "sent_mb": sent_mb,
        })
    );
}

/// Counts what the nodes say about documents while nothing is written.
fn keep_quiet(cluster: &TestCluster) {
    sleep(Duration::from_secs(45));
    let before = said(&cluster.nodes);
    sleep(Duration::from_secs(60));
    let pairs = NODES * (NODES - 1) / 2;
    let figure = "what a pair says about documents in a minute in which nothing is written";
    println!(
        "{}",
        json!({
            "figure": figure,
            "documents": DOCUMENTS,
            "bytes": (said(&cluster.nodes) - before) / pairs as u64,
        })
    );
}

/// Writes a document on the first node, and returns how long it takes until all others have it.
fn write(cluster: &TestCluster, number: usize) -> f64 {
    let waiting: Vec<_> = cluster.nodes[1..]
        .iter()
        .map(|node| {
            let client = node.client.clone();
            thread::spawn(move || {
                let path = format!("/v2/databases/visible/changes?since={number}&wait_seconds=30");
                let answer = client.get(&path).unwrap();
                assert_eq!(answer.body["data"][0]["id"], format!("d{number}"));
                Instant::now()
            })
        })
        .collect();
    // Until they wait.
    sleep(Duration::from_millis(20));
    let begun = Instant::now();
    let body = json!({ "data": { "text": "x".repeat(1_000) } }).to_string();
    let path = format!("/v2/databases/visible/documents/d{number}");
    assert_eq!(cluster.nodes[0].client.send("PUT", &path, &body).unwrap().status, 201);
    let last = waiting.into_iter().map(|waits| waits.join().unwrap()).max().unwrap();
    (last - begun).as_secs_f64() * 1e3
}

fn fill(node: &NodeProcess) {
    for page in 0..DOCUMENTS / 500 {
        let document = |number: usize| {
            let document = format!("d{}", page * 500 + number);
            json!({
                "database": "account.1",
                "document": document,
                "fields": { "name": document, "text": "x".repeat(1_000) },
            })
        };
        let documents: Vec<_> = (0..500).map(document).collect();
        let answer =
            node.client.post("/v2/restore", json!({ "documents": documents, "trial": false }));
        assert_eq!(answer.unwrap().status, 200);
    }
}

/// Bytes that all nodes have sent on the streams of documents.
fn said(nodes: &[NodeProcess]) -> u64 {
    nodes.iter().map(|node| node.counted("fipple_peer_bytes", &["sent", "documents"])).sum()
}
