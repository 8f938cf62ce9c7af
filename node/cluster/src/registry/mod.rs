//! The cluster's enrolled members, whether they are up or not.
//!
//! The registry is a grow-only set of [`Statement`]s, each signed by its author. Members pass them
//! on in any order, and nodes with the same set reach the same [judgement]. It is not a document,
//! for three reasons: documents are trusted by author, which the registry decides; a later edit
//! must not undo a revocation; and the handshake consults it without waiting for a disk.

pub(crate) mod book;
mod judgement;
pub(crate) mod statement;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use fipple_protocol::NodeId;
use minicbor::{Decode, Encode};

use super::identity::node_id;

pub(crate) use book::{Book, Merged, NO_ROOM, REGISTRY_FILE};
pub use statement::Exclusion;
pub(crate) use statement::{PublicKey, Signed, Statement};

/// What a member may do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode, serde::Deserialize)]
#[cbor(index_only)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// It holds the keys of the cluster's certificate authority, and lets others in.
    #[default]
    #[n(0)]
    Full,
    /// It runs at a site of its own, serves the switches of its zone, and cannot admit nodes.
    #[n(1)]
    Edge,
}

impl Role {
    /// The word for it in REST, on the command line and in certificates.
    pub fn word(self) -> &'static str {
        match self {
            Self::Full => "full",
            Self::Edge => "edge",
        }
    }

    /// The role with this [`word`](Self::word).
    pub fn from_word(word: &str) -> Option<Self> {
        [Self::Full, Self::Edge].into_iter().find(|role| role.word() == word)
    }
}

/// The membership, according to the statements that this node has.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Registry {
    members: BTreeMap<NodeId, Enrolled>,
    excluded: BTreeMap<NodeId, Exclusion>,
    authorities: Vec<AuthorityKey>,
    voices: BTreeMap<PublicKey, Voice>,
}

/// The owner of a signing key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Voice {
    /// Of a full member that was excluded, or of its operator.
    Former,
    /// Of a full member, or of its operator.
    Member,
}

/// A member as it was let in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Enrolled {
    /// Its public key.
    pub(crate) key: PublicKey,
    /// What it may do.
    pub role: Role,
    /// The only zone that it may join; none for any.
    pub zone: Option<String>,
    /// What its operator called it then.
    pub name: String,
    /// When it was admitted, in Unix milliseconds by the admitting member's clock.
    pub enrolled_at_ms: u64,
    /// Who let it in.
    pub enrolled_by: NodeId,
}

/// A certificate authority of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct AuthorityKey {
    /// The highest issues certificates.
    pub(crate) number: u32,
    /// Its public key.
    pub(crate) key: PublicKey,
    /// When it was made, in Unix milliseconds.
    pub(crate) since_ms: u64,
}

/// A node's membership status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It is a member.
    Enrolled(Role),
    /// It is a former member.
    Excluded(Exclusion),
    /// No member has admitted it, as far as this node knows.
    Unknown,
}

impl Registry {
    /// A registry with these members, without the statements that admit them: for tests.
    pub fn of(members: &[(PublicKey, Role)]) -> Self {
        let enrolled = |&(key, role): &(PublicKey, Role)| {
            let node = crate::node_id(&key);
            let (zone, name, enrolled_at_ms) = (None, String::new(), 0);
            (node, Enrolled { key, role, zone, name, enrolled_at_ms, enrolled_by: node })
        };
        let full = members.iter().filter(|(_, role)| *role == Role::Full);
        let voices = full.map(|(key, _)| (*key, Voice::Member)).collect();
        Self { members: members.iter().map(enrolled).collect(), voices, ..Self::default() }
    }

    /// The membership status of a node.
    pub fn standing(&self, node: NodeId) -> Standing {
        match (self.excluded.get(&node), self.members.get(&node)) {
            (Some(reason), _) => Standing::Excluded(*reason),
            (None, Some(enrolled)) => Standing::Enrolled(enrolled.role),
            (None, None) => Standing::Unknown,
        }
    }

    /// All who belong.
    pub fn members(&self) -> impl Iterator<Item = (NodeId, &Enrolled)> {
        self.members.iter().map(|(node, enrolled)| (*node, enrolled))
    }

    /// A member, if it is one.
    pub fn member(&self, node: NodeId) -> Option<&Enrolled> {
        self.members.get(&node)
    }

    /// The excluded nodes, with the reasons.
    pub fn excluded(&self) -> impl Iterator<Item = (NodeId, Exclusion)> {
        self.excluded.iter().map(|(node, reason)| (*node, *reason))
    }

    /// The certificate authorities that there ever were, the newest last.
    pub(crate) fn authorities(&self) -> &[AuthorityKey] {
        &self.authorities
    }

    /// What names each certificate authority, as the first part of a join token does, and when it
    /// was made, in Unix milliseconds; the newest last.
    pub fn authority_ids(&self) -> impl Iterator<Item = (NodeId, u64)> {
        self.authorities.iter().map(|authority| (node_id(&authority.key), authority.since_ms))
    }

    /// Whether certificates from this authority are trusted. The newest and its predecessor are, so
    /// that a node that missed the rotation is not locked out.
    pub(crate) fn trusts(&self, key: &PublicKey) -> bool {
        let mut numbers: Vec<_> =
            self.authorities.iter().map(|authority| authority.number).collect();
        numbers.dedup();
        let oldest = numbers.iter().rev().nth(1).or(numbers.last()).copied().unwrap_or_default();
        self.authorities.iter().any(|authority| authority.key == *key && authority.number >= oldest)
    }
}
