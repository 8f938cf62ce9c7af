//! What a keeper knows about the members: who belongs, and where to dial them.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use fipple_protocol::NodeId;
use fipple_protocol::ownership::{Candidate, ranking};
use minicbor::bytes::ByteVec;
use minicbor::{Decode, Encode};

use super::may_control;
use crate::Cluster;
use crate::registry::{Book, Role, Standing};

/// The addresses kept for one member: a local and a public one, before and after a move.
const ADDRESSES_MAX: usize = 4;

/// A member that takes keepers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Contact {
    #[n(0)]
    addresses: Vec<SocketAddr>,
    /// Whether it is in the keeper's zone.
    #[n(1)]
    is_near: bool,
    #[n(2)]
    #[cbor(default)]
    cannot_store: bool,
}

/// What a member tells a keeper.
#[derive(Encode, Decode)]
pub(super) struct Briefing {
    #[n(0)]
    statements: Vec<ByteVec>,
    #[n(1)]
    contacts: BTreeMap<NodeId, Contact>,
}

impl Briefing {
    pub(super) fn new(statements: Vec<Vec<u8>>, contacts: BTreeMap<NodeId, Contact>) -> Self {
        Self { statements: statements.into_iter().map(Into::into).collect(), contacts }
    }
}

impl Cluster {
    /// Whether a member's role and release let it stand by for the managed switch of `home`.
    pub fn can_stand_by(&self, member: NodeId, home: NodeId) -> bool {
        let may = may_control(&self.registry().borrow(), member, home);
        may && (member == self.local() || self.inner.peers.addresses_for_keepers(member).is_some())
    }

    /// The other members that the keeper of `home` could dial.
    pub(super) fn contacts_for(&self, home: NodeId) -> BTreeMap<NodeId, Contact> {
        let members = self.members().borrow().clone();
        let zone = members.all.get(&home).map(|home| &home.zone);
        let contacts = members.all.values().filter_map(|member| {
            let addresses = self.inner.peers.addresses_for_keepers(member.id)?;
            let (is_near, cannot_store) = (zone == Some(&member.zone), !self.can_store(member.id));
            Some((member.id, Contact { addresses, is_near, cannot_store }))
        });
        contacts.collect()
    }
}

pub(super) struct Roster {
    home: NodeId,
    book: Book,
    contacts: BTreeMap<NodeId, Contact>,
}

impl Roster {
    pub(super) fn new(home: NodeId, founder: NodeId) -> Self {
        Self { home, book: Book::new("", founder), contacts: BTreeMap::new() }
    }

    /// Statements are signed, so anybody may bring them. Addresses are not, and an edge could use
    /// wrong ones to keep the news of its revocation away.
    pub(super) fn learn(&mut self, from: NodeId, briefing: Briefing) {
        self.book.merge(0, briefing.statements.iter().map(|signed| signed.as_slice()));
        let registry = self.book.registry();
        if from == self.home || registry.standing(from) == Standing::Enrolled(Role::Full) {
            for (member, Contact { addresses, is_near, cannot_store }) in briefing.contacts {
                let known = self.contacts.entry(member).or_default();
                known.addresses.retain(|address| !addresses.contains(address));
                known.addresses.splice(..0, addresses);
                known.addresses.truncate(ADDRESSES_MAX);
                known.cannot_store = cannot_store;
                known.is_near = if from == self.home { is_near } else { known.is_near || is_near };
            }
        }
        self.contacts.retain(|member, _| may_control(registry, *member, self.home));
    }

    /// The members that may control the switch, those of its zone first. Each keeper has another
    /// order, which spreads the switches over the members.
    pub(super) fn ranking(&self) -> Vec<NodeId> {
        let candidates = self.contacts.iter().map(|(node, contact)| Candidate {
            node: *node,
            weight: 1,
            in_zone: contact.is_near,
        });
        let mut ranking = ranking(self.home.as_bytes(), candidates);
        // Last, not left out: the keeper may reach no other.
        ranking.sort_by_key(|node| self.contacts.get(node).is_some_and(|it| it.cannot_store));
        ranking
    }

    pub(super) fn addresses(&self, member: NodeId) -> Vec<SocketAddr> {
        self.contacts.get(&member).map(|contact| contact.addresses.clone()).unwrap_or_default()
    }

    /// All of it, for the next keeper.
    pub(super) fn to_briefing(&self) -> Briefing {
        Briefing::new(self.book.all().map(<[u8]>::to_vec).collect(), self.contacts.clone())
    }
}
