//! What somebody costs a node in memory who has not shown that it belongs, whatever it does.

#![expect(clippy::disallowed_methods, reason = "a real node on a thread of its own, and real time")]

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::atomic::{AtomicIsize, Ordering};
use std::thread::sleep;
use std::time::Duration;

use fipple::Node;
use fipple::cluster::found;
use fipple::config::Config;
use fipple::net::Host;
use fipple_tests::{Disguise, Level, Stranger, crypto, datagram, stream};

/// Strangers at a time.
const STRANGERS: usize = 8;

/// What each may cost.
const MAX_BYTES: isize = 64 * 1024;

thread_local! {
    /// Whether this thread is the node's.
    static IS_NODE: Cell<bool> = const { Cell::new(false) };
}

/// What the node's thread has allocated and not freed, and the most that this ever was.
static LIVE_BYTES: AtomicIsize = AtomicIsize::new(0);
static PEAK_BYTES: AtomicIsize = AtomicIsize::new(0);

fn count(bytes: isize) {
    if IS_NODE.try_with(Cell::get) == Ok(true) {
        let live = LIVE_BYTES.fetch_add(bytes, Ordering::Relaxed) + bytes;
        PEAK_BYTES.fetch_max(live, Ordering::Relaxed);
    }
}

struct Counting;

// SAFETY: every call goes to the system's allocator unchanged.
#[expect(unsafe_code, reason = "an allocator cannot be written without")]
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(layout.size() as isize);
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        count(-(layout.size() as isize));
        unsafe { System.dealloc(pointer, layout) }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, new_size: usize) -> *mut u8 {
        count(new_size as isize - layout.size() as isize);
        unsafe { System.realloc(pointer, layout, new_size) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

/// A node that lives as long as the test; where it listens, and its data directory.
fn start_node() -> (SocketAddr, PathBuf) {
    let (sender, receiver) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        IS_NODE.set(true);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let directory =
                std::env::temp_dir().join(format!("fipple-strangers-{}", std::process::id()));
            let host = Host::system(&directory).unwrap();
            found(&host, "lab", "alone").unwrap();
            let loopback = SocketAddr::from(([127, 0, 0, 1], 0));
            let config = Config { listen: loopback, api: loopback, ..Config::default() };
            let node = Node::start(host, config).await.unwrap();
            sender.send((node.cluster().address(), directory)).unwrap();
            std::future::pending::<()>().await;
        });
    });
    receiver.recv().unwrap()
}

/// One-byte pieces with a hole before each, so many to a packet.
fn holes(
    piece: fn(u64, &[u8]) -> Vec<u8>,
    first: u64,
    end: u64,
    to_a_packet: usize,
) -> Vec<Vec<u8>> {
    let offsets: Vec<u64> = (first + 1..end).step_by(2).collect();
    offsets
        .chunks(to_a_packet)
        .map(|some| some.iter().flat_map(|at| piece(*at, b"x")).collect())
        .collect()
}

/// One-byte pieces, each behind so much padding in a packet of its own.
fn padded(piece: fn(u64, &[u8]) -> Vec<u8>, padding: usize) -> Vec<Vec<u8>> {
    holes(piece, 0, 100, 1).into_iter().map(|frames| [vec![0; padding], frames].concat()).collect()
}

#[test]
#[ignore = "waits for a minute: .ci/run runs it"]
fn a_stranger_costs_a_node_at_most_64_kilobytes() {
    let (node, directory) = start_node();
    let [member, door, long] = [("fipple/1", 0), ("fipple-door/1", 0), ("fipple/1", 60_000)]
        .map(|(name, chain)| Disguise::new(name, chain));
    type Attack = Box<dyn Fn(&mut Stranger)>;
    let send_all = |level: Level, packets: Vec<Vec<u8>>| -> Attack {
        Box::new(move |stranger| {
            // The first packet need not hold a hello.
            assert!(level == Level::Initial || stranger.reach(level), "it was not let so far");
            for some in packets.chunks(10) {
                some.iter().for_each(|frames| stranger.send(level, frames.clone()));
                // Packets that overflow the node's socket would cost it nothing.
                sleep(Duration::from_millis(4));
            }
        })
    };
    let attacks: Vec<(&str, &Disguise, Attack)> = vec![
        ("a hello, and then nothing", &member, Box::new(Stranger::say_hello)),
        ("a hello with holes", &member, send_all(Level::Initial, holes(crypto, 0, 4_000, 200))),
        ("a hello with some holes", &member, send_all(Level::Initial, holes(crypto, 0, 4_000, 4))),
        ("a hello, a byte a packet", &member, send_all(Level::Initial, holes(crypto, 0, 100, 1))),
        (
            "a certificate with holes",
            &member,
            send_all(Level::Handshake, holes(crypto, 0, 4_000, 200)),
        ),
        (
            "a certificate with some holes",
            &member,
            send_all(Level::Handshake, holes(crypto, 0, 4_000, 4)),
        ),
        (
            "a certificate, a byte a packet",
            &member,
            send_all(Level::Handshake, holes(crypto, 0, 100, 1)),
        ),
        ("a padded hello", &member, send_all(Level::Initial, padded(crypto, 1_100))),
        ("a padded certificate", &member, send_all(Level::Handshake, padded(crypto, 500))),
        ("a padded question", &door, send_all(Level::Data, padded(stream, 1_100))),
        ("a padded hello, then a padded certificate", &member, {
            Box::new(|stranger| {
                assert!(stranger.reach(Level::Handshake), "it was not let so far");
                let behind_hello = |at: u64, bytes: &[u8]| crypto(2_000 + at, bytes);
                for frames in padded(behind_hello, 1_100).into_iter().take(3) {
                    stranger.send(Level::Initial, frames);
                }
                for frames in padded(crypto, 300).into_iter().take(24) {
                    stranger.send(Level::Handshake, frames);
                }
            })
        }),
        ("a padded handshake, a question and datagrams at the door", &door, {
            let parts = padded(crypto, 400).into_iter().zip(padded(stream, 1_100));
            let packets = parts.flat_map(|(more, question)| [more, question, datagram(b"x")]);
            send_all(Level::Data, packets.collect())
        }),
        ("a long chain of certificates", &long, send_all(Level::Data, Vec::new())),
        ("nothing at the door", &door, send_all(Level::Data, Vec::new())),
        (
            "more of the handshake at the door",
            &door,
            send_all(Level::Data, holes(crypto, 0, 4_000, 4)),
        ),
        ("a question with holes", &door, send_all(Level::Data, holes(stream, 0, 4_000, 200))),
        ("a question, a byte a packet", &door, send_all(Level::Data, holes(stream, 0, 100, 1))),
        ("a long question", &door, {
            let pieces = (0..30).map(|index| stream(1_000 * index, &[0; 1_000]));
            send_all(Level::Data, pieces.collect())
        }),
        ("datagrams at the door", &door, send_all(Level::Data, vec![datagram(b"x"); 100])),
    ];
    let mut costs = Vec::new();
    // The first of them makes the node's own lists grow, which stay.
    let rehearsal = attacks.iter().take(1);
    for (index, (name, disguise, attack)) in rehearsal.chain(&attacks).enumerate() {
        // QUIC forgets a connection some time after its end.
        sleep(Duration::from_secs(2));
        let before = LIVE_BYTES.load(Ordering::Relaxed);
        PEAK_BYTES.store(before, Ordering::Relaxed);
        let from = IpAddr::V4(Ipv4Addr::new(127, 9, 1, 1 + index as u8));
        let mut strangers: Vec<_> = (0..STRANGERS)
            .map(|_| Stranger::new(from, node, disguise, Duration::from_secs(1)))
            .collect();
        strangers.iter_mut().for_each(attack);
        sleep(Duration::from_millis(200));
        let peak = (PEAK_BYTES.load(Ordering::Relaxed) - before) / STRANGERS as isize;
        let kept = (LIVE_BYTES.load(Ordering::Relaxed) - before) / STRANGERS as isize;
        println!("{name}: {peak} bytes at most, {kept} kept");
        costs.push((*name, peak));
        strangers.into_iter().for_each(Stranger::leave);
    }
    let _still_in_use = std::fs::remove_dir_all(directory);
    costs.remove(0);
    let too_much: Vec<_> = costs.iter().filter(|(_, bytes)| *bytes > MAX_BYTES).collect();
    assert!(too_much.is_empty(), "{too_much:?}");
    assert!(costs.iter().all(|(_, bytes)| *bytes > 1_000), "they never got there: {costs:?}");
}
