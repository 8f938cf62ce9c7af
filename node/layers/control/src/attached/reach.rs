//! Which owners of calls the attached node reaches.
//!
//! Two nodes can lose contact with each other while a third reaches both. All members then count as
//! alive, but an owner on the other side cannot send its steps, and its callers would wait in
//! silence. So the attached node asks the owners regularly, and gives the calls of those that do
//! not answer to others.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use fipple_cluster::net::Locked;
use fipple_cluster::{MemberState, Members};
use fipple_protocol::NodeId;
use fipple_protocol::peer::{Refusal, Request, Response};
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval};

use super::switch::Switch;

/// How often the owners are asked, in milliseconds.
pub const OWNERS_ASKED_MS: u64 = 2_000;

/// How long an owner may take to answer, in milliseconds.
pub const OWNER_ANSWER_MS: u64 = 1_500;

/// After so many unanswered requests in a row, an owner is out of reach. On a bad link, one is
/// easily lost.
pub const OWNER_MISSED_MAX: u32 = 2;

/// How many requests in a row each owner has left unanswered.
#[derive(Debug)]
pub(crate) struct OwnerReach(Mutex<BTreeMap<NodeId, u32>>);

impl OwnerReach {
    /// All owners answer.
    pub(crate) const fn new() -> Self {
        Self(Mutex::new(BTreeMap::new()))
    }

    /// Whether a node does not answer.
    pub(super) fn has_lost(&self, node: NodeId) -> bool {
        self.missed().get(&node).is_some_and(|missed| *missed >= OWNER_MISSED_MAX)
    }

    /// Notes whether a node has answered a request.
    pub(super) fn note(&self, node: NodeId, response: &Response) {
        let is_silent = matches!(
            response,
            Response::Refused(Refusal::TimedOut { .. } | Refusal::Unreachable { .. })
        );
        let mut missed = self.missed();
        if !is_silent {
            missed.remove(&node);
            return;
        }
        let count = missed.entry(node).or_default();
        *count = count.saturating_add(1);
        if *count == OWNER_MISSED_MAX {
            tracing::warn!(
                %node,
                "cannot reach a node that is alive, so other nodes take over its calls"
            );
        }
    }

    fn missed(&self) -> MutexGuard<'_, BTreeMap<NodeId, u32>> {
        self.0.locked()
    }
}

/// Polls the live owners of the switch's calls, and those that were unreachable. Runs until it is
/// dropped.
pub(crate) async fn watch_owners(switch: Arc<Switch>) {
    let mut due = interval(Duration::from_millis(OWNERS_ASKED_MS));
    due.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        due.tick().await;
        let members = switch.peers.members().borrow().clone();
        switch.reach.missed().retain(|node, _| is_alive(&members, *node));
        let mut asked: BTreeSet<NodeId> = switch.reach.missed().keys().copied().collect();
        asked.extend(switch.table().owners());
        let mut asking = JoinSet::new();
        let others = asked.into_iter().filter(|node| *node != switch.peers.local());
        for node in others.filter(|node| is_alive(&members, *node)) {
            let switch = switch.clone();
            asking.spawn(async move {
                // The answer is empty, and therefore cheap.
                let request = Request::Trace { call: String::new() };
                let deadline = Duration::from_millis(OWNER_ANSWER_MS);
                switch.reach.note(node, &switch.peers.request(node, request, deadline).await);
            });
        }
        while asking.join_next().await.is_some() {}
    }
}

fn is_alive(members: &Members, node: NodeId) -> bool {
    members.all.get(&node).is_some_and(|member| member.state == MemberState::Alive)
}
