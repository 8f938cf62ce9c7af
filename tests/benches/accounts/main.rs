//! Measures how many requests per second the account API handles. ../README.md describes it.
//!
//!     cargo build --release --bin fipple
//!     cargo run --release -p fipple-tests -F bench --bin accounts

#![expect(clippy::disallowed_methods, reason = "a benchmark needs the real machine")]

use std::thread;
use std::time::{Duration, Instant};

use fipple_tests::{Client, Connection, NodeProcess, TestCluster};
use serde_json::{Value, json};

/// Enough accounts that none of them reaches its rate limit.
const ACCOUNTS: usize = 32;

/// The target for one core of a node, in requests per second.
const AIM_PER_SECOND: f64 = 10_000.0;

/// How long each part lasts.
const LASTS: Duration = Duration::from_secs(10);

/// Documents of the long listing.
const LISTED: usize = 10_000;

/// An account with an admin who is logged in, and a device.
struct Tenant {
    admin: Client,
    devices: String,
    device: String,
}

fn done(client: &Client, method: &str, path: &str, data: &Value) -> Value {
    let answer = client.send(method, path, &json!({ "data": data }).to_string()).unwrap();
    assert!(answer.status < 300, "{path}: {answer:?}");
    answer.body
}

fn device(number: usize) -> Value {
    let sip =
        json!({ "username": format!("user{number}"), "password": "secret", "expire_seconds": 300 });
    json!({ "name": format!("Phone {number}"), "sip": sip, "note": "x".repeat(500) })
}

fn tenant(operator: &Client, number: usize) -> Tenant {
    let account =
        done(operator, "PUT", "/v2/accounts", &json!({ "name": format!("Tenant {number}") }));
    let account = format!("/v2/accounts/{}", account["data"]["id"].as_str().unwrap());
    let key =
        done(operator, "PUT", &format!("{account}/api_keys"), &json!({ "name": "benchmark" }));
    let login =
        done(operator, "PUT", "/v2/api_auth", &json!({ "api_key": key["data"]["api_key"] }));
    let admin = operator.with_token(login["auth_token"].as_str().unwrap());
    let devices = format!("{account}/devices");
    let made = done(&admin, "PUT", &devices, &device(0));
    let device = format!("{devices}/{}", made["data"]["id"].as_str().unwrap());
    Tenant { admin, devices, device }
}

fn main() {
    let cluster = TestCluster::start(1, &[]);
    let node = &cluster.nodes[0];
    let tenants: Vec<_> = (0..ACCOUNTS).map(|number| tenant(&node.client, number)).collect();
    let reads: Vec<_> =
        tenants.iter().map(|one| move |_| one.admin.request("GET", &one.device, "")).collect();
    let read = measure(node, &reads, 8, None);
    report("authenticated GETs", &read);
    // Each in its own time, whatever the others do.
    let half = measure(node, &reads, 8, Some(AIM_PER_SECOND / 2.0));
    report("authenticated GETs at half the aim", &half);
    let writes: Vec<_> = tenants
        .iter()
        .map(|one| {
            move |number| {
                let body = json!({ "data": device(number + 1) }).to_string();
                one.admin.request("PUT", &one.devices, &body)
            }
        })
        .collect();
    report("durable PUTs", &measure(node, &writes, 64, None));
    list(node, &tenants[0]);
}

struct Figures {
    per_second: f64,
    per_processor_second: f64,
    median_ms: f64,
    p99_ms: f64,
}

/// Sends requests over so many connections, as fast as they are answered or at this rate a second.
fn measure<F: Fn(usize) -> Vec<u8> + Sync>(
    node: &NodeProcess,
    requests: &[F],
    connections: usize,
    rate: Option<f64>,
) -> Figures {
    let (begun, processor_s) = (Instant::now(), processor_seconds(node));
    let work = |worker: usize| {
        let (mut connection, mut times_ms) = (Connection::open(&node.client).unwrap(), Vec::new());
        let pause = rate.map(|rate| Duration::from_secs_f64(connections as f64 / rate));
        let mut next = begun;
        while begun.elapsed() < LASTS {
            let number = times_ms.len() * connections + worker;
            let request = requests[number % requests.len()](number);
            if let Some(pause) = pause {
                next += pause;
                thread::sleep(next.saturating_duration_since(Instant::now()));
            }
            // Who had to wait for its turn has waited.
            let due = if pause.is_some() { next } else { Instant::now() };
            let (status, body) = connection.ask(&request).unwrap();
            assert!(status < 300, "{status} {}", String::from_utf8_lossy(&body));
            times_ms.push(due.elapsed().as_secs_f64() * 1e3);
        }
        times_ms
    };
    let mut times_ms: Vec<f64> = thread::scope(|scope| {
        let workers: Vec<_> =
            (0..connections).map(|worker| scope.spawn(move || work(worker))).collect();
        workers.into_iter().flat_map(|worker| worker.join().unwrap()).collect()
    });
    let (count, took_s) = (times_ms.len() as f64, begun.elapsed().as_secs_f64());
    times_ms.sort_by(f64::total_cmp);
    let percentile = |percent: usize| times_ms[times_ms.len() * percent / 100];
    Figures {
        per_second: count / took_s,
        per_processor_second: count / (processor_seconds(node) - processor_s),
        median_ms: percentile(50),
        p99_ms: percentile(99),
    }
}

fn report(figure: &str, figures: &Figures) {
    let round = |value: f64| (value * 100.0).round() / 100.0;
    let load_average = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    println!(
        "{}",
        json!({
            "figure": figure,
            "per_second": figures.per_second.round(),
            "per_second_and_core_of_the_node": figures.per_processor_second.round(),
            "median_ms": round(figures.median_ms),
            "p99_ms": round(figures.p99_ms),
            "load_average": load_average.split(' ').next(),
        })
    );
}

/// Goes through a long listing page by page, and looks at the memory of the node before the last
/// time and after it.
fn list(node: &NodeProcess, tenant: &Tenant) {
    let account = tenant.devices.trim_end_matches("/devices").rsplit('/').next().unwrap();
    for page in 0..LISTED / 500 {
        let document = |number: usize| {
            let number = 1_000_000 + page * 500 + number;
            json!({
                "database": format!("account.{account}"),
                "document": format!("m{number}"),
                "fields": {
                    "pvt_type": "menu",
                    "name": format!("Menu {number}"),
                    "note": "x".repeat(500),
                },
            })
        };
        let documents: Vec<_> = (0..500).map(document).collect();
        let answer =
            node.client.post("/v2/restore", json!({ "documents": documents, "trial": false }));
        assert_eq!(answer.unwrap().status, 200);
    }
    let mut connection = Connection::open(&node.client).unwrap();
    let mut through = || {
        let (mut seen, mut start) = (0, String::new());
        let begun = Instant::now();
        loop {
            let path = format!("/v2/accounts/{account}/menus?page_size=100{start}");
            let (status, body) = connection.ask(&tenant.admin.request("GET", &path, "")).unwrap();
            assert_eq!(status, 200);
            let page: Value = serde_json::from_slice(&body).unwrap();
            seen += page["data"].as_array().unwrap().len();
            let Some(next) = page["next_start_key"].as_str() else { break };
            start = format!("&start_key={next}");
        }
        assert_eq!(seen, LISTED);
        begun.elapsed().as_secs_f64() * 1e3
    };
    through();
    let before = memory_kb(node);
    let took_ms = (0..5).map(|_| through()).sum::<f64>() / 5.0;
    println!(
        "{}",
        json!({
            "figure": "a listing of 10,000 documents, page by page",
            "took_ms": took_ms.round(),
            "memory_before_kb": before,
            "memory_after_five_more_kb": memory_kb(node),
        })
    );
}

/// The processor time that the node has taken so far.
fn processor_seconds(node: &NodeProcess) -> f64 {
    let text = std::fs::read_to_string(format!("/proc/{}/stat", node.process_id())).unwrap();
    let fields: Vec<_> = text.rsplit(')').next().unwrap().split_whitespace().collect();
    // User and system time, in hundredths.
    (fields[11].parse::<f64>().unwrap() + fields[12].parse::<f64>().unwrap()) / 100.0
}

fn memory_kb(node: &NodeProcess) -> u64 {
    let text = std::fs::read_to_string(format!("/proc/{}/status", node.process_id())).unwrap();
    let line = text.lines().find(|line| line.starts_with("VmRSS:")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}
