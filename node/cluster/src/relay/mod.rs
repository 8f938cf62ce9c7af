//! Relaying for nodes that cannot be dialled.
//!
//! An edge at its own site is usually behind a router that blocks incoming connections, so it can
//! only dial out. It stays connected to two full members, its relays (`reach`). A node without a
//! connection to it dials it through one of them: the two get their own QUIC connection, with its
//! own TLS, whose packets travel as datagrams on their connections to the relay. Higher layers see
//! no difference: the node has an `address` made of its id, and the `socket` of a second QUIC
//! endpoint carries packets to and from such addresses. The relay can change at any moment, at the
//! cost of a few lost packets.
//!
//! Datagrams are used because a stream would queue packets that QUIC has long since resent, seconds
//! of them on a slow uplink, and block everything behind one lost packet. A full packet does not
//! fit a datagram, and travels in `halves`.

mod address;
pub(crate) mod halves;
mod reach;
pub(crate) mod socket;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use fipple_protocol::NodeId;
use fipple_protocol::peer::Relayed;
use tokio::sync::mpsc;
use tokio::time::Instant;

use self::halves::{Halves, datagrams};
use self::socket::{Ends, Packet};
use super::allowance::{Allowance, Rate};
use super::connection::Connection;
use super::peers::Peers;
use super::registry::{Role, Standing};
use crate::counters::Counter;
use crate::membership::MEMBERS;

pub(super) use address::{address_of, node_at};
pub(super) use reach::{Reach, whereabouts};
pub(super) use socket::{TunnelSocket, tunnel};
use std::time::Duration;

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

/// What one node may send through another in the long run, in bytes a second: 8 Mbit/s are the
/// events of some hundred calls a second, where an edge has few.
pub const RELAY_BYTES_PER_SECOND: u64 = 1_000_000;

/// What it may send at once, in bytes: a page of documents, which fills the link for a quarter of a
/// second.
pub const RELAY_BURST_BYTES: u64 = 256 * 1024;

const RATE: Rate = Rate { per_second: RELAY_BYTES_PER_SECOND, burst: RELAY_BURST_BYTES };

/// What one node sends through this one.
struct Account {
    allowance: Allowance,
    bytes: Counter,
    dropped: Counter,
}

/// Carries packets between this node's socket, its relays, and those whose relay it is, until the
/// node stops.
pub(super) async fn run(peers: Arc<Peers>, ends: Ends, mut arrived: mpsc::Receiver<Arrived>) {
    let Ends { inward, mut outward } = ends;
    let (halves, ways, accounts) = (Halves::default(), BTreeMap::new(), BTreeMap::new());
    let mut relay = Relay { peers, inward, halves, ways, accounts, number: 0 };
    loop {
        tokio::select! {
            biased;
            Some((by, datagram)) = arrived.recv() => relay.take(by, datagram),
            Some((to, packet)) = outward.recv() => relay.send(to, &packet),
            else => return,
        }
    }
}

impl Relay {
    fn take(&mut self, by: NodeId, datagram: Bytes) {
        let Ok(relayed) = minicbor::decode::<Relayed<'_>>(datagram.get(1..).unwrap_or_default())
        else {
            self.account(by).dropped.inc();
            return;
        };
        if relayed.to != self.peers.local() {
            let (from, to) = (relayed.from, relayed.to);
            return self.forward(by, from, to, datagram);
        }
        // Full members are trusted to say for whom they speak, and the handshake proves it.
        if !self.is_full(by) {
            self.account(by).dropped.inc();
            return;
        }
        self.remember(relayed.from, Way { relay: by, unanswered: 0, since: Instant::now() });
        if let Some(packet) = self.halves.add(&relayed) {
            // Where too many wait it is lost, as at any socket.
            let _lost = self.inward.try_send((relayed.from, packet));
        }
    }

    /// Forwards a packet to its destination. The sender may only send in its own name, and within
    /// its allowance.
    fn forward(&mut self, by: NodeId, from: NodeId, to: NodeId, datagram: Bytes) {
        let size_bytes = datagram.len() as u64;
        let may_send = self.is_full(self.peers.local())
            && from == by
            && self.account(by).allowance.take(Instant::now(), size_bytes);
        let connection = self.peers.connection(to).filter(|connection| !connection.is_relayed());
        let is_sent =
            may_send && connection.is_some_and(|connection| connection.send_relayed(datagram));
        let account = self.account(by);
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

    /// What a connected node has sent through this one.
    fn account(&mut self, node: NodeId) -> &mut Account {
        if self.accounts.len() >= MEMBERS && !self.accounts.contains_key(&node) {
            let peers = &self.peers;
            self.accounts.retain(|node, _| peers.connection(*node).is_some());
        }
        let metrics = self.peers.metrics();
        self.accounts.entry(node).or_insert_with(|| {
            let (bytes, dropped) = metrics.relayed_for(node);
            Account { allowance: Allowance::new(RATE, Instant::now()), bytes, dropped }
        })
    }

    fn is_full(&self, node: NodeId) -> bool {
        self.peers.trust().standing(node) == Standing::Enrolled(Role::Full)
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
