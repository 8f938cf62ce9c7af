//! Finds connections on which nothing is acknowledged. Probes miss that if the peer answers others.

use std::collections::BTreeMap;

use fipple_protocol::NodeId;
use tokio::time::Instant;

use super::RELAY_UNANSWERED_PACKETS;
use crate::connection::Connection;

/// How many checks in a row, a second apart, must find packets unanswered. A congested link pauses
/// for less. Counting checks instead of time keeps a node that was frozen from blaming its links.
pub const SILENT_CHECKS: u32 = 3;

/// What was last heard from each connected member.
#[derive(Default)]
pub(super) struct Silence(BTreeMap<NodeId, Heard>);

/// A connection's packet counters, when it last received something.
struct Heard {
    established: Instant,
    received: u64,
    sent: u64,
    silent_checks: u32,
}

impl Silence {
    /// Checks a connection, and returns whether it has been silent for long enough.
    pub(super) fn has_lasted(&mut self, connection: &Connection) -> bool {
        let stats = connection.quic.stats();
        let now = Heard {
            established: connection.established,
            received: stats.udp_rx.datagrams,
            sent: stats.udp_tx.datagrams,
            silent_checks: 0,
        };
        match self.0.get_mut(&connection.peer) {
            Some(last) if (last.established, last.received) == (now.established, now.received) => {
                if now.sent - last.sent >= u64::from(RELAY_UNANSWERED_PACKETS) {
                    last.silent_checks = last.silent_checks.saturating_add(1);
                }
                last.silent_checks >= SILENT_CHECKS
            }
            _ => {
                self.0.insert(connection.peer, now);
                false
            }
        }
    }

    pub(super) fn forget(&mut self, node: NodeId) {
        self.0.remove(&node);
    }
}
