//! Strangers in great numbers.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use crate::stranger::{Disguise, Level, Stranger, stream};

/// How many go on at a time.
const AT_ONCE: usize = 8;

/// How many addresses they come from.
const SOURCES: usize = 50;

/// How long each waits for an answer.
const PATIENCE: Duration = Duration::from_millis(30);

/// Until this many handshakes have ended, they wait longer: on a busy machine, none would end.
const FINISHED_MIN: usize = 50;
const LONG_PATIENCE: Duration = Duration::from_millis(300);

/// How many of those who got in wait at the door of a node and say no more.
const LINGERING: usize = 200;

/// Makes so many bad handshakes with these nodes, one way after the other: noise, half-open ones,
/// first packets that are sent again and again, unknown protocols, certificates of nobody, and
/// questions at the door that are never finished. How many handshakes came to their end.
pub fn flood(nodes: &[SocketAddr], count: usize) -> usize {
    let finished = AtomicUsize::new(0);
    std::thread::scope(|scope| {
        for first in 0..AT_ONCE {
            let finished = &finished;
            scope.spawn(move || {
                let [wrong, member, door] =
                    ["h3", "fipple/1", "fipple-door/1"].map(|name| Disguise::new(name, 0));
                let mut lingering = Vec::new();
                for number in (first..count).step_by(AT_ONCE) {
                    let node = nodes[number % nodes.len()];
                    let source = (number / AT_ONCE) % SOURCES;
                    let from = IpAddr::V4(Ipv4Addr::new(127, 9, 0, 1 + source as u8));
                    let is_early = finished.load(Ordering::Relaxed) <= FINISHED_MIN;
                    let patience = if is_early { LONG_PATIENCE } else { PATIENCE };
                    let dial = |disguise: &Disguise| Stranger::new(from, node, disguise, patience);
                    match number / AT_ONCE % 7 {
                        0 => dial(&member).send_raw(&noise(number)),
                        1 => {
                            // It begins like a packet that may begin a connection.
                            let mut stranger = dial(&member);
                            let mut packet = stranger.first_datagram();
                            packet[600..].copy_from_slice(&noise(number)[600..1_200]);
                            stranger.send_raw(&packet);
                        }
                        2 => dial(&member).say_hello(),
                        3 => {
                            let mut stranger = dial(&member);
                            let packet = stranger.first_datagram();
                            (0..10).for_each(|_| stranger.send_raw(&packet));
                        }
                        4 => drop(dial(&wrong).reach(Level::Data)),
                        5 => {
                            finished.fetch_add(
                                usize::from(dial(&member).reach(Level::Data)),
                                Ordering::Relaxed,
                            );
                        }
                        _ => {
                            let mut stranger = dial(&door);
                            if stranger.reach(Level::Data) {
                                stranger.send(Level::Data, stream(0, &[0x82, 0]));
                                finished.fetch_add(1, Ordering::Relaxed);
                                lingering.push(stranger);
                            }
                            if lingering.len() > LINGERING / AT_ONCE {
                                lingering.remove(0);
                            }
                        }
                    }
                }
            });
        }
    });
    finished.into_inner()
}

/// Bytes without a meaning, the same for the same number.
fn noise(number: usize) -> Vec<u8> {
    let mut state = number as u64 | 1;
    let mut next = || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state as u8
    };
    (0..1_200).map(|_| next()).collect()
}
