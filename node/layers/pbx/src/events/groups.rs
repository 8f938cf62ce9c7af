//! Groups of programs that share the work: each event goes to one of a group, at whichever node it
//! listens.

use std::collections::{BTreeMap, BTreeSet};

use fipple_protocol::NodeId;
use fipple_protocol::ownership::{Candidate, owner};
use tokio::time::Instant;

/// How many groups another node can name. It names only those of its own listeners.
const GROUPS_MAX: usize = 10_000;

/// Who belongs to the groups. A group is named after its account, so that tenants cannot join those
/// of others.
#[derive(Default)]
pub(super) struct Groups {
    /// The listeners at this node.
    here: BTreeMap<String, BTreeSet<u64>>,
    /// How many members other nodes have, and until when that counts.
    elsewhere: BTreeMap<NodeId, (Instant, BTreeMap<String, u16>)>,
    /// Whether this node has had a member. Otherwise it need not tell the others.
    is_used: bool,
}

impl Groups {
    pub(super) fn join(&mut self, group: &str, listener: u64) {
        self.here.entry(group.to_owned()).or_default().insert(listener);
        self.is_used = true;
    }

    pub(super) fn leave(&mut self, group: &str, listener: u64) {
        if let Some(members) = self.here.get_mut(group) {
            members.remove(&listener);
            if members.is_empty() {
                self.here.remove(group);
            }
        }
    }

    pub(super) fn is_used(&self) -> bool {
        self.is_used
    }

    /// The groups with members at this node, and how many.
    pub(super) fn sizes(&self) -> BTreeMap<String, u16> {
        let size = |members: &BTreeSet<u64>| u16::try_from(members.len()).unwrap_or(u16::MAX);
        self.here.iter().map(|(group, members)| (group.clone(), size(members))).collect()
    }

    /// Takes note of what another node says.
    pub(super) fn hear(&mut self, from: NodeId, until: Instant, sizes: BTreeMap<String, u16>) {
        if sizes.is_empty() || sizes.len() > GROUPS_MAX {
            self.elsewhere.remove(&from);
        } else {
            self.elsewhere.insert(from, (until, sizes));
        }
    }

    /// Whether an event is for this listener.
    pub(super) fn is_for(
        &self,
        (group, listener): (&str, u64),
        event: &str,
        local: NodeId,
        is_alive: impl Fn(NodeId) -> bool,
    ) -> bool {
        let Some(here) = self.here.get(group) else { return true };
        let now = Instant::now();
        let others =
            self.elsewhere.iter().filter(|(node, (until, _))| *until > now && is_alive(**node));
        let others = others.filter_map(|(node, (_, sizes))| Some((*node, *sizes.get(group)?)));
        let own = (local, u16::try_from(here.len()).unwrap_or(u16::MAX));
        let candidate = |(node, weight)| Candidate { node, weight, in_zone: true };
        if owner(event.as_bytes(), others.chain([own]).map(candidate)) != Some(local) {
            return false;
        }
        let name = |listener: u64| NodeId::from_bytes(u128::from(listener).to_le_bytes());
        let members = here.iter().map(|member| candidate((name(*member), 1)));
        owner(event.as_bytes(), members) == Some(name(listener))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn each_event_is_for_one_member_at_one_node() {
        let nodes = [1, 2, 3].map(|byte| NodeId::from_bytes([byte; 16]));
        let mut all: Vec<Groups> = nodes.iter().map(|_| Groups::default()).collect();
        let listeners = [(0, 1), (0, 2), (1, 1), (2, 7)];
        listeners.iter().for_each(|(node, listener)| all[*node].join("a/g", *listener));
        let until = Instant::now() + Duration::from_secs(9);
        for (from, node) in nodes.iter().enumerate() {
            let sizes = all[from].sizes();
            for other in all.iter_mut().enumerate().filter(|(to, _)| *to != from) {
                other.1.hear(*node, until, sizes.clone());
            }
        }
        let takers = |event: &str, dead: Option<usize>| {
            let is_alive = |node| dead.is_none_or(|dead| node != nodes[dead]);
            let takes = |(node, listener): &&(usize, u64)| {
                Some(*node) != dead
                    && all[*node].is_for(("a/g", *listener), event, nodes[*node], is_alive)
            };
            listeners.iter().filter(takes).copied().collect::<Vec<_>>()
        };
        let mut served = BTreeSet::new();
        for number in 0..100 {
            let event = format!("1800000000000-{number}-call");
            let taker = takers(&event, None);
            assert_eq!((taker.len(), takers(&event, Some(1)).len()), (1, 1), "{event}");
            served.extend(taker);
        }
        assert_eq!(served.len(), listeners.len(), "everybody gets some");
    }
}
