//! Logs of several nodes in one process, which reach each other directly.

#![expect(clippy::unwrap_used, reason = "only tests use it")]

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_base::duty::{Candidates, Duty};
use fipple_base::peer_requests::Transport;
use fipple_base::testing::TestDirectory;
use fipple_base::topic::Topic;
use fipple_cluster::net::{Host, Locked};
use fipple_cluster::{LOG_FORMAT, Member, Members};
use fipple_protocol::NodeId;

use super::nodes::{Holder, Other, Others};
use super::{CallTerms, Log, Search};

/// The nodes.
#[derive(Default)]
pub struct Wires {
    logs: Mutex<BTreeMap<NodeId, Log>>,
    /// Those of an older release, which have only call records.
    old: Mutex<BTreeSet<NodeId>>,
    edges: Mutex<BTreeSet<NodeId>>,
    /// All that are enrolled, with their zones.
    zones: Mutex<BTreeMap<NodeId, &'static str>>,
    full_disks: Mutex<BTreeSet<NodeId>>,
    /// Those that are up, but get no messages.
    unreachable: Mutex<BTreeSet<NodeId>>,
    /// Messages to these nodes are lost on the way.
    pub(super) lossy: Mutex<BTreeSet<NodeId>>,
}

struct Endpoint {
    wires: Arc<Wires>,
    node: NodeId,
}

/// The ID of a node.
pub fn id(number: u8) -> NodeId {
    NodeId::from_bytes([number; 16])
}

impl Transport for Endpoint {
    fn transmit(&self, to: NodeId, message: Vec<u8>, _is_urgent: bool) -> bool {
        if self.wires.unreachable.locked().contains(&to) {
            return false;
        }
        if self.wires.lossy.locked().contains(&to) {
            return true;
        }
        let log = self.wires.logs.locked().get(&to).cloned();
        let Some((log, (Topic::Log, rest))) = log.zip(Topic::split(&message)) else { return false };
        log.receive(self.node, rest);
        true
    }
}

impl Others for Endpoint {
    fn local(&self) -> NodeId {
        self.node
    }

    fn alive(&self) -> Vec<Other> {
        let old = self.wires.old.locked();
        let nodes: Vec<_> = self.wires.logs.locked().keys().copied().collect();
        let others = nodes.into_iter().filter(|node| *node != self.node);
        let other = |node| Other {
            node,
            is_full: self.is_full(node),
            is_near: false,
            has_log: !old.contains(&node),
            is_sender: !old.contains(&node),
            can_store: !self.wires.full_disks.locked().contains(&node),
        };
        others.map(other).collect()
    }

    fn holders(&self) -> Vec<Holder> {
        let (zones, old) = (self.wires.zones.locked().clone(), self.wires.old.locked().clone());
        let holders = zones.iter().map(|(node, zone)| Holder {
            node: *node,
            is_full: self.is_full(*node),
            is_up: self.wires.logs.locked().contains_key(node),
            can_transfer: !old.contains(node),
            can_store: !self.wires.full_disks.locked().contains(node),
            is_draining: false,
            zone: (*zone).to_owned(),
            is_near: zones.get(&self.node) == Some(zone),
            has_log: !old.contains(node),
            may_have_switch: true,
        });
        holders.collect()
    }

    fn has_other_zone(&self) -> bool {
        false
    }

    fn is_sender(&self) -> bool {
        true
    }

    fn is_full(&self, node: NodeId) -> bool {
        !self.wires.edges.locked().contains(&node)
    }

    fn ranking(&self, duty: Duty<'_>, replicas: Option<&BTreeSet<NodeId>>) -> Vec<NodeId> {
        let senders = self.alive().into_iter().filter(|other| other.is_sender);
        let member =
            |id| (id, Member { log_format: LOG_FORMAT, is_sender: true, ..Member::example(id) });
        let all = senders.map(|other| other.node).chain([self.node]).map(member).collect();
        duty.rank(&Candidates { members: &Members { all }, replicas, storage: &|_| None })
    }

    fn confirmed_ms(&self) -> Option<u64> {
        None
    }

    fn ahead_ms(&self) -> i64 {
        0
    }
}

impl Wires {
    /// Starts a node with this disk.
    pub fn join(self: &Arc<Self>, host: Host, number: u8, call_terms: CallTerms) -> Log {
        let node = id(number);
        let log = Log::new(host, node, call_terms);
        log.keep_indexes();
        log.inner.rpc.set_timeout(Duration::from_secs(600));
        *log.inner.others.locked() = Some(Arc::new(Endpoint { wires: self.clone(), node }));
        self.zones.locked().entry(node).or_default();
        self.logs.locked().insert(node, log.clone());
        log
    }

    pub fn kill(&self, number: u8) {
        self.logs.locked().remove(&id(number));
    }

    pub fn remove(&self, number: u8) {
        self.kill(number);
        self.zones.locked().remove(&id(number));
    }

    pub fn move_to(&self, number: u8, zone: &'static str) {
        self.zones.locked().insert(id(number), zone);
    }

    pub fn fill_disk(&self, number: u8) {
        self.full_disks.locked().insert(id(number));
    }

    pub fn make_unreachable(&self, number: u8) {
        self.unreachable.locked().insert(id(number));
    }

    pub fn make_edge(&self, number: u8) {
        self.edges.locked().insert(id(number));
    }

    /// Lets a node behave like one of an older release.
    pub fn make_old(&self, number: u8) {
        self.old.locked().insert(id(number));
    }
}

impl Log {
    /// A log that knows no other node.
    pub fn alone(host: Host, call_terms: CallTerms) -> Self {
        Self::new(host, id(1), call_terms)
    }

    /// How many entries this node itself has.
    pub async fn own_count(&self, search: Search) -> usize {
        self.find(search).await.unwrap().lines.len()
    }

    /// Does what is done every minute.
    pub async fn look_after(&self) {
        self.repair(super::repair::Purpose::Upkeep).await.unwrap();
        self.find_orphans().await.unwrap();
        for series in super::Series::ALL {
            self.keep_up_once(series).await.unwrap();
        }
    }

    /// Deletes the call records of all days before this one.
    pub async fn expire_calls(&self, first: u32) {
        self.on_disk(super::Series::Calls, move |days| days.expire(first)).await.unwrap();
    }
}

/// A directory whose clock is frozen.
pub fn host_at(directory: &TestDirectory, now_ms: u64) -> Host {
    Host { clock: Arc::new(At(now_ms)), ..directory.host() }
}

struct At(u64);

impl fipple_cluster::net::Clock for At {
    fn unix_ms(&self) -> u64 {
        self.0
    }
}
