//! The cluster's metrics.

use fipple_protocol::NodeId;
use fipple_protocol::peer::StreamKind;
use prometheus_client::registry::Registry;

use super::{MemberState, Members};
use crate::counters::{Counter, Family, Gauge};

/// Label names and their values.
type Labels<const N: usize> = [(&'static str, &'static str); N];

/// The cluster's counters and gauges.
#[derive(Debug, Default)]
pub struct Metrics {
    /// Peers with a connection.
    pub peers_connected: Gauge,
    /// Handshakes that ended well, dialled or accepted.
    pub handshakes: Counter,
    /// Handshake attempts by strangers that were ignored because of the per-address or the total
    /// limit.
    pub handshakes_ignored: Counter,
    /// Dials that failed.
    pub dials_failed: Counter,
    /// Requests to peers that wait for their answers.
    pub requests_in_flight: Gauge,
    /// Call events for which there was no room or no connection.
    pub events_overflowed: Counter,
    /// Facts that were not believed: a wrong signature, or another's.
    pub facts_refused: Counter,
    /// Handshakes with nodes that are no members, or could not show that they are.
    pub distrusted: Counter,
    /// Questions at the door: newcomers, and members that need a new certificate.
    pub doors_opened: Counter,
    /// Statements about who belongs that were refused.
    pub statements_refused: Counter,
    /// Messages of a kind that this version does not know.
    pub messages_unknown: Counter,
    /// How often this node found a member down, or was notified that one is.
    pub members_lost: Counter,
    /// Connections that were closed because the peer broke the protocol.
    pub malformed: Counter,
    /// Bytes of large messages that have been sent so far, finished or not.
    pub transfer_bytes_sent: Counter,
    /// The same for those that have been received.
    pub transfer_bytes_received: Counter,
    members: Family<Labels<1>, Gauge>,
    frames: Family<Labels<2>, Counter>,
    bytes: Family<Labels<2>, Counter>,
    relayed_bytes: Family<NodeLabel, Counter>,
    relay_drops: Family<NodeLabel, Counter>,
}

/// The node whose packets they were.
type NodeLabel = [(&'static str, String); 1];

impl Metrics {
    /// Adds them to what `GET /metrics` answers.
    pub fn register(&self, registry: &mut Registry) {
        let mut gauge =
            |name: &str, help: &str, gauge: &Gauge| registry.register(name, help, gauge.clone());
        gauge(
            "fipple_peers_connected",
            "Members with a connection to this node",
            &self.peers_connected,
        );
        gauge(
            "fipple_requests_in_flight",
            "Requests to members that have no answer yet",
            &self.requests_in_flight,
        );
        let mut counter = |name: &str, help: &str, counter: &Counter| {
            registry.register(name, help, counter.clone())
        };
        counter(
            "fipple_handshakes",
            "Successful connections between nodes, in either direction",
            &self.handshakes,
        );
        counter(
            "fipple_handshakes_ignored",
            "Connection attempts from unknown machines, dropped because there were too many",
            &self.handshakes_ignored,
        );
        counter(
            "fipple_dials_failed",
            "Failed attempts to connect to a member",
            &self.dials_failed,
        );
        counter(
            "fipple_events_overflowed",
            "Call events that could not be queued for a member",
            &self.events_overflowed,
        );
        counter("fipple_members_lost", "Number of times a member went down", &self.members_lost);
        counter(
            "fipple_facts_refused",
            "Facts about members that this node rejected, for example because of a bad signature",
            &self.facts_refused,
        );
        counter(
            "fipple_peers_distrusted",
            "Connections from nodes that could not prove that they are members",
            &self.distrusted,
        );
        counter(
            "fipple_doors_opened",
            "Requests from nodes to join or to get a new certificate",
            &self.doors_opened,
        );
        counter(
            "fipple_statements_refused",
            "Membership changes that this node rejected",
            &self.statements_refused,
        );
        counter(
            "fipple_peer_messages_unknown",
            "Messages from other nodes that only a later version understands",
            &self.messages_unknown,
        );
        counter(
            "fipple_peers_malformed",
            "Connections closed because the other node violated the protocol",
            &self.malformed,
        );
        registry.register("fipple_members", "Members by state", self.members.clone());
        registry.register(
            "fipple_peer_frames",
            "Messages sent to and received from other nodes",
            self.frames.clone(),
        );
        registry.register(
            "fipple_peer_bytes",
            "Bytes sent to and received from other nodes",
            self.bytes.clone(),
        );
        registry.register(
            "fipple_relayed_bytes",
            "Bytes that this node relayed for another member",
            self.relayed_bytes.clone(),
        );
        registry.register(
            "fipple_relay_drops",
            "Packets that this node did not forward: too many, or destination not connected",
            self.relay_drops.clone(),
        );
    }

    /// The counters of what is relayed for a node: bytes, and packets that were dropped.
    pub(super) fn relayed_for(&self, node: NodeId) -> (Counter, Counter) {
        let label = [("node", node.to_string())];
        (self.relayed_bytes.get_or_create(&label), self.relay_drops.get_or_create(&label))
    }

    pub(super) fn sent(&self, kind: StreamKind, frames: usize, bytes: usize) {
        self.count("sent", kind, frames, bytes);
    }

    pub(super) fn received(&self, kind: StreamKind, frames: usize, bytes: usize) {
        self.count("received", kind, frames, bytes);
    }

    fn count(&self, direction: &'static str, kind: StreamKind, frames: usize, bytes: usize) {
        let stream = match kind {
            StreamKind::Control => "control",
            StreamKind::CallEvents => "call_events",
            StreamKind::Documents => "documents",
            StreamKind::Bulk => "bulk",
        };
        let labels = [("direction", direction), ("stream", stream)];
        self.frames.get_or_create(&labels).inc_by(frames as u64);
        self.bytes.get_or_create(&labels).inc_by(bytes as u64);
    }

    /// Recounts the members. An enrolled member that has not been heard since this node started
    /// counts as down.
    pub(super) fn count_members(&self, members: &Members, enrolled: usize) {
        let unheard = enrolled.saturating_sub(members.all.len());
        for state in MemberState::ALL {
            let heard = members.all.values().filter(|member| member.state == state).count();
            let count = heard + if state == MemberState::Down { unheard } else { 0 };
            self.members.get_or_create(&[("state", state.word())]).set(count as u64);
        }
    }
}
