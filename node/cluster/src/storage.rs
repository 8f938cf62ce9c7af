//! Which members can store, and who does the work of one that cannot.
//!
//! Such a member's documents go stale, and it loses what it collects. So it gets a duty only if no
//! healthy member is able to do it.

use fipple_protocol::NodeId;

use crate::{Cluster, Member, MemberState};

/// The state of a member's data directory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Storage {
    /// It takes writes.
    #[default]
    Healthy = 0,
    /// It has no space left.
    Full = 1,
    /// It is mounted read-only, or the node lacks permission.
    ReadOnly = 2,
    /// Writes fail for another reason, or hang.
    Failing = 3,
}

impl Storage {
    /// Reads the number in a member's facts. A later release may know more faults.
    pub(super) fn from_code(code: u8) -> Self {
        let mut known = [Self::Healthy, Self::Full, Self::ReadOnly].into_iter();
        known.find(|state| *state as u8 == code).unwrap_or(Self::Failing)
    }

    /// The word for it in REST and in messages.
    pub fn word(self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::Full => "full",
            Self::ReadOnly => "read-only",
            Self::Failing => "failing",
        }
    }
}

/// Keeps the candidates for a duty that are fit for it, unless none would be left.
pub fn prefer<T>(able: &mut Vec<T>, is_fit: impl Fn(&T) -> bool) {
    if able.iter().any(&is_fit) {
        able.retain(is_fit);
    }
}

/// Drops the candidates for a duty that cannot store, unless none would be left.
pub fn prefer_storing<T>(able: &mut Vec<T>, can_store: impl Fn(&T) -> bool) {
    prefer(able, can_store);
}

fn elect(ranking: &[NodeId], storage: impl Fn(NodeId) -> Option<Storage>) -> Option<NodeId> {
    let (first, mut able) = (*ranking.first()?, ranking.to_vec());
    // A release that does not report its storage always expects the first one to do the work.
    able.retain(|node| *node == first || storage(*node).is_some());
    prefer_storing(&mut able, |node| storage(*node).unwrap_or_default() == Storage::Healthy);
    able.first().copied()
}

impl Cluster {
    /// Tells all members the state of this node's data directory.
    pub fn publish_storage(&self, storage: Storage) {
        let publication = &self.inner.publication;
        publication.send_if_modified(|it| std::mem::replace(&mut it.storage, storage) != storage);
    }

    /// What a member has last reported; none if its release does not. A change wakes the receivers
    /// of [`Cluster::members`].
    pub fn storage(&self, node: NodeId) -> Option<Storage> {
        self.inner.peers.lock().storage.get(&node).copied()
    }

    /// Why a member cannot store, if it cannot.
    pub fn storage_fault(&self, node: NodeId) -> Option<Storage> {
        self.storage(node).filter(|storage| *storage != Storage::Healthy)
    }

    /// False if a member has reported that it cannot store.
    pub fn can_store(&self, node: NodeId) -> bool {
        self.storage_fault(node).is_none()
    }

    /// [`prefer_storing`], for work that this node hands to a member.
    pub fn prefer_storing<T>(&self, able: &mut Vec<T>, node: impl Fn(&T) -> NodeId) {
        prefer_storing(able, |candidate| self.can_store(node(candidate)));
    }

    /// The same for a duty that a member takes up unasked, by a ranking that all members share.
    pub fn elect(&self, ranking: &[NodeId]) -> Option<NodeId> {
        elect(ranking, |node| self.storage(node))
    }

    /// The healthy members that are able to relieve this node of a duty; none while it can store.
    pub fn relief(&self, is_able: impl Fn(&Member) -> bool) -> Vec<NodeId> {
        if self.can_store(self.local()) {
            return Vec::new();
        }
        let members = self.members().borrow().clone();
        let alive = members.all.values().filter(|member| member.state == MemberState::Alive);
        alive.filter(|it| self.can_store(it.id) && is_able(it)).map(|it| it.id).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::Storage::{Failing, Full, Healthy};
    use super::*;

    fn elected(states: &[Option<Storage>]) -> Option<u8> {
        let ranking: Vec<_> = (0..).zip(states).map(|(n, _)| NodeId::from_bytes([n; 16])).collect();
        let winner = elect(&ranking, |node| states[usize::from(node.as_bytes()[0])]);
        winner.map(|node| node.as_bytes()[0])
    }

    #[test]
    fn a_duty_passes_only_to_a_healthy_member_that_will_take_it_up() {
        assert_eq!(elected(&[]), None);
        assert_eq!(elected(&[Some(Full), Some(Healthy), Some(Healthy)]), Some(1));
        assert_eq!(elected(&[Some(Full), Some(Failing)]), Some(0));
        assert_eq!(elected(&[Some(Full), None]), Some(0));
        assert_eq!(elected(&[Some(Full), None, Some(Healthy)]), Some(2));
        assert_eq!(elected(&[None, Some(Healthy)]), Some(0));
    }

    #[test]
    fn a_later_releases_fault_is_a_fault() {
        assert_eq!([0, 1, 200].map(Storage::from_code), [Healthy, Full, Failing]);
    }
}
