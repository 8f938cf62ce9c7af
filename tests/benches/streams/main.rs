//! What streams cost a node. ../README.md describes it.
//!
//!     cargo build --release --bin fipple
//!     cargo run --release -p fipple-tests -F bench --bin streams [-- STREAMS MINUTES [KEY]]

#![expect(clippy::disallowed_methods, reason = "a benchmark needs the real machine")]

mod echo;

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use fipple_audio::g711::SILENCE;
use fipple_audio::rtp::{Packet, Sender};
use fipple_audio::{FRAME_MS, Frame};
use fipple_tests::{AudioLeg, TestCluster, TestSwitch, eventually};
use serde_json::json;
use tokio::net::UdpSocket;

/// A pause between two packets of a node that is longer than this counts as late.
const LATE: Duration = Duration::from_millis(60);

/// Each so many frames carry the time. The others are silent, as in the pauses of speech.
const STAMPS_EACH: u32 = 5;

/// What all callers have seen in one minute.
#[derive(Default)]
struct Minute {
    stamps_sent: u64,
    round_trips_ms: Vec<u32>,
    packets: u64,
    late_packets: u64,
    longest_pause: Duration,
}

fn stamped(at: Duration) -> Frame {
    let mut frame = SILENCE;
    frame[0] = 0;
    frame[1..5].copy_from_slice(&(at.as_millis() as u32).to_be_bytes());
    frame
}

async fn call(leg: AudioLeg, began: Instant, minute: Arc<Mutex<Minute>>) {
    leg.socket.set_nonblocking(true).unwrap();
    let (socket, mut sender) = (UdpSocket::from_std(leg.socket).unwrap(), Sender::new(1));
    let mut ticks = tokio::time::interval(Duration::from_millis(FRAME_MS));
    let (mut buffer, mut sent, mut heard) = ([0; 256], 0, Instant::now());
    loop {
        tokio::select! {
            biased;
            _ = ticks.tick() => {
                sent += 1;
                let is_stamped = sent % STAMPS_EACH == 0;
                minute.lock().unwrap().stamps_sent += u64::from(is_stamped);
                let frame = if is_stamped { stamped(began.elapsed()) } else { SILENCE };
                socket.send(&sender.packet(&frame)).await.unwrap();
            }
            length = socket.recv(&mut buffer) => {
                let Some(packet) = Packet::read(&buffer[..length.unwrap()]) else { continue };
                let (mut minute, now) = (minute.lock().unwrap(), Instant::now());
                let pause = now - std::mem::replace(&mut heard, now);
                minute.packets += 1;
                minute.late_packets += u64::from(pause > LATE);
                minute.longest_pause = minute.longest_pause.max(pause);
                if let [0, a, b, c, d, ..] = *packet.payload {
                    let now_ms = began.elapsed().as_millis() as u32;
                    minute.round_trips_ms.push(now_ms - u32::from_be_bytes([a, b, c, d]));
                }
            }
        }
    }
}

/// The CPU time of a process in hundredths of a second, and its own memory in KB.
fn usage(process: u32) -> (u64, u64) {
    let read = |name: &str| std::fs::read_to_string(format!("/proc/{process}/{name}")).unwrap();
    let (stat, status) = (read("stat"), read("status"));
    let times = stat.rsplit(')').next().unwrap().split_whitespace().skip(11).take(2);
    let memory = status.split("RssAnon:").nth(1).unwrap().split_whitespace().next().unwrap();
    (times.map(|ticks| ticks.parse::<u64>().unwrap()).sum(), memory.parse().unwrap())
}

fn main() {
    let number = |place, usual| std::env::args().nth(place).map_or(usual, |it| it.parse().unwrap());
    let (streams, minutes): (u64, u64) = (number(1, 500), number(2, 1));
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
    let runtime = runtime.unwrap();
    let url = runtime.block_on(echo::start(std::env::args().nth(3)));
    let switch = TestSwitch::start(47);
    let cluster = TestCluster::start_with(1, &[&switch], &["--streams=127.0.0.1:0".to_owned()]);
    let (node, uuid) = (&cluster.nodes[0], switch.inbound_call("park"));
    eventually("the call gets a stream", || {
        let action = json!({ "action": "stream", "url": url });
        let answer = node.client.post(&format!("/v2/channels/{uuid}"), action)?;
        if answer.status == 200 { Ok(()) } else { Err(answer.body.to_string()) }
    });
    let (ticket, port) = AudioLeg::dialled_by(&switch, &uuid);
    let (began, minute) = (Instant::now(), Arc::<Mutex<Minute>>::default());
    for _ in 0..streams {
        let leg = AudioLeg::dial(port, &ticket);
        assert_eq!(leg.status, 200);
        runtime.spawn(call(leg, began, minute.clone()));
        std::thread::sleep(Duration::from_millis(7));
    }
    std::thread::sleep(Duration::from_secs(10));
    for number in 1..=minutes {
        *minute.lock().unwrap() = Minute::default();
        let before = usage(node.process_id()).0;
        std::thread::sleep(Duration::from_secs(60));
        let (mut seen, (after, memory_kb)) =
            (std::mem::take(&mut *minute.lock().unwrap()), usage(node.process_id()));
        seen.round_trips_ms.sort_unstable();
        let at =
            |percent: usize| seen.round_trips_ms.get(seen.round_trips_ms.len() * percent / 100);
        let load_average = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
        let line = json!({
            "minute": number,
            "streams": node.counted("fipple_streams", &[]),
            "cpu_percent": (after - before) / 60,
            "memory_kb": memory_kb,
            "packets": seen.packets,
            "late_packets": seen.late_packets,
            "longest_pause_ms": seen.longest_pause.as_millis(),
            "stamps": [seen.stamps_sent, seen.round_trips_ms.len()],
            "round_trip_ms": { "median": at(50), "p99": at(99) },
            "load_average": load_average.split(' ').next(),
        });
        println!("{line}");
    }
    // Before the node, whose end the callers would take for a fault.
    drop(runtime);
}
