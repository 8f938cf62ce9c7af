//! Decides when a node checks the second copies of its data. What a check does is up to the store:
//! the journal and the media files each have a [`Repairer`].

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use async_trait::async_trait;
use fipple_cluster::net::Locked;
use fipple_cluster::{Cluster, MemberState, REPAIR_DELAY, Role};
use fipple_protocol::NodeId;
use futures_util::FutureExt;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use crate::Error;

/// A full member, up or not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaHolder {
    pub node: NodeId,
    pub zone: String,
    pub is_up: bool,
    /// Whether it has been down for [`REPAIR_DELAY`], so that its copies are replaced.
    pub is_overdue: bool,
    pub takes_copies: bool,
    pub is_draining: bool,
    /// A member that has restarted may have lost files.
    pub started_at_ms: u64,
}

/// Since when members have been missing.
#[derive(Default)]
pub struct Absences(BTreeMap<NodeId, Instant>);

impl Absences {
    /// Notes that a member is missing, unless that is known.
    pub fn note(&mut self, node: NodeId) {
        self.0.entry(node).or_insert_with(Instant::now);
    }

    /// Forgets all but these members.
    pub fn retain(&mut self, is_missing: &dyn Fn(NodeId) -> bool) {
        self.0.retain(|node, _| is_missing(*node));
    }

    pub fn has_lasted(&self, node: NodeId, time: Duration) -> bool {
        self.0.get(&node).is_some_and(|since| since.elapsed() >= time)
    }

    fn next_overdue(&self) -> Option<Instant> {
        let all = self.0.values().map(|since| *since + REPAIR_DELAY);
        all.filter(|overdue| *overdue > Instant::now()).min()
    }
}

/// How much a round checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Round {
    Full,
    Sample,
}

#[async_trait]
pub trait Repairer: Send {
    /// Checks copies, and makes those that are missing. Returns false if a full round should
    /// follow soon.
    async fn repair(&mut self, round: Round) -> Result<bool, Error>;
}

/// The times of one store's rounds.
pub struct Schedule {
    /// What is repaired, for the node's log.
    pub subject: &'static str,
    /// The pause before each round. Changes of membership come in bursts, which one should cover.
    pub settling: Duration,
    /// The time between full rounds, unless something prompts one.
    pub interval: Duration,
    /// The time between samples, for a store whose full rounds are expensive.
    pub sample_interval: Option<Duration>,
    /// The pause after a round that has left something undone. It doubles up to the maximum.
    pub retry_pause: Duration,
    pub retry_pause_max: Duration,
    /// The shortest pause after this node's own disk has failed.
    pub error_pause: Duration,
}

/// Runs one store's rounds.
#[derive(Default)]
pub struct Scheduler {
    prompted: Notify,
    down: Mutex<Absences>,
}

impl Scheduler {
    /// Has a full round start soon, after the one in progress.
    pub fn prompt(&self) {
        self.prompted.notify_one();
    }

    /// Runs rounds until it is canceled. The first one is full.
    pub async fn run(&self, schedule: &Schedule, repairer: &mut dyn Repairer) {
        let mut full_due = Instant::now();
        let mut retry_pause = schedule.retry_pause;
        loop {
            sleep(schedule.settling).await;
            let is_prompted = self.prompted.notified().now_or_never().is_some();
            let is_full = is_prompted || Instant::now() >= full_due;
            let round = if is_full { Round::Full } else { Round::Sample };
            let retry_after = match repairer.repair(round).await {
                Ok(true) => None,
                Ok(false) => Some(retry_pause),
                Err(error) => {
                    let subject = schedule.subject;
                    tracing::warn!(%error, "cannot check the copies of {subject}, retrying");
                    Some(retry_pause.max(schedule.error_pause))
                }
            };
            let now = Instant::now();
            match (round, retry_after) {
                (Round::Full, None) => {
                    full_due = now + schedule.interval;
                    retry_pause = schedule.retry_pause;
                }
                (Round::Full, Some(pause)) => {
                    full_due = now + pause;
                    retry_pause = schedule.retry_pause_max.min(2 * retry_pause);
                }
                (Round::Sample, None) => {}
                (Round::Sample, Some(pause)) => full_due = full_due.min(now + pause),
            }
            let due = schedule.sample_interval.map_or(full_due, |pause| full_due.min(now + pause));
            if timeout_at(due, self.prompted.notified()).await.is_ok() {
                full_due = now;
            }
        }
    }

    /// Prompts a round, and calls a function, whenever anything about the [`Scheduler::holders`]
    /// changes. Runs until it is canceled.
    pub async fn watch(&self, cluster: &Cluster, changed: &(dyn Fn() + Sync)) {
        let mut members = cluster.members();
        let mut registry = cluster.registry();
        let mut known = Vec::new();
        loop {
            members.mark_unchanged();
            registry.mark_unchanged();
            // First, so that a member cannot become overdue unnoticed in between.
            let earlier = self.down.locked().next_overdue();
            let holders = self.holders(cluster);
            let overdue = earlier.or_else(|| self.down.locked().next_overdue());
            if holders != known {
                known = holders;
                self.prompt();
                changed();
            }
            tokio::select! {
                biased;
                Ok(()) = members.changed() => {}
                Ok(()) = registry.changed() => {}
                () = sleep_until(overdue.unwrap_or_else(Instant::now)), if overdue.is_some() => {}
                else => return,
            }
        }
    }

    /// All enrolled full members, this node included.
    pub fn holders(&self, cluster: &Cluster) -> Vec<ReplicaHolder> {
        let members = cluster.members().borrow().clone();
        let registry = cluster.registry().borrow().clone();
        let full = registry.members().filter(|(_, enrolled)| enrolled.role == Role::Full);
        let holders = full.map(|(node, _)| {
            // A member that has been down since this node started is only in the registry.
            let member = members.all.get(&node);
            let state = member.map_or(MemberState::Down, |member| member.state);
            ReplicaHolder {
                node,
                zone: member.map(|member| member.zone.clone()).unwrap_or_default(),
                is_up: state != MemberState::Down,
                is_overdue: false,
                takes_copies: cluster.can_store(node),
                is_draining: state == MemberState::Leaving,
                started_at_ms: member.map_or(0, |member| member.started_at_ms),
            }
        });
        let mut holders: Vec<_> = holders.collect();
        self.mark_overdue(&mut holders);
        holders
    }

    fn mark_overdue(&self, holders: &mut [ReplicaHolder]) {
        let mut down = self.down.locked();
        down.retain(&|node| holders.iter().any(|holder| holder.node == node && !holder.is_up));
        for holder in holders.iter_mut().filter(|holder| !holder.is_up) {
            down.note(holder.node);
            holder.is_overdue = down.has_lasted(holder.node, REPAIR_DELAY);
        }
    }
}
