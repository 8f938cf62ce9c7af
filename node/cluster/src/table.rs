//! What is known of connections, addresses and dials.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fipple_protocol::NodeId;
use tokio::time::Instant;

use super::clocks::Clocks;
use super::connection::Connection;
use super::relay::{Reach, address_of, node_at};
use super::strangers::is_one_source;
use crate::net::Random;
use crate::peers::DIAL_BACKOFF_MAX;

/// Of two connections between two nodes, those made within this time are two that dialled each
/// other at once.
pub const SIMULTANEOUS_DIAL: Duration = Duration::from_secs(2);

/// The pause after the first dial that failed. It doubles with each further one.
pub const DIAL_BACKOFF_MIN: Duration = Duration::from_millis(250);

/// Addresses that are dialled or wait to be dialled again: those of the largest cluster, and seeds.
pub const DIAL_ADDRESSES: usize = 256;

/// The connections of a node, one to each peer, and what may become some.
#[derive(Default)]
pub(super) struct Table {
    pub(super) connections: BTreeMap<NodeId, Arc<Connection>>,
    /// Where members say that they are.
    pub(super) addresses: BTreeMap<NodeId, SocketAddr>,
    /// How else they are reached.
    pub(super) reach: BTreeMap<NodeId, Reach>,
    pub(super) dials: BTreeMap<SocketAddr, Dial>,
    /// Of connected peers.
    pub(super) clocks: Clocks,
    /// What members report about their disks, this node included.
    pub(super) storage: BTreeMap<NodeId, crate::Storage>,
    /// Who was named as a liar, and when.
    pub(super) accused: BTreeMap<NodeId, Instant>,
    /// Where this node is for others, once it knows.
    pub(super) own_address: Option<SocketAddr>,
}

/// An address that is dialled, or that will not be dialled again just yet.
pub(super) struct Dial {
    pub(super) in_flight: bool,
    pub(super) failures: u32,
    pub(super) retry_at: Instant,
}

impl Table {
    pub(super) fn connection(&self, node: NodeId) -> Option<Arc<Connection>> {
        self.connections.get(&node).filter(|connection| connection.is_open()).cloned()
    }

    /// The connection to the peer that is seen at an address, or else to one that advertises it.
    pub(super) fn connection_at(&self, address: SocketAddr) -> Option<Arc<Connection>> {
        let claimed = self.addresses.iter().filter(|(_, known)| **known == address);
        self.connected_from(address)
            .or_else(|| claimed.filter_map(|(node, _)| self.connection(*node)).next())
    }

    /// The connection to the peer that is seen at an address.
    pub(super) fn connected_from(&self, address: SocketAddr) -> Option<Arc<Connection>> {
        let mut open = self.connections.values().filter(|connection| connection.is_open());
        open.find(|connection| connection.address == address).cloned()
    }

    pub(super) fn dial_in_flight(&self, node: NodeId) -> bool {
        let mut addresses =
            self.addresses.get(&node).copied().into_iter().chain([address_of(node)]);
        addresses.any(|address| self.dials.get(&address).is_some_and(|dial| dial.in_flight))
    }

    /// The dials to an address, if the latest one failed.
    pub(super) fn failed_dial(&self, address: SocketAddr) -> Option<&Dial> {
        self.dials.get(&address).filter(|dial| dial.failures > 0)
    }

    /// Whether a member is not connected, and the latest dial failed.
    pub(super) fn is_out_of_reach(&self, node: NodeId) -> bool {
        let failed = self.addresses.get(&node).and_then(|address| self.failed_dial(*address));
        self.connection(node).is_none() && failed.is_some()
    }

    /// Connections to members and dials under way, but for those that go through other nodes.
    pub(super) fn direct(&self) -> usize {
        let connections = self.connections.values().filter(|connection| !connection.is_relayed());
        let dials = self
            .dials
            .iter()
            .filter(|(address, dial)| dial.in_flight && node_at(**address).is_none());
        connections.count() + dials.count()
    }

    /// Whether a member was seen at this address or next to it.
    pub(super) fn is_member_near(&self, address: SocketAddr) -> bool {
        let connected = self.connections.values().map(|connection| connection.address);
        connected.chain(self.addresses.values().copied()).any(|known| is_one_source(known, address))
    }

    /// Makes room for one more address, at the cost of those that may be dialled again anyway.
    pub(super) fn make_room_for_dial(&mut self, address: SocketAddr, now: Instant) -> bool {
        if self.dials.len() >= DIAL_ADDRESSES && !self.dials.contains_key(&address) {
            self.dials.retain(|_, dial| dial.in_flight || now < dial.retry_at);
        }
        self.dials.len() < DIAL_ADDRESSES || self.dials.contains_key(&address)
    }

    /// Adds a connection; of two the one to close.
    pub(super) fn add(&mut self, local: NodeId, new: &Arc<Connection>) -> Option<Arc<Connection>> {
        // A peer that dialled us is up, so reset its backoff.
        let addresses = [Some(&new.address), self.addresses.get(&new.peer)];
        for address in addresses.into_iter().flatten() {
            if let Some(dial) = self.dials.get_mut(address) {
                dial.retry_at = new.established;
                dial.failures = 0;
            }
        }
        let Some(old) = self.connection(new.peer) else {
            self.connections.insert(new.peer, new.clone());
            return None;
        };
        // Both ends see the same two connections and have to keep the same one: of two that dialled
        // each other, that of the lower id. Otherwise the peer has lost the old one, or it would
        // not have dialled.
        let are_rivals = old.dialled != new.dialled || old.is_relayed() != new.is_relayed();
        let crossed = are_rivals && new.established - old.established < SIMULTANEOUS_DIAL;
        let new_has_lower_dialler = new.dialled == (local < new.peer);
        // A direct connection beats a relayed one, whichever side dialled.
        let old_is_better = match (old.is_relayed(), new.is_relayed()) {
            (true, false) => false,
            (false, true) => true,
            _ => !new_has_lower_dialler,
        };
        if crossed && old_is_better {
            return Some(new.clone());
        }
        self.connections.insert(new.peer, new.clone())
    }

    /// Removes a connection that ended; whether it was the peer's current one.
    pub(super) fn remove(&mut self, ended: &Connection) -> bool {
        let current = self.connections.get(&ended.peer).is_some_and(|current| current.is(ended));
        if current {
            self.connections.remove(&ended.peer);
            self.clocks.forget(ended.peer);
        }
        current
    }
}

impl Dial {
    pub(super) fn new(now: Instant) -> Self {
        Self { in_flight: false, failures: 0, retry_at: now }
    }

    /// Notes a failure and returns how long to wait: twice as long each time, and never two nodes
    /// in step.
    pub(super) fn fail(&mut self, random: &dyn Random) -> Duration {
        let pause =
            DIAL_BACKOFF_MIN.saturating_mul(1 << self.failures.min(16)).min(DIAL_BACKOFF_MAX);
        let mut byte = [0];
        // Without randomness there is no jitter; nothing worse.
        let _no_jitter = random.fill(&mut byte);
        let pause = pause.mul_f64(1.0 - f64::from(byte[0]) / 512.0);
        self.failures += 1;
        self.in_flight = false;
        self.retry_at = Instant::now() + pause;
        pause
    }
}
