//! Leases keep calls from being trapped by a dead control plane. Every node has a lease on the
//! switch, and its calls go to the operator's fallback when the lease is not renewed.
//!
//! The attached node renews the leases of all live nodes, which may all control calls, in one
//! command. The switch checks for expiry by its own clock
//! (`deploy/freeswitch/scripts/fipple_watchdog.lua`): it raises the epoch of each of that node's
//! calls that is neither bridged nor dialling, and transfers it. A dead node's lease is left to
//! expire; its calls have a new owner long before that.
//!
//! Renewals have a connection of their own, so that they never wait behind other commands.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_cluster::net::Locked;
use fipple_cluster::{MemberState, Members};
use fipple_protocol::{Inert, NodeId};
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::standing::UNKNOWN_NODE_GRACE_MS;
use super::switch::Switch;
use crate::switch::Fallback;
use crate::switch::connection::Connection;
use crate::switch::detection::has_watchdog;
use crate::switch::fallback::LEASE_RENEWAL_SECONDS;
use crate::switch::loss::Loss;
use crate::switch::scripts::{Command, Reply, Script};

/// Nodes whose leases one command renews: FreeSWITCH gives a script at most 128 arguments, and five
/// come before the nodes.
pub const LEASE_NODES_PER_COMMAND: usize = 120;

/// How long the leases last after the last node has stopped, in seconds: long enough to restart the
/// only node for an upgrade, without sending its callers to the fallback.
pub const LEASE_LEFT_SECONDS: u64 = 15;

/// The leases of one switch, for as long as this node is attached to it.
pub(super) struct Leases {
    switch: Arc<Switch>,
    /// None while a renewal uses it, and after it has failed.
    connection: Mutex<Option<Connection>>,
    /// When this node was started.
    started: Instant,
    /// Whether the switch enforces leases.
    are_kept: bool,
}

impl Leases {
    /// Renews the leases for the first time: before this node reads the calls, which may take long,
    /// and before it appoints owners, so that no call is given to a node whose lease ran out long
    /// ago.
    ///
    /// # Errors
    /// If the switch does not say whether it enforces leases.
    pub(super) async fn begin(switch: Arc<Switch>, started: Instant) -> Result<Self, Loss> {
        let connection = connect(&switch).await?;
        // Also with another fence: the switch may have been strict before, and its watchdog then
        // still waits for renewals.
        let are_kept = has_watchdog(&connection).await?;
        let connection = Mutex::new(are_kept.then_some(connection));
        let leases = Self { switch, connection, started, are_kept };
        if are_kept {
            leases.renew_all().await;
        } else {
            tracing::warn!(
                switch = leases.switch.config.name,
                "if every node dies, calls that already have an owner will wait forever, because \
                 fipple's scripts are missing on the switch: `fipple switch check` shows how to \
                 install them. The dialplan's timer protects only calls without an owner"
            );
        }
        Ok(leases)
    }

    /// Renews the leases of all nodes, including dead ones: this node is about to reassign their
    /// calls, which should not go to the fallback meanwhile.
    pub(super) async fn renew_all(&self) {
        if !self.are_kept {
            return;
        }
        let members = self.switch.peers.members().borrow().clone();
        let mut nodes = self.living();
        nodes.extend(members.all.keys());
        self.renew(&nodes, self.switch.config.fallback.lease_seconds()).await;
    }

    /// Renews the leases periodically, and at once when another node may own calls. Runs until it
    /// is dropped.
    pub(super) async fn keep(&self) {
        if !self.are_kept {
            return std::future::pending().await;
        }
        let seconds = self.switch.config.fallback.lease_seconds();
        let mut members = self.switch.peers.members();
        let mut renewed = BTreeSet::new();
        let mut due = interval(Duration::from_secs(LEASE_RENEWAL_SECONDS));
        // After a freeze, one renewal is enough.
        due.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let is_due = tokio::select! {
                biased;
                Ok(()) = members.changed() => false,
                _ = due.tick() => true,
            };
            members.mark_unchanged();
            let living = self.living();
            if is_due || !living.is_subset(&renewed) {
                self.renew(&living, seconds).await;
                renewed = living;
            }
        }
    }

    /// Shortens the leases, but leaves enough time for this node to restart: no other node is left
    /// to renew them.
    pub(super) async fn leave(&self) {
        if self.are_kept {
            self.renew(&self.living(), LEASE_LEFT_SECONDS).await;
        }
    }

    async fn renew(&self, nodes: &BTreeSet<NodeId>, seconds: u64) {
        let nodes: Vec<_> = nodes.iter().copied().collect();
        for nodes in nodes.chunks(LEASE_NODES_PER_COMMAND) {
            let line = renewal(&self.switch.config.fallback, seconds, nodes);
            let failed = match self.run(&line).await {
                Ok(reply) if Reply(&reply).is_ok() => continue,
                Ok(reply) => reply.trim().to_owned(),
                Err(loss) => loss.to_string(),
            };
            self.switch.metrics.lease_renewals_failed.inc();
            tracing::warn!(switch = self.switch.config.name, "cannot renew the leases: {failed}");
        }
    }

    async fn run(&self, line: &Inert) -> Result<String, Loss> {
        let kept = self.connection.locked().take();
        let connection = match kept {
            Some(connection) => connection,
            None => connect(&self.switch).await?,
        };
        let reply = connection.api(line).await?;
        *self.connection.locked() = Some(connection);
        Ok(reply)
    }

    fn living(&self) -> BTreeSet<NodeId> {
        let members = self.switch.peers.members().borrow().clone();
        let unknown_may_live =
            self.started.elapsed() < Duration::from_millis(UNKNOWN_NODE_GRACE_MS);
        let owners = if unknown_may_live { self.switch.table().owners() } else { BTreeSet::new() };
        living(&members, self.switch.peers.local(), owners)
    }
}

async fn connect(switch: &Switch) -> Result<Connection, Loss> {
    switch.connect(Box::new(|_| {})).await
}

/// The nodes that may control calls: this one, the members that are not down, and call owners that
/// are not known members yet.
fn living(members: &Members, local: NodeId, owners: BTreeSet<NodeId>) -> BTreeSet<NodeId> {
    let up = members.all.values().filter(|member| member.state != MemberState::Down);
    let unknown = owners.into_iter().filter(|owner| !members.all.contains_key(owner));
    up.map(|member| member.id).chain(unknown).chain([local]).collect()
}

fn renewal(fallback: &Fallback, seconds: u64, nodes: &[NodeId]) -> Inert {
    let Fallback { extension, dialplan, context, .. } = fallback;
    let command =
        Script::WATCHDOG.verb("renew").arg(seconds).arg(extension).arg(dialplan).arg(context);
    nodes.iter().fold(command, Command::arg).line()
}

#[cfg(test)]
mod tests {
    use fipple_cluster::Member;

    use super::*;

    fn id(number: u8) -> NodeId {
        NodeId::from_bytes([number; 16])
    }

    #[test]
    fn the_dead_are_left_out_and_those_that_leave_or_were_not_met_yet_are_not() {
        let member = |number: u8, state| {
            let id = id(number);
            let member = Member { state, ..Member::example(id) };
            (id, member)
        };
        let all = [
            member(1, MemberState::Alive),
            member(2, MemberState::Down),
            member(3, MemberState::Leaving),
        ];
        let members = Members { all: all.into() };
        let owners = [id(2), id(9)].into();
        assert_eq!(living(&members, id(7), owners), [id(1), id(3), id(7), id(9)].into());
        assert_eq!(living(&Members::default(), id(7), BTreeSet::new()), [id(7)].into());
    }

    #[test]
    fn one_command_names_all() {
        let line = renewal(&Fallback::default(), 31, &[id(1), id(2)]);
        let expected = format!(
            "lua fipple_watchdog.lua renew 31 fipple_fallback XML default {} {}",
            id(1),
            id(2)
        );
        assert_eq!(line, expected);
    }
}
