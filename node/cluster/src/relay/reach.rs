//! How nodes are reached that cannot be dialled, and how such a node stays within reach.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use fipple_protocol::NodeId;
use fipple_protocol::ownership::{Candidate, ranking};

use super::address::{address_of, node_at};
use crate::connection::Connection;
use crate::facts::Facts;
use crate::facts::RELAYS;
use crate::paths::{Path, Paths};
use crate::peers::Peers;
use crate::registry::Role;

/// Where others reach a node, and where those of its site do. The latter needs no uplink.
///
/// `listen` is where its socket is bound, and `lan` its address on its default route's network. An
/// edge without an advertised address is assumed to be behind a NAT. A full member that listens on
/// all addresses learns its own from a peer.
pub(crate) fn whereabouts(
    node: NodeId,
    role: Role,
    advertised: Option<SocketAddr>,
    listen: SocketAddr,
    lan: Option<IpAddr>,
) -> (Option<SocketAddr>, Option<SocketAddr>) {
    let bound = (!listen.ip().is_unspecified()).then_some(listen);
    let at_site = bound.or(lan.map(|ip| SocketAddr::new(ip, listen.port())));
    match role {
        Role::Full => (advertised.or(bound), at_site),
        Role::Edge => (advertised.or(Some(address_of(node))), at_site),
    }
}

/// How a node is reached, beside its address.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Reach {
    /// The full members through which it is.
    relays: Vec<NodeId>,
    /// Where it listens, if this node may be at the same site.
    at_site: Option<SocketAddr>,
    /// Whether its release has annexes and keepers.
    is_recent: bool,
    /// Its paths to other members, if its release reports them.
    paths: Option<Paths>,
}

impl Reach {
    /// How the node that says `theirs` is reached from the one that says `own`.
    pub(crate) fn of(theirs: &Facts, own: &Facts) -> Self {
        let is_at_site = match (theirs.address.parse(), own.address.parse()) {
            (Ok(there), Ok(here)) if node_at(there).is_some() => {
                node_at(here).is_some() && theirs.zone == own.zone
            }
            // Few routers let machines behind them reach each other at the public address.
            (Ok::<SocketAddr, _>(there), Ok::<SocketAddr, _>(here)) => there.ip() == here.ip(),
            _ => false,
        };
        let is_new = |address: &&String| {
            **address != theirs.address && Some(*address) != own.site_address.as_ref()
        };
        let at_site = theirs.site_address.as_ref().filter(|address| is_at_site && is_new(address));
        Self {
            relays: theirs.relays.clone(),
            paths: theirs.paths.clone(),
            is_recent: theirs.more_switches.is_some(),
            at_site: at_site.and_then(|address| address.parse().ok()),
        }
    }
}

impl Peers {
    /// Remembers how a member says that it is reached.
    pub(crate) fn learn_reach(&self, node: NodeId, reach: Reach) {
        self.lock().reach.insert(node, reach);
    }

    /// Whether a member is known to accept facts with an annex.
    pub(crate) fn takes_annexes(&self, node: NodeId) -> bool {
        self.lock().reach.get(&node).is_some_and(|reach| reach.is_recent)
    }

    /// Where a keeper can dial a member; none if it cannot, or the member's release has no keepers.
    pub(crate) fn addresses_for_keepers(&self, node: NodeId) -> Option<Vec<SocketAddr>> {
        let at_site = self.lock().reach.get(&node).filter(|reach| reach.is_recent)?.at_site;
        let is_direct = |address: &SocketAddr| node_at(*address).is_none();
        let stated = self.address_of(node).filter(is_direct);
        // From outside its NAT, a member is not at the address that it states.
        let in_use = stated.and(self.connection(node)).map(|it| it.address).filter(is_direct);
        let all = [at_site, in_use, stated].into_iter().flatten();
        let mut all: Vec<_> = all.map(|it| (it.ip().to_canonical(), it.port()).into()).collect();
        all.dedup();
        (!all.is_empty()).then_some(all)
    }

    /// The connection to a node that goes through no other. If there is none, a dial is started for
    /// the next time.
    pub(super) fn direct_connection(self: &Arc<Self>, node: NodeId) -> Option<Arc<Connection>> {
        let connection = self.connection(node).filter(|connection| !connection.is_relayed());
        if connection.is_none()
            && let Some(address) =
                self.address_of(node).filter(|address| node_at(*address).is_none())
        {
            self.dial_again(address);
        }
        connection
    }

    /// Whether all these nodes are connected without a relay.
    pub(crate) fn are_connected(&self, nodes: &[NodeId]) -> bool {
        nodes
            .iter()
            .all(|node| self.connection(*node).is_some_and(|connection| !connection.is_relayed()))
    }

    /// The full members through which a node may be reached: those that it names, and the next ones
    /// that this node is connected to.
    pub(super) fn relays_of(&self, node: NodeId) -> Vec<NodeId> {
        let mut relays =
            self.lock().reach.get(&node).map(|reach| reach.relays.clone()).unwrap_or_default();
        let next = self.full_members_for(node).into_iter();
        let next = next.filter(|next| !relays.contains(next) && self.could_relay(*next, node));
        let next: Vec<_> = next.take(RELAYS).collect();
        relays.extend(next);
        relays.retain(|relay| ![node, self.local()].contains(relay));
        relays
    }

    /// Whether a dial through a relay is worth its packets. For a member that is dead it is not.
    pub(crate) fn has_relay_to(&self, node: NodeId) -> bool {
        self.address_of(node).is_some()
            && self.relays_of(node).into_iter().any(|relay| self.are_connected(&[relay]))
    }

    /// Whether a member has a direct connection to this node and, as far as is known, to `to`.
    fn could_relay(&self, relay: NodeId, to: NodeId) -> bool {
        if !self.are_connected(&[relay]) {
            return false;
        }
        let table = self.lock();
        let reported = |by, to| Some(table.reach.get(&by)?.paths.as_ref()?.to(to));
        // The relay's report is the more recent one, because it is connected.
        reported(relay, to).or_else(|| reported(to, relay)).is_none_or(|path| path == Path::Direct)
    }

    /// Dials the members at this node's site. A node that cannot be dialled also keeps connections
    /// to some full members, which are returned.
    pub(crate) fn keep_within_reach(self: &Arc<Self>) -> Vec<NodeId> {
        let at_site = |(node, reach): (&NodeId, &Reach)| Some((*node, reach.at_site?));
        let near: Vec<_> = self.lock().reach.iter().filter_map(at_site).collect();
        for (_, address) in near.into_iter().filter(|(node, _)| !self.are_connected(&[*node])) {
            self.dial_again(address);
        }
        if !self.is_behind_relays() {
            return Vec::new();
        }
        let mut relays = Vec::new();
        for node in self.full_members_for(self.local()) {
            // Those that would be better are dialled on the way.
            relays.extend(self.direct_connection(node).map(|connection| connection.peer));
            if relays.len() == RELAYS {
                break;
            }
        }
        relays
    }

    /// All other full members in a per-node order, so that nodes spread over the relays and peers
    /// can predict which ones a node uses.
    fn full_members_for(&self, node: NodeId) -> Vec<NodeId> {
        let registry = self.trust().registry();
        let registry = registry.borrow();
        let full =
            registry.members().filter(|(id, member)| member.role == Role::Full && *id != node);
        let candidates = full.map(|(node, _)| Candidate { node, weight: 1, in_zone: true });
        ranking(node.as_bytes(), candidates)
    }

    fn is_behind_relays(&self) -> bool {
        self.lock().own_address.and_then(node_at).is_some()
    }
}
