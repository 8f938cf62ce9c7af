//! Measures how soon programs hear of events, and what the other nodes notice of them.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::net::{Shutdown, TcpStream};
use std::thread::{JoinHandle, sleep, spawn};
use std::time::{Duration, Instant};

use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::{Config, InboundCall};
use fipple_tests::{EventSocket, NodeProcess, TestCluster, TestSwitch};
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt};

use crate::figures::{Spread, load_average, memory_mb, processor_seconds, unix_us};
use crate::{RATE_PER_SECOND, SETTLE, attached, wait_until, without_delay};

/// Keys that each caller presses: as people do, and so many that a program hears 7,200 events a
/// second.
const KEYS: [usize; 2] = [2, 20];
const BETWEEN_KEYS: Duration = Duration::from_millis(40);

/// What else a program hears of a call: it comes in, is parked and answered, and ends.
const OTHER_EVENTS: usize = 4;

/// One call in so many has another caller. A program at the switch's own Event Socket hears its
/// keys, which shows how long the nodes take.
const SAMPLED: u32 = 50;
const SAMPLED_CALLER: &str = "1002";

/// How long calls come in. `FIPPLE_BENCH_SECONDS` changes it.
const SECONDS: u32 = 60;

/// Programs that listen at one node, and the events that they get.
const LISTENERS: usize = 10_000;
const HEARD: usize = 20;

/// What one program has heard.
#[derive(Default)]
pub(crate) struct Heard {
    pub(crate) delays_ms: Vec<f64>,
    bytes: usize,
    notices: usize,
    sampled: Arrivals,
}

/// When keys of the sampled caller arrived, in microseconds, by the end of the event's ID.
type Arrivals = BTreeMap<String, u64>;

/// An application that reads all events of calls.
pub(crate) struct Subscriber {
    stream: TcpStream,
    heard: JoinHandle<Heard>,
}

impl Subscriber {
    pub(crate) fn start(node: &NodeProcess, has_headers: bool) -> Self {
        let mut stream = TcpStream::connect(node.client.address).unwrap();
        let names = "channel_create,channel_park,channel_answer,dtmf,channel_destroy";
        let path = format!("/v2/events?format=lines&headers={has_headers}&event={names}");
        stream.write_all(&node.client.request("GET", &path, "")).unwrap();
        let reader = stream.try_clone().unwrap();
        Self { stream, heard: spawn(move || read(reader)) }
    }

    pub(crate) fn end(self) -> Heard {
        self.stream.shutdown(Shutdown::Both).unwrap();
        self.heard.join().unwrap()
    }
}

fn read(stream: TcpStream) -> Heard {
    let (mut reader, mut line) = (BufReader::with_capacity(1 << 20, stream), Vec::new());
    let mut heard = Heard::default();
    while reader.read_until(b'\n', &mut line).unwrap_or(0) > 0 {
        if line.starts_with(b"{") {
            let now_us = unix_us();
            match after(&line, "\"time_ms\":").and_then(|text| text.get(..13)?.parse::<f64>().ok())
            {
                Some(sent_ms) => {
                    heard.delays_ms.push(now_us as f64 / 1e3 - sent_ms);
                    heard.bytes += line.len();
                }
                None => heard.notices += 1,
            }
            if after(&line, "\"from\":\"").is_some_and(|text| text.starts_with(SAMPLED_CALLER)) {
                let id = after(&line, "\"id\":\"").and_then(|text| text.split('"').next());
                let (_, end) = id.and_then(|id| id.split_once('-')).unwrap();
                heard.sampled.insert(end.to_owned(), now_us);
            }
        }
        line.clear();
    }
    heard
}

/// What comes after this in a line.
fn after<'a>(line: &'a [u8], what: &str) -> Option<&'a str> {
    std::str::from_utf8(line).ok()?.split_once(what).map(|(_, rest)| rest)
}

/// Reads this many keys of sampled calls from the switch itself.
fn hear_directly(switch: &TestSwitch, keys: usize) -> JoinHandle<Arrivals> {
    let mut socket = EventSocket::connect(switch.address, "ClueCon").unwrap();
    socket.command("event plain DTMF").unwrap();
    socket.command(&format!("filter Caller-Caller-ID-Number {SAMPLED_CALLER}")).unwrap();
    let next = move || {
        let event = socket.event().unwrap();
        let leg: String = event["Unique-ID"].chars().take(8).collect();
        (format!("{}-{leg}", event["Event-Sequence"]), unix_us())
    };
    spawn(move || std::iter::repeat_with(next).take(keys).collect())
}

/// Calls come in whose callers press keys. Returns how many.
fn call_in(switch: &TestSwitch, keys: usize, seconds: u32, mut each_minute: impl FnMut()) -> usize {
    let key = Step::new(BETWEEN_KEYS, Act::Presses("1".to_owned()));
    let mut call = InboundCall::new("1001", "5000");
    call.variables.push(("fipple_flow".to_owned(), "short".to_owned()));
    call.script = vec![Step::new(Duration::ZERO, Act::WaitsForAnswer)];
    call.script.extend(vec![key; keys]);
    let (begun, spacing) = (Instant::now(), Duration::from_secs(1) / RATE_PER_SECOND);
    let calls = seconds * RATE_PER_SECOND;
    for number in 0..calls {
        sleep((begun + spacing * number).saturating_duration_since(Instant::now()));
        let mut call = call.clone();
        if number.is_multiple_of(SAMPLED) {
            call.caller_id_number = SAMPLED_CALLER.to_owned();
        }
        switch.call(call);
        if number.is_multiple_of(60 * RATE_PER_SECOND) {
            each_minute();
        }
    }
    wait_until(|| switch.counts().channels == 0);
    calls as usize
}

/// One program listens at a node that is not attached to the switch.
pub(crate) fn events(rows: &mut Vec<(String, String)>) {
    KEYS.into_iter().for_each(|keys| measure(keys, rows));
}

/// How long calls come in.
pub(crate) fn seconds_or(default: u32) -> u32 {
    std::env::var("FIPPLE_BENCH_SECONDS").map_or(default, |text| text.parse().unwrap())
}

fn measure(keys: usize, rows: &mut Vec<(String, String)>) {
    let seconds = seconds_or(SECONDS);
    let config = Config { wall_clock_at_start_micros: unix_us(), ..Config::default() };
    let switch = TestSwitch::start_with(without_delay(config), 1);
    let cluster = crate::cluster(&[&switch]);
    let ids = cluster.ids();

    let listening = (attached(&cluster, &ids, 2) + 1) % 3;
    let program = Subscriber::start(&cluster.nodes[listening], false);
    sleep(SETTLE);
    let processor = || cluster.nodes.iter().map(processor_seconds).sum::<f64>();
    let received = |name| cluster.nodes.iter().map(|node| node.counted(name, &[])).sum::<u64>();
    let read = || [received("fipple_switch_events"), received("fipple_switch_received_bytes")];
    let (before, used) = (read(), processor());
    let mut memory = Vec::new();
    let direct = hear_directly(&switch, (seconds * RATE_PER_SECOND / SAMPLED) as usize * keys);
    let calls = call_in(&switch, keys, seconds, || {
        let all = cluster.nodes.iter().map(|node| memory_mb(node, "VmRSS"));
        memory.push(all.map(f64::round).collect::<Vec<_>>());
    });
    let [events, received_bytes] = read();
    let (events, received_bytes) = (events - before[0], received_bytes - before[1]);
    sleep(SETTLE);
    let Heard { delays_ms, bytes, notices, sampled } = program.end();
    let (heard, lost) = (delays_ms.len(), calls * (keys + OTHER_EVENTS) - delays_ms.len());
    let direct = direct.join().unwrap();
    let later = |(id, at): (&String, &u64)| Some((*sampled.get(id)? as f64 - *at as f64) / 1e3);
    let (spread, later) =
        (Spread::of(delays_ms), Spread::of(direct.iter().filter_map(later).collect()));
    println!(
        "{}",
        json!({
            "what": "events to one program",
            "seconds": seconds,
            "calls": calls,
            "events_of_the_switch": events,
            "mean_bytes_at_the_switch": received_bytes / events,
            "events_heard": heard,
            "events_lost": lost,
            "notices": notices,
            "mean_bytes": bytes / heard.max(1),
            "ms": spread.to_json(),
            "ms_later_than_at_the_switch": later.to_json(),
            "nodes_mb_each_minute": memory,
            "nodes_processor_seconds": processor() - used,
            "load_average": load_average(),
        })
    );
    rows.push((
        format!("event to a program, {calls} calls in {seconds} s, {keys} keys each"),
        spread.to_string(),
    ));
    let what = "the same, later than a program that is connected to the switch";
    rows.push((what.to_owned(), later.to_string()));
    rows.push(("events lost".to_owned(), lost.to_string()));
    if keys == KEYS[0] {
        quiet(&switch, &cluster, &ids, rows);
    } else {
        #[cfg(feature = "rabbitmq")]
        crate::rabbitmq::compare(bytes / heard.max(1), seconds, rows);
    }
}

/// The part of the events that reaches a node without calls and programs.
fn quiet(
    switch: &TestSwitch,
    cluster: &TestCluster,
    ids: &[String],
    rows: &mut Vec<(String, String)>,
) {
    let drained = json!({ "action": "drain" });
    let path = format!("/v2/cluster/members/{}", ids[2]);
    assert_eq!(cluster.nodes[2].client.post(&path, drained).unwrap().status, 200);
    sleep(2 * SETTLE);
    let listening = 1 - attached(cluster, ids, 1);
    let program = Subscriber::start(&cluster.nodes[listening], true);
    sleep(SETTLE);
    let received = || cluster.nodes[2].counted("fipple_peer_bytes", &["received"]);
    let before = received();
    call_in(switch, KEYS[0], 10, || {});
    let received = received() - before;
    let heard = program.end();
    let percent = 100.0 * received as f64 / heard.bytes as f64;
    println!(
        "{}",
        json!({
            "what": "a node that needs no events",
            "received_bytes": received,
            "event_bytes": heard.bytes,
            "percent": percent,
        })
    );
    let figure = format!("{percent:.2} % of the bytes");
    rows.push(("events that a node without programs and calls receives".to_owned(), figure));
}

/// Many programs listen at one node, which is not attached to the switch.
pub(crate) fn listeners(rows: &mut Vec<(String, String)>) {
    let config = Config { wall_clock_at_start_micros: unix_us(), ..Config::default() };
    let switch = TestSwitch::start_with(without_delay(config), 1);
    let cluster = crate::cluster(&[&switch]);
    let listening = (attached(&cluster, &cluster.ids(), 2) + 1) % 3;
    let node = &cluster.nodes[listening];
    let before_mb = memory_mb(node, "RssAnon");
    let address = node.client.address;
    let request = node.client.request("GET", "/v2/events?format=lines&event=channel_create", "");
    let request: &[u8] = request.leak();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let (last, _switch) = runtime.block_on(async {
        let (connected, mut waits) = tokio::sync::mpsc::channel::<()>(1);
        let mut programs = tokio::task::JoinSet::new();
        for _ in 0..LISTENERS {
            let connected = connected.clone();
            let mut stream = tokio::net::TcpStream::connect(address).await.unwrap();
            programs.spawn(async move {
                stream.write_all(request).await.unwrap();
                let mut lines = tokio::io::BufReader::with_capacity(1_024, stream).lines();
                assert_eq!(lines.next_line().await.unwrap().unwrap(), "HTTP/1.1 200 OK");
                drop(connected);
                let mut times = Vec::with_capacity(HEARD);
                while times.len() < HEARD {
                    let line = lines.next_line().await.unwrap().unwrap();
                    if line.starts_with('{') {
                        assert!(line.contains("channel_create"), "{line}");
                        times.push(unix_us());
                    }
                }
                times
            });
        }
        drop(connected);
        assert!(waits.recv().await.is_none());
        tokio::time::sleep(SETTLE).await;
        let calling = tokio::task::spawn_blocking(move || {
            let called = (0..HEARD).map(|_| {
                sleep(Duration::from_secs(2));
                let at = unix_us();
                switch.inbound_call("short");
                at
            });
            (called.collect::<Vec<_>>(), switch)
        });
        let mut last = vec![0_u64; HEARD];
        while let Some(times) = programs.join_next().await {
            for (last, time) in last.iter_mut().zip(times.unwrap()) {
                *last = time.max(*last);
            }
        }
        let (called, switch) = calling.await.unwrap();
        let took = called.iter().zip(last).map(|(called, last)| (last - called) as f64 / 1e3);
        // It cannot end in here.
        (took.collect::<Vec<_>>(), switch)
    });
    let spread = Spread::of(last);
    println!(
        "{}",
        json!({
            "what": "an event to all programs",
            "programs": LISTENERS,
            "ms": spread.to_json(),
            "load_average": load_average(),
            "node_more_mb": memory_mb(node, "RssAnon") - before_mb,
        })
    );
    rows.push((format!("event to the last of {LISTENERS} programs"), spread.to_string()));
}
