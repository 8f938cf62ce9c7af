//! The membership as seen for one switch: which nodes may hold its gate, and which should take it.

use std::sync::Arc;
use std::time::Duration;

use fipple_cluster::{
    LinkHealth, Member, MemberState, Members, Role, SwitchFact, SwitchLink, prefer,
};
use fipple_protocol::NodeId;
use fipple_protocol::gate::{Cluster, Intent, Standing};
use fipple_protocol::ownership::{self, Candidate};
use tokio::time::Instant;

use super::link_health::Situation;
use super::switch::Switch;

/// How long an unknown node counts as alive, in milliseconds from this node's start: it may really
/// hold a gate or own a call that names it. A node meets all members within a few seconds.
pub const UNKNOWN_NODE_GRACE_MS: u64 = 5_000;

/// The members at one moment, as far as they concern one switch.
pub(super) struct SwitchMembers<'a> {
    pub(super) switch: &'a Switch,
    pub(super) members: Arc<Members>,
    pub(super) intent: Intent,
    /// When this node was started.
    pub(super) started: Instant,
}

/// Whether a node that reports these switches can reach this one.
fn reaches(switch: &Switch, reported: &[SwitchFact]) -> bool {
    let fact = reported.iter().find(|fact| fact.name == switch.config.name);
    fact.is_some_and(|fact| fact.link != SwitchLink::Unreachable)
}

/// The other members that can take over the switch.
fn successors<'a>(switch: &'a Switch, members: &'a Members) -> impl Iterator<Item = &'a Member> {
    let local = switch.peers.local();
    let others = members.all.values().filter(move |member| member.id != local);
    others.filter(|member| members.is_alive(member.id) && reaches(switch, &member.switches))
}

/// Whether another node can take over the switch.
pub(crate) fn has_successor(switch: &Switch) -> bool {
    successors(switch, &switch.peers.members().borrow()).next().is_some()
}

impl SwitchMembers<'_> {
    pub(super) fn has_attached_member(&self) -> bool {
        self.members.attached_to(&self.switch.config.name).next().is_some()
    }

    /// The nodes that should contend for the gate, which can include this one.
    fn contenders(&self) -> Vec<NodeId> {
        let peers = &self.switch.peers;
        let own = (self.intent == Intent::Serve).then(|| peers.local());
        let others = successors(self.switch, &self.members).map(|member| member.id);
        let mut all: Vec<_> = others.chain(own).collect();
        prefer(&mut all, |node| peers.can_store(*node));
        prefer(&mut all, |node| self.health(*node) != Some(LinkHealth::Lossy));
        // An edge may lack the accounts of the switch's phones. It could neither copy their
        // credentials to the switch, nor raise their emergency alerts.
        if all.iter().any(|node| self.is_local_full_member(*node)) {
            all.retain(|node| !self.is_edge(*node));
        }
        all
    }

    fn is_edge(&self, node: NodeId) -> bool {
        self.members.all.get(&node).is_some_and(|member| member.role == Role::Edge)
    }

    /// Whether a node is a full member in the switch's zone, and needs no keeper to reach it.
    fn is_local_full_member(&self, node: NodeId) -> bool {
        self.members.all.get(&node).is_some_and(|member| {
            member.role != Role::Edge
                && member.zone == self.switch.config.zone
                && member.has_switch(&self.switch.config.name)
        })
    }

    /// Whether this node is an edge, and a full member at the switch's site can serve it.
    pub(super) fn is_full_member_ready(&self) -> bool {
        self.is_edge(self.switch.peers.local())
            && self.contenders().into_iter().any(|node| self.is_local_full_member(node))
    }

    /// What a node reports about its link to the switch.
    fn fact(&self, node: NodeId) -> Option<&SwitchFact> {
        let reported = &self.members.all.get(&node)?.switches;
        reported.iter().find(|fact| fact.name == self.switch.config.name)
    }

    fn health(&self, node: NodeId) -> Option<LinkHealth> {
        if node == self.switch.peers.local() {
            return self.switch.link.health();
        }
        self.fact(node)?.health
    }

    /// What the other nodes' links mean for this one's.
    pub(super) fn situation(&self, is_attached: bool) -> Situation {
        let local = self.switch.peers.local();
        let others = || successors(self.switch, &self.members).map(|member| member.id);
        let is_clean = |node: &NodeId| self.health(*node) == Some(LinkHealth::Clean);
        let is_lossy_holder = |fact: &SwitchFact| {
            fact.link == SwitchLink::Attached && fact.health == Some(LinkHealth::Lossy)
        };
        Situation {
            could_hand_over: is_attached && others().next().is_some(),
            has_clean_successor: self.contenders().iter().any(|it| *it != local && is_clean(it)),
            is_holder_lossy: others().filter_map(|node| self.fact(node)).any(is_lossy_holder),
        }
    }

    /// The one of these that should take a free gate.
    fn first_of(&self, candidates: impl Iterator<Item = Candidate>) -> Option<NodeId> {
        let mut candidates: Vec<_> = candidates.collect();
        prefer(&mut candidates, |it| self.health(it.node) == Some(LinkHealth::Clean));
        ownership::owner(self.switch.config.name.as_bytes(), candidates)
    }

    /// Whether this node cannot store, and one that can reaches the switch.
    pub(super) fn steps_back(&self) -> bool {
        let peers = &self.switch.peers;
        !peers.can_store(peers.local()) && self.contenders().iter().any(|it| peers.can_store(*it))
    }

    /// The other contenders that reach the switch directly, or those that use its keeper.
    fn others(&self, is_direct: bool) -> impl Iterator<Item = Candidate> {
        let (name, others) = (&self.switch.config.name, successors(self.switch, &self.members));
        let contenders = self.contenders();
        let others = others.filter(move |member| contenders.contains(&member.id));
        others.filter(move |member| member.has_switch(name) == is_direct).map(|member| Candidate {
            node: member.id,
            weight: member.weight,
            in_zone: member.zone == self.switch.config.zone,
        })
    }

    /// The node that should take the gate after this one.
    pub(super) fn successor(&self) -> Option<NodeId> {
        [true, false].into_iter().find_map(|direct| self.first_of(self.others(direct)))
    }

    /// Whether this is another machine's managed switch, and the node there can serve it.
    pub(super) fn is_home_ready(&self) -> bool {
        self.switch.keeper.is_some() && self.others(true).next().is_some()
    }
}

impl Cluster for SwitchMembers<'_> {
    fn intent(&self) -> Intent {
        self.intent
    }

    fn standing(&self, node: NodeId) -> Standing {
        match self.members.all.get(&node) {
            Some(member) if member.state == MemberState::Down => Standing::Dead,
            Some(member) if reaches(self.switch, &member.switches) => Standing::Alive,
            Some(_) => Standing::OutOfReach,
            // It may not have been met yet.
            None if self.started.elapsed() <= Duration::from_millis(UNKNOWN_NODE_GRACE_MS) => {
                Standing::Alive
            }
            None => Standing::Unknown,
        }
    }

    fn goes_first(&self) -> bool {
        // After a start of the switch, its own node may need a moment longer to connect.
        let home = self.switch.keeper.as_ref().map(|keeper| keeper.home());
        let is_fit = |home| {
            self.members.is_alive(home)
                && self.switch.peers.can_store(home)
                && self.health(home) != Some(LinkHealth::Lossy)
        };
        let local = self.switch.peers.local();
        let contenders = self.contenders();
        let is_passed_over = !contenders.is_empty() && !contenders.contains(&local);
        if home.is_some_and(is_fit) || is_passed_over {
            return false;
        }
        let member = self.members.all.get(&local);
        let this = Candidate {
            node: local,
            weight: member.map_or(1, |member| member.weight),
            in_zone: member.is_some_and(|member| member.zone == self.switch.config.zone),
        };
        self.first_of(self.others(home.is_none()).chain([this])) == Some(local)
    }

    fn has_successor(&self) -> bool {
        self.successor().is_some()
    }
}
