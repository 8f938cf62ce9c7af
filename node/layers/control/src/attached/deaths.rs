//! The times at which this node learned that other nodes had died.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use fipple_cluster::net::Locked;
use fipple_cluster::{MemberState, Members};
use fipple_protocol::NodeId;
use tokio::time::Instant;

use super::peers::Peers;

/// For each member that is down, the time at which this node learned of it.
#[derive(Debug, Default)]
pub(crate) struct Deaths {
    since: Mutex<BTreeMap<NodeId, Instant>>,
}

impl Deaths {
    /// Records every death until the cluster shuts down.
    pub(crate) async fn watch(self: Arc<Self>, peers: Arc<dyn Peers>) {
        let mut members = peers.members();
        loop {
            let view = members.borrow_and_update().clone();
            self.note(&view, Instant::now());
            if members.changed().await.is_err() {
                return;
            }
        }
    }

    /// When a node died, if it did.
    pub(super) fn of(&self, node: NodeId) -> Option<Instant> {
        self.since.locked().get(&node).copied()
    }

    fn note(&self, members: &Members, now: Instant) {
        let is_down =
            |node: &NodeId| members.all.get(node).is_some_and(|one| one.state == MemberState::Down);
        let mut since = self.since.locked();
        since.retain(|node, _| is_down(node));
        for node in members.all.keys().filter(|node| is_down(node)) {
            since.entry(*node).or_insert(now);
        }
    }
}
