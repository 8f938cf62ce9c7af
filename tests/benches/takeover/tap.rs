//! Times the node's share of the wait for a first step, on the wire between node and switch.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread::spawn;
use std::time::{Duration, Instant};

use crate::scheduling::set_policy;

const BUFFER_BYTES: usize = 256 * 1_024;

/// Relays a switch's Event Socket. Its threads have real-time priority, so that they see each
/// message when it is sent, however far behind the emulated switch is.
pub(crate) struct Tap {
    pub(crate) address: SocketAddr,
    calls: Arc<Mutex<Calls>>,
}

#[derive(Default)]
struct Calls {
    /// Those that have no step yet, by UUID.
    waiting: BTreeMap<Vec<u8>, Waiting>,
    shares_ms: Vec<f64>,
}

struct Waiting {
    parked: Instant,
    /// When the node asked the switch to give the call an owner.
    claimed: Option<Instant>,
    /// How long the switch took for that.
    at_switch: Duration,
}

/// Follows the lines of one direction of a connection.
struct Listener {
    calls: Arc<Mutex<Calls>>,
    is_from_node: bool,
    is_in_park_event: bool,
}

impl Tap {
    pub(crate) fn before(switch: SocketAddr) -> Self {
        let socket = TcpListener::bind("127.0.0.1:0").unwrap();
        let tap = Self { address: socket.local_addr().unwrap(), calls: Arc::default() };
        let calls = Arc::clone(&tap.calls);
        spawn(move || {
            for node in socket.incoming().flatten() {
                let Ok(switch) = TcpStream::connect(switch) else { return };
                for (from, to, is_from_node) in [(&node, &switch, true), (&switch, &node, false)] {
                    let calls = Arc::clone(&calls);
                    let listener = Listener { calls, is_from_node, is_in_park_event: false };
                    let from = from.try_clone().unwrap();
                    let to = to.try_clone().unwrap();
                    spawn(move || relay(from, to, listener));
                }
            }
        });
        tap
    }

    /// For each call since the last time: from `CHANNEL_PARK` to its first `sendmsg`, less the time
    /// that the switch took to answer the claim.
    pub(crate) fn take_shares_ms(&self) -> Vec<f64> {
        std::mem::take(&mut self.calls.lock().unwrap().shares_ms)
    }
}

fn relay(mut from: TcpStream, mut to: TcpStream, mut listener: Listener) {
    set_policy("--fifo", 1);
    to.set_nodelay(true).unwrap();
    let mut buffer = vec![0; BUFFER_BYTES];
    let mut unread = Vec::new();
    while let Ok(length @ 1..) = from.read(&mut buffer) {
        let now = Instant::now();
        unread.extend_from_slice(&buffer[..length]);
        let mut start = 0;
        // Before the bytes are passed on, or their answer could be seen first.
        for end in memchr::memchr_iter(b'\n', &unread) {
            listener.see(&unread[start..end], now);
            start = end + 1;
        }
        unread.drain(..start);
        if to.write_all(&buffer[..length]).is_err() {
            break;
        }
    }
    let _closed_already = to.shutdown(Shutdown::Both);
}

/// A command need not begin a line, because the body of the one before has no line break.
fn after<'a>(line: &'a [u8], command: &[u8]) -> Option<&'a [u8]> {
    let start = memchr::memmem::find(line, command)?;
    Some(&line[start + command.len()..])
}

impl Listener {
    fn see(&mut self, line: &[u8], now: Instant) {
        if self.is_from_node { self.see_command(line, now) } else { self.see_switch(line, now) }
    }

    fn see_switch(&mut self, line: &[u8], now: Instant) {
        if let Some(name) = line.strip_prefix(b"Event-Name: ") {
            self.is_in_park_event = name == b"CHANNEL_PARK";
        } else if self.is_in_park_event
            && let Some(uuid) = line.strip_prefix(b"Unique-ID: ")
        {
            let call = Waiting { parked: now, claimed: None, at_switch: Duration::ZERO };
            self.calls.lock().unwrap().waiting.insert(uuid.to_vec(), call);
        } else if let Some(uuid) = line.strip_prefix(b"+OK ").and_then(|it| it.strip_suffix(b" 1"))
            && let Some(call) = self.calls.lock().unwrap().waiting.get_mut(uuid)
        {
            call.at_switch = call.claimed.map_or(Duration::ZERO, |claimed| now - claimed);
        }
    }

    fn see_command(&self, line: &[u8], now: Instant) {
        let mut calls = self.calls.lock().unwrap();
        if let Some(words) = after(line, b"api lua fipple_") {
            for uuid in words.split(|byte| *byte == b' ').filter_map(|it| it.strip_suffix(b":1")) {
                if let Some(call) = calls.waiting.get_mut(uuid) {
                    call.claimed.get_or_insert(now);
                }
            }
        } else if let Some(call) = after(line, b"sendmsg ").and_then(|it| calls.waiting.remove(it))
        {
            let share = (now - call.parked).saturating_sub(call.at_switch);
            calls.shares_ms.push(share.as_secs_f64() * 1e3);
        }
    }
}
