//! Relaying between members that have no direct path.
//!
//! A node dials such a member through a full member that is connected to both. The two get their
//! own QUIC connection, with its own TLS, whose packets travel as datagrams on their connections to
//! the relay. Higher layers see no difference: each node has an `address` made of its id, and the
//! `socket` of a second QUIC endpoint carries packets to and from such addresses. The relay can
//! change at any moment, at the cost of a few lost packets.
//!
//! An edge behind NAT states that address as its own, and stays connected to two relays (`reach`).
//! For any other member, it is the `fallback` when a dial fails, or a connection ends in `silence`.
//!
//! Datagrams are used because a stream would queue packets that QUIC has long since resent, seconds
//! of them on a slow uplink, and block everything behind one lost packet. A full packet does not
//! fit a datagram, and travels in `halves`.

mod address;
pub(crate) mod budget;
pub(crate) mod fallback;
pub(crate) mod halves;
mod reach;
pub(crate) mod silence;
pub(crate) mod socket;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fipple_protocol::NodeId;
use fipple_protocol::peer::Relayed;
use tokio::sync::mpsc;
use tokio::time::Instant;

use self::budget::{Budget, SHARED};
use self::halves::{Halves, datagrams};
use self::socket::{Ends, Packet};
use super::allowance::Allowance;
use super::connection::Connection;
use super::peers::Peers;
use super::registry::{Role, Standing};
use crate::counters::Counter;
use crate::membership::MEMBERS;

pub(super) use address::{address_of, node_at};
pub(super) use reach::{Reach, whereabouts};
pub(super) use socket::{TunnelSocket, tunnel};

/// Another relay is tried once a node has been silent for this long and several packets went
/// unanswered; one is not enough, because the last packet often needs no answer. QUIC resends the
/// first packet of a handshake after 0.3 and 0.9 s.
pub const RELAY_SILENCE: Duration = Duration::from_millis(500);

/// See [`RELAY_SILENCE`].
pub const RELAY_UNANSWERED_PACKETS: u32 = 2;

/// A datagram with a relayed packet, and who brought it.
pub(super) type Arrived = (NodeId, Bytes);

/// What this node relays for others, and how its own packets go.
struct Relay {
    peers: Arc<Peers>,
    inward: mpsc::Sender<Packet>,
    halves: Halves,
    ways: BTreeMap<NodeId, Way>,
    accounts: BTreeMap<NodeId, Account>,
    /// What all senders together have left.
    shared: Allowance,
    /// The number of the last packet that this node sent.
    number: u32,
}

/// The way to a node.
struct Way {
    relay: NodeId,
    /// Packets that went this way since the node was last heard.
    unanswered: u32,
    /// When the first of them did.
    since: Instant,
}

/// What one node sends through this one.
struct Account {
    budget: Budget,
    bytes: Counter,
    dropped: Counter,
}

/// Carries packets between this node's socket, its relays, and those whose relay it is, until the
/// node stops.
pub(super) async fn run(peers: Arc<Peers>, ends: Ends, mut arrived: mpsc::Receiver<Arrived>) {
    let Ends { inward, mut outward } = ends;
    let mut relay = Relay {
        peers,
        inward,
        halves: Halves::default(),
        ways: BTreeMap::new(),
        accounts: BTreeMap::new(),
        shared: Allowance::new(SHARED, Instant::now()),
        number: 0,
    };
    loop {
        tokio::select! {
            // Others decide how much arrives, so this node's own packets go first.
            biased;
            Some((to, packet)) = outward.recv() => relay.send(to, &packet),
            Some((by, datagram)) = arrived.recv() => relay.take(by, datagram),
            else => return,
        }
    }
}

impl Relay {
    fn take(&mut self, by: NodeId, datagram: Bytes) {
        let Ok(relayed) = minicbor::decode::<Relayed<'_>>(datagram.get(1..).unwrap_or_default())
        else {
            return self.count_dropped(by);
        };
        if relayed.to != self.peers.local() {
            let (from, to) = (relayed.from, relayed.to);
            return self.forward(by, from, to, datagram);
        }
        // Full members are trusted to say for whom they speak, and the handshake proves it.
        if !self.is_full(by) {
            return self.count_dropped(by);
        }
        self.remember(relayed.from, Way { relay: by, unanswered: 0, since: Instant::now() });
        if let Some(packet) = self.halves.add(&relayed) {
            // Where too many wait it is lost, as at any socket.
            let _lost = self.inward.try_send((relayed.from, packet));
        }
    }

    /// Forwards a packet to its destination. The sender may only send in its own name, and within
    /// its budget.
    fn forward(&mut self, by: NodeId, from: NodeId, to: NodeId, datagram: Bytes) {
        let size_bytes = datagram.len() as u64;
        let is_allowed = self.is_full(self.peers.local()) && from == by;
        let connection = self.peers.connection(to).filter(|connection| !connection.is_relayed());
        let account = Account::of(by, &mut self.accounts, &self.peers);
        let is_sent = connection.is_some_and(|connection| {
            is_allowed
                && account.budget.take(Instant::now(), size_bytes, &mut self.shared)
                && connection.send_relayed(datagram)
        });
        if is_sent {
            account.bytes.inc_by(size_bytes);
        } else {
            account.dropped.inc();
        }
    }

    /// Sends a packet of this node. Without a way it is lost, and QUIC sends it again.
    fn send(&mut self, to: NodeId, packet: &[u8]) {
        let Some(connection) = self.connection_towards(to) else { return };
        self.number = self.number.wrapping_add(1);
        for datagram in datagrams(self.peers.local(), to, self.number, packet) {
            connection.send_relayed(datagram);
        }
    }

    /// The connection to the relay through which the node was last heard; the next one's if nothing
    /// comes back that way.
    fn connection_towards(&mut self, to: NodeId) -> Option<Arc<Connection>> {
        let now = Instant::now();
        let last = self.ways.get_mut(&to);
        let last_relay = last.as_ref().map(|way| way.relay);
        if let Some(way) = last.filter(|way| !way.is_silent(now))
            && let Some(connection) = self.peers.direct_connection(way.relay)
        {
            way.count(now);
            return Some(connection);
        }
        let relays = self.peers.relays_of(to);
        let after_last =
            relays.iter().position(|relay| Some(*relay) == last_relay).map_or(0, |at| at + 1);
        let in_turn = relays.iter().cycle().skip(after_last).take(relays.len());
        let connection = in_turn.copied().find_map(|relay| self.peers.direct_connection(relay))?;
        self.remember(to, Way { relay: connection.peer, unanswered: 1, since: now });
        Some(connection)
    }

    fn remember(&mut self, node: NodeId, way: Way) {
        if self.ways.len() >= MEMBERS && !self.ways.contains_key(&node) {
            // Whichever it was: its way is found again.
            self.ways.pop_first();
        }
        self.ways.insert(node, way);
    }

    fn count_dropped(&mut self, by: NodeId) {
        Account::of(by, &mut self.accounts, &self.peers).dropped.inc();
    }

    fn is_full(&self, node: NodeId) -> bool {
        self.peers.trust().standing(node) == Standing::Enrolled(Role::Full)
    }
}

impl Account {
    /// The account of a connected node.
    fn of<'a>(node: NodeId, all: &'a mut BTreeMap<NodeId, Self>, peers: &Peers) -> &'a mut Self {
        if all.len() >= MEMBERS && !all.contains_key(&node) {
            all.retain(|node, _| peers.connection(*node).is_some());
        }
        all.entry(node).or_insert_with(|| {
            let (bytes, dropped) = peers.metrics().relayed_for(node);
            Self { budget: Budget::new(Instant::now()), bytes, dropped }
        })
    }
}

impl Way {
    fn is_silent(&self, now: Instant) -> bool {
        self.unanswered >= RELAY_UNANSWERED_PACKETS && now - self.since >= RELAY_SILENCE
    }

    fn count(&mut self, now: Instant) {
        if self.unanswered == 0 {
            self.since = now;
        }
        self.unanswered = self.unanswered.saturating_add(1);
    }
}
