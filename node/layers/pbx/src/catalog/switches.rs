//! The cluster's switches at one moment, whether they are up or not.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use fipple_protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::choices::Choices;
use super::pair::Pair;

/// How a switch came to the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// `fipple up` runs it on this member's machine.
    Managed(NodeId),
    /// `fipple switch add`.
    Added,
    /// `[[switch]]` or `--switch`, on some nodes.
    Configured,
}

/// Where a switch takes SIP, as far as that is known.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Sip {
    /// The profile for trunks and other switches.
    pub trunks: Option<SocketAddr>,
    /// The profile for phones.
    pub phones: Option<SocketAddr>,
    /// Its address on the internet.
    pub public: Option<IpAddr>,
    /// The host that phones are told to use.
    pub phone_host: Option<String>,
    pub tls_port: Option<u16>,
    /// When the address for phones last changed, in Unix milliseconds; 0 if it never has.
    pub moved_ms: u64,
}

impl Sip {
    /// What other switches derive a managed switch's encrypted tie line from: the trunk port, at
    /// the main address. Trunks may be on a network that only a carrier reaches.
    pub fn for_encrypted_ties(&self) -> Option<SocketAddr> {
        self.trunks.map(|trunks| (self.phones.unwrap_or(trunks).ip(), trunks.port()).into())
    }

    /// Whether phones are given the same host and port for both.
    pub(super) fn is_same_for_phones(&self, other: &Self) -> bool {
        let port = |sip: &Self| sip.phones.map(|address| address.port());
        self.phone_host == other.phone_host && port(self) == port(other)
    }
}

/// One of the cluster's switches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    pub name: String,
    pub zone: String,
    pub origin: Origin,
    /// The edge that it belongs to, unless a full member vouches for it. Such a switch is trusted
    /// no more than that edge, whichever node is attached.
    pub edge: Option<NodeId>,
    /// When it came to the cluster, in Unix milliseconds.
    pub since_ms: u64,
    pub sip: Sip,
    pub pair: Option<Pair>,
}

impl Listed {
    /// Whether two switches are at one site. An edge is a branch even if nobody gave it a zone.
    pub fn shares_site(&self, other: &Self) -> bool {
        self.zone == other.zone
            && self.edge.is_some() == other.edge.is_some()
            && (self.edge == other.edge || self.zone != fipple_cluster::DEFAULT_ZONE)
    }

    /// The member on whose machine a managed switch runs, or ran last.
    pub fn home(&self) -> Option<NodeId> {
        match self.origin {
            Origin::Managed(home) => Some(home),
            Origin::Added | Origin::Configured => None,
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Switches {
    pub(super) by_name: BTreeMap<String, Listed>,
    pub observed: super::observed::Observations,
    /// Managed switches that are left out, because another switch has their name.
    pub namesakes: Vec<Listed>,
    pub choices: Choices,
    /// Edges' claims that are left out, because another member puts the switch in another zone.
    pub disputed: Vec<Listed>,
}

impl Switches {
    /// Settles several claims to one name: full members before edges, then by seniority. Of equal
    /// claims, the first that has addresses supplies them.
    pub fn of(mut claims: Vec<Listed>) -> Self {
        // `fipple switch add` may name a switch that some nodes have in their settings.
        claims.sort_by_key(|it| (it.edge.is_some(), it.origin != Origin::Added, it.since_ms));
        let mut all = Self::default();
        for claim in claims {
            match all.by_name.get_mut(&claim.name) {
                None => drop(all.by_name.insert(claim.name.clone(), claim)),
                Some(first) if claim.home().is_some() => {
                    all.namesakes.extend(first.pair_with(claim))
                }
                Some(first) if claim.edge.is_none() || claim.zone == first.zone => {
                    if first.home().is_none() {
                        first.since_ms = first.since_ms.min(claim.since_ms);
                        if first.sip == Sip::default() {
                            first.sip = claim.sip;
                        }
                    }
                }
                Some(_) => all.disputed.push(claim),
            }
        }
        all
    }

    pub fn get(&self, name: &str) -> Option<&Listed> {
        self.by_name.get(name)
    }

    /// All of them, by name.
    pub fn iter(&self) -> impl Iterator<Item = &Listed> {
        self.by_name.values()
    }

    /// The managed switch on a member's machine.
    pub fn managed_by(&self, home: NodeId) -> Option<&Listed> {
        self.iter().find(|switch| switch.home() == Some(home))
    }
}
