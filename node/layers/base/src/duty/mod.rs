//! Which members can take a duty, and in which order. The crate's README has the recipe.
//!
//! Nodes of different releases compute these rankings by themselves, and must agree. A ranking that
//! has been released therefore stays as it is: the tests pin each.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use fipple_cluster::{
    APPLICATIONS_FORMAT, Cluster, LOG_FORMAT, Member, MemberState, Members, Role, Storage,
};
use fipple_protocol::NodeId;
use ring::digest::{SHA256, digest};

/// Work that one full member does for the cluster, or for another node.
#[derive(Clone, Copy)]
pub enum Duty<'a> {
    /// Reads out the audio file with this hash.
    Audio { hash: &'a str },
    /// Stores a new one.
    NewAudio { hash: &'a str },
    /// Makes the scheduled backup. The preferred node is known to reach the target.
    Backup { preferred: &'a str },
    /// Orders the HTTPS certificate.
    Certificate,
    /// Sends an account's webhooks and emails.
    Delivery { account: &'a str },
    /// Answers a switch's directory lookups for a node that cannot store.
    Directory { switch: &'a str },
    /// Looks at the whole cluster for notices.
    Notices,
    /// Queues what a document asks to have sent. Each turn starts with the next member.
    Outbox { document: &'a str, turn: usize },
    /// Sends a router's requests to applications.
    Pivots,
    /// Renders an account's fixed texts.
    Speech { account: &'a str },
    /// Looks after a switch's credit, texts and faxes, or does other named work, such as binding to
    /// SMSCs.
    Steward { work: &'a str },
    /// Reserves a unique value. The caller chooses among these members by the value.
    UniqueValues,
}

/// What a ranking follows from.
pub struct Candidates<'a> {
    pub members: &'a Members,
    /// The members that have the documents which the duty needs. None excludes nobody.
    pub replicas: Option<&'a BTreeSet<NodeId>>,
    /// See [`Cluster::storage`].
    pub storage: &'a dyn Fn(NodeId) -> Option<Storage>,
}

impl Duty<'_> {
    /// Whether a member's role, state and release let it take the duty.
    pub fn admits(self, member: &Member) -> bool {
        // A member that drains keeps a running duty until it is gone, but starts nothing new.
        let is_up = member.state != MemberState::Down;
        let stays = member.state == MemberState::Alive;
        let is_able = match self {
            Self::Audio { .. } | Self::NewAudio { .. } => is_up,
            Self::Outbox { .. } | Self::Speech { .. } => is_up,
            Self::Backup { .. } | Self::Certificate => stays,
            Self::Directory { .. } | Self::UniqueValues => stays,
            Self::Delivery { .. } => is_up && can_deliver(member),
            Self::Notices => is_up && member.log_format >= LOG_FORMAT,
            Self::Pivots => {
                is_up && member.is_sender && member.document_format >= APPLICATIONS_FORMAT
            }
            Self::Steward { .. } => is_up && member.is_steward == Some(true),
        };
        member.role == Role::Full && is_able
    }

    /// The members that can take the duty now, the best one first. For `replicas`, see
    /// [`Candidates`].
    pub fn ranking(self, cluster: &Cluster, replicas: Option<&BTreeSet<NodeId>>) -> Vec<NodeId> {
        let members = cluster.members().borrow().clone();
        self.rank(&Candidates { members: &members, replicas, storage: &|id| cluster.storage(id) })
    }

    /// The member that takes up the duty unasked: see [`Cluster::elect`].
    pub fn elect(self, cluster: &Cluster, replicas: Option<&BTreeSet<NodeId>>) -> Option<NodeId> {
        cluster.elect(&self.ranking(cluster, replicas))
    }

    /// [`Duty::ranking`] without a cluster. Members that are equal keep the order of their IDs.
    pub fn rank(self, candidates: &Candidates<'_>) -> Vec<NodeId> {
        let Candidates { members, replicas, storage } = *candidates;
        let has_documents = |node: NodeId| replicas.is_none_or(|all| all.contains(&node));
        let can_store = |node| storage(node).unwrap_or_default() == Storage::Healthy;
        let member = |node: NodeId| members.all.get(&node);
        let zone = |node| member(node).map_or("", |member| &member.zone);
        let able = members.all.values().filter(|member| self.admits(member));
        let mut nodes: Vec<_> = able.map(|member| member.id).collect();
        match self {
            Self::Audio { hash } => rank_across_zones(&mut nodes, hash, &zone),
            Self::NewAudio { hash } => {
                keep_if_any(&mut nodes, &can_store);
                rank_across_zones(&mut nodes, hash, &zone);
            }
            Self::Backup { preferred } => {
                prefer(&mut nodes, &|node| node.to_string() == preferred);
                prefer(&mut nodes, &can_store);
                prefer(&mut nodes, &has_documents);
            }
            Self::Certificate | Self::UniqueValues => {
                keep(&mut nodes, &has_documents);
                keep_if_any(&mut nodes, &can_store);
            }
            Self::Delivery { account } => {
                keep(&mut nodes, &has_documents);
                rank_by_hash(&mut nodes, account);
                prefer(&mut nodes, &can_store);
            }
            Self::Directory { switch } => {
                let link = |node| {
                    let facts = &member(node)?.switches;
                    facts.iter().find(|fact| fact.name == switch).map(|fact| fact.link)
                };
                // A release that does not report its storage does not know the request either.
                keep(&mut nodes, &|node| storage(node) == Some(Storage::Healthy));
                // One that keeps only its zone's accounts knows the phones of its own switches.
                keep(&mut nodes, &|node| has_documents(node) || link(node).is_some());
                let nearest = nodes.iter().filter_map(|node| link(*node)).max();
                nodes.reverse();
                prefer(&mut nodes, &|node| link(node) == nearest);
            }
            Self::Notices => {
                // Older releases choose without regard to stewards, and all have to agree.
                let is_steward = |node| member(node).and_then(|member| member.is_steward);
                if nodes.iter().all(|node| is_steward(*node).is_some()) {
                    prefer(&mut nodes, &|node| is_steward(node) == Some(true));
                }
                prefer(&mut nodes, &has_documents);
            }
            Self::Outbox { document, turn } => {
                keep(&mut nodes, &has_documents);
                rank_by_hash(&mut nodes, document);
                let first = turn % nodes.len().max(1);
                nodes.rotate_left(first);
                // A router has no outbox, so its turn passes to the next member. It still counts
                // above, because 0.3.0 counts it. A release without a log sends by itself.
                let is_router = |one: &Member| one.log_format >= LOG_FORMAT && !one.is_sender;
                keep(&mut nodes, &|node| !member(node).is_some_and(is_router));
            }
            Self::Pivots => {
                keep(&mut nodes, &has_documents);
                prefer(&mut nodes, &can_store);
            }
            Self::Speech { account } => {
                keep(&mut nodes, &has_documents);
                rank_by_hash(&mut nodes, account);
            }
            Self::Steward { work } => {
                keep_if_any(&mut nodes, &has_documents);
                rank_by_hash(&mut nodes, work);
            }
        }
        nodes
    }
}

/// Whether a member sends webhooks and emails from the journal's queue. Routers do not.
pub fn can_deliver(member: &Member) -> bool {
    member.role == Role::Full && member.log_format >= LOG_FORMAT && member.is_sender
}

/// Moves some nodes to the front, and keeps the order otherwise. The last call decides most.
pub fn prefer(nodes: &mut Vec<NodeId>, is_preferred: &dyn Fn(NodeId) -> bool) {
    let (preferred, others): (Vec<_>, Vec<_>) =
        nodes.iter().copied().partition(|node| is_preferred(*node));
    *nodes = preferred;
    nodes.extend(others);
}

/// The order in which nodes are to hold the file with this hash. The second is in another zone than
/// the first, if there is one.
pub fn rank_across_zones<'a>(
    nodes: &mut Vec<NodeId>,
    hash: &str,
    zone_of: &dyn Fn(NodeId) -> &'a str,
) {
    rank_by_hash(nodes, hash);
    if let Some(&first) = nodes.first() {
        prefer(nodes, &|node| node == first || zone_of(node) != zone_of(first));
    }
}

/// Rendezvous hashing: when a member comes or goes, only its own keys move.
fn rank_by_hash(nodes: &mut [NodeId], key: &str) {
    nodes.sort_by_cached_key(|node| {
        digest(&SHA256, &[key.as_bytes(), node.as_bytes()].concat()).as_ref().to_vec()
    });
}

fn keep(nodes: &mut Vec<NodeId>, is_wanted: &dyn Fn(NodeId) -> bool) {
    nodes.retain(|node| is_wanted(*node));
}

/// [`keep`], unless none would be left.
fn keep_if_any(nodes: &mut Vec<NodeId>, is_wanted: &dyn Fn(NodeId) -> bool) {
    fipple_cluster::prefer(nodes, |node| is_wanted(*node));
}
