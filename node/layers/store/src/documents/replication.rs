//! Pushes local writes to the other members, and finds changes that were missed because of a
//! partition, a restart or a full queue.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::time::Duration;

use fipple_base::Error;
use fipple_base::peer_requests::Ticket;
use fipple_cluster::{Cluster, Member, MemberState, Members};
use fipple_crdt::{SignedChange, SyncMessage};
use fipple_protocol::NodeId;
use minicbor::bytes::ByteVec;
use minicbor::{Decode, Encode};
use tokio::sync::mpsc;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};

use super::acknowledgements;
use super::completeness::{Cause, Listing};
use super::fetching::Fetching;
pub use super::reservations::RESERVATION_MESSAGE_BYTES;
use super::reservations::{self, Claim};
use super::scope::Extent;
use super::{CLUSTER_DATABASE, Documents, Scope};
use crate::documents::{PUSHED_CHANGES, REPLICATION_QUEUE_MESSAGES};

/// How often the documents are compared with one live member, round robin. Pushes carry nearly
/// everything; the rest is repaired within this interval times the number of members, at one
/// message of about 30 bytes per round.
pub const REPLICATION_INTERVAL: Duration = Duration::from_secs(5);

/// How soon the next round begins when a member may need keys: until then, it cannot tell a switch
/// about phones. Changes within this time share the round.
const KEYS_DELAY: Duration = Duration::from_millis(200);

/// How soon after an exchange has ended an incomplete replica asks whether it now has everything.
/// The pause doubles up to [`REPLICATION_INTERVAL`], because all members may be incomplete.
const RECHECK_PAUSE: Duration = Duration::from_millis(100);

/// Up to this many members, the author of a change pushes it to all of them directly.
pub const PUSH_DIRECT_MEMBERS: usize = 64;

/// In larger clusters, the fan-out of each member: 128 are reached in three hops.
pub const PUSH_BRANCHES: usize = 8;

/// What members send each other about documents. Reservations have the numbers 1 and 2.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(super) enum Message {
    /// Part of an exchange of documents. A reply says if the sender's replica is incomplete, which
    /// older releases skip.
    #[n(0)]
    Sync(#[n(0)] ByteVec, #[n(1)] Option<Cause>),
    /// Part of fetching a copy of one database. Without a message, it marks the end.
    #[n(3)]
    Pull {
        #[n(0)]
        database: String,
        #[n(1)]
        message: Option<ByteVec>,
    },
}

/// An item in the store's queue.
pub(super) enum Incoming {
    Sync(SyncMessage, Option<Cause>),
    Ask { ticket: Ticket, claims: Vec<Claim> },
    Pull { database: String, message: Option<SyncMessage> },
}

/// Answers other members, and compares documents with each member that comes up, and then with all
/// members in turn.
pub(super) async fn run(
    documents: Documents,
    cluster: Cluster,
    incoming: &mut mpsc::Receiver<(NodeId, Incoming)>,
) {
    let mut members = cluster.members();
    let mut rounds = interval(REPLICATION_INTERVAL);
    rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut received = Vec::new();
    let mut alive = BTreeSet::new();
    let mut last = cluster.local();
    let mut fetching = Fetching::default();
    let (mut maintained, mut is_round_early) = (None, false);
    let mut recheck_pause = RECHECK_PAUSE;
    let mut last_source = cluster.local();
    // Equal replicas exchange no lists, unless one asks.
    let mut recheck = || {
        let sources = documents.possible_sources(&cluster);
        if let Some(source) = next_after(&sources, last_source) {
            acknowledgements::ask(&cluster, source);
            last_source = source;
        }
    };
    loop {
        let ask = tokio::select! {
            biased;
            changed = members.changed() => match changed {
                Err(_) => return,
                Ok(()) => {
                    let now = others_alive(&members.borrow_and_update(), cluster.local());
                    let new: Vec<_> = now.difference(&alive).copied().collect();
                    alive = now;
                    if !new.is_empty() {
                        recheck_pause = RECHECK_PAUSE;
                    }
                    new
                }
            },
            // Checked before the messages, which might never run out.
            () = documents.inner.keys_wanted.notified(), if !is_round_early => {
                rounds.reset_after(KEYS_DELAY);
                is_round_early = true;
                Vec::new()
            }
            _ = rounds.tick() => {
                is_round_early = false;
                documents.maintain(&cluster, &mut maintained).await;
                recheck();
                fetching.note_progress(Instant::now(), |member| cluster.transfer_time(member));
                let next = next_after(&alive, last);
                last = next.unwrap_or(last);
                next.into_iter().chain(fetching.next(Instant::now())).collect()
            }
            count = incoming.recv_many(&mut received, REPLICATION_QUEUE_MESSAGES) => {
                if count == 0 {
                    return;
                }
                take(&documents, &cluster, &mut fetching, received.drain(..)).await
            }
            () = sleep(recheck_pause), if documents.awaits_documents() => {
                recheck_pause = REPLICATION_INTERVAL.min(2 * recheck_pause);
                recheck();
                Vec::new()
            }
        };
        for peer in ask {
            match documents.overview(&cluster, peer).await {
                Ok(overview) => send_sync(&cluster, peer, &overview),
                Err(error) => {
                    tracing::warn!(%error, "cannot compare the documents with other members")
                }
            }
        }
    }
}

/// The member whose turn it is, round robin.
fn next_after(members: &BTreeSet<NodeId>, last: NodeId) -> Option<NodeId> {
    members.range((Bound::Excluded(last), Bound::Unbounded)).next().or(members.first()).copied()
}

/// Handles incoming messages. Pushes from full members are committed together, as if they came from
/// this node: many small writes cost little more than one.
///
/// Returns the members to compare documents with next.
async fn take(
    documents: &Documents,
    cluster: &Cluster,
    fetching: &mut Fetching,
    messages: impl Iterator<Item = (NodeId, Incoming)>,
) -> Vec<NodeId> {
    let mut pushed: BTreeMap<NodeId, Vec<SignedChange>> = BTreeMap::new();
    let mut others = Vec::new();
    for (from, message) in messages {
        match message {
            Incoming::Sync(SyncMessage::Changes { changes, next: None, .. }, _) => {
                let sender = if cluster.is_full(from) { cluster.local() } else { from };
                pushed.entry(sender).or_default().extend(changes);
            }
            Incoming::Sync(other, cause) => others.push((from, other, cause)),
            // An edge learns nothing of other zones, and takes nothing away from them.
            Incoming::Ask { claims, .. }
                if !claims
                    .iter()
                    .all(|claim| claim.may_come_from(from, &documents.scope(cluster))) => {}
            Incoming::Ask { ticket, claims } => match documents.promise(claims).await {
                Ok(taken) => documents.inner.reserving.respond(cluster, ticket, &taken),
                Err(error) => {
                    tracing::warn!(%error, "cannot tell another member whether a value is free")
                }
            },
            Incoming::Pull { database, message } => {
                if let Err(error) = documents.receive_pull(cluster, from, database, message).await {
                    tracing::warn!(
                        %from, %error,
                        "cannot send a copy of a database to another member"
                    );
                }
            }
        }
    }
    for (from, changes) in pushed {
        match documents.merge(cluster, from, SyncMessage::push(changes)).await {
            Ok(received) => push(documents, cluster, received.merged.applied),
            // This was logged when it began.
            Err(fipple_base::Error::Documents(fipple_crdt::Error::WritesRefused { .. })) => {}
            Err(error) => tracing::error!(%error, "cannot merge changes from other members"),
        }
    }
    let mut next = Vec::new();
    for (from, message, cause) in others {
        match converse(documents, cluster, fetching, from, message, cause).await {
            Ok(member) => next.extend(member),
            Err(error) => {
                tracing::error!(%from, %error, "cannot handle a replication message")
            }
        }
    }
    next
}

/// Handles a message of an exchange. Once the sender has nothing more that this node lacks, returns
/// the next member to compare documents with.
async fn converse(
    documents: &Documents,
    cluster: &Cluster,
    fetching: &mut Fetching,
    from: NodeId,
    mut message: SyncMessage,
    cause: Option<Cause>,
) -> Result<Option<NodeId>, Error> {
    // This node shares nothing with a member that it does not know yet, and must not call that all.
    if !documents.scope(cluster).keeps(from, CLUSTER_DATABASE) {
        return Ok(None);
    }
    let send_reply = |reply: &SyncMessage| {
        let own_cause = documents.inner.completeness.cause();
        send(cluster, from, &Message::Sync(reply.to_bytes().into(), own_cause));
    };
    let mut next_member = None;
    if let SyncMessage::Changes { next, .. } = &mut message
        && let Some(next) = next.take()
    {
        // The next page is on its way while this one goes to the disk.
        let reply = documents.go_on(cluster, from, next).await?;
        let is_more = matches!(reply, SyncMessage::Want { .. });
        if !is_more {
            next_member = fetching.finish(from);
        }
        if !is_more || fetching.go_on(from, Instant::now()) {
            send_reply(&reply);
        }
    }
    let listing = match &message {
        SyncMessage::Compare { after, databases, complete, .. } if documents.awaits_documents() => {
            let databases = databases.clone();
            Some(Listing { after: after.clone(), databases, is_last: *complete, cause })
        }
        _ => None,
    };
    let received = documents.merge(cluster, from, message).await?;
    if let Some(listing) = listing {
        documents.note_listing(cluster, from, &listing, &received.in_step);
    }
    if let Some(reply) = received.reply {
        let is_first = matches!(reply, SyncMessage::Want { .. });
        if !is_first || fetching.begin(from, Instant::now()) {
            send_reply(&reply);
        }
    }
    Ok(next_member)
}

/// Pushes local writes to the other members, batching those that have accumulated.
pub(super) async fn push_written(
    documents: &Documents,
    cluster: &Cluster,
    written: &mut mpsc::Receiver<SignedChange>,
) {
    let mut changes = Vec::new();
    while written.recv_many(&mut changes, PUSHED_CHANGES).await > 0 {
        push(documents, cluster, std::mem::take(&mut changes));
    }
}

/// Sends changes to the members that this node is responsible for and that they concern.
fn push(documents: &Documents, cluster: &Cluster, changes: Vec<SignedChange>) {
    let peers = others_alive(&cluster.members().borrow(), cluster.local());
    if changes.is_empty() || peers.is_empty() {
        return;
    }
    let scope = documents.scope(cluster);
    let all: Vec<NodeId> = peers
        .iter()
        .copied()
        .chain([cluster.local()])
        .collect::<BTreeSet<_>>()
        .into_iter()
        .collect();
    let mut messages: BTreeMap<NodeId, Vec<SignedChange>> = BTreeMap::new();
    for change in changes {
        for peer in receivers(&all, change.author(), cluster.local()) {
            if concerns(documents, &scope, [cluster.local(), peer], &change) {
                messages.entry(peer).or_default().push(change.clone());
            }
        }
    }
    for (peer, changes) in messages {
        SyncMessage::pushes(changes).iter().for_each(|message| send_sync(cluster, peer, message));
    }
}

/// Whether the first member pushes a change to the second. One that keeps only part of the database
/// learns of deleted documents, and of those that have left its part, at the next comparison.
fn concerns(
    documents: &Documents,
    scope: &Scope,
    members: [NodeId; 2],
    change: &SignedChange,
) -> bool {
    let Some((database, document)) = change.place() else { return false };
    let belongs = || match scope.extent(members[1], database) {
        Extent::Part(part) => {
            part.names(document)
                || documents
                    .inner
                    .store
                    .cached(database, document)
                    .is_some_and(|entry| part.has(document, &entry.fields()))
        }
        Extent::Nothing | Extent::Whole => true,
    };
    scope.is_shared(members, database) && belongs()
}

/// The members to which a node forwards a change by `author`. The author sends to all; beyond
/// [`PUSH_DIRECT_MEMBERS`], each member sends to a few, in a tree rooted at the author. If views of
/// the membership differ, some members are left out and catch up later.
fn receivers(all: &[NodeId], author: NodeId, local: NodeId) -> Vec<NodeId> {
    let place = |node| all.binary_search(&node).ok();
    if all.len() <= PUSH_DIRECT_MEMBERS {
        let others = all.iter().copied().filter(|node| *node != local);
        return if author == local { others.collect() } else { Vec::new() };
    }
    let (Some(root), Some(own)) = (place(author), place(local)) else { return Vec::new() };
    let distance = (own + all.len() - root) % all.len();
    let children = (1..=PUSH_BRANCHES).map(|branch| distance * PUSH_BRANCHES + branch);
    children
        .filter(|child| *child < all.len())
        .map(|child| all[(root + child) % all.len()])
        .collect()
}

pub(super) fn send_sync(cluster: &Cluster, to: NodeId, message: &SyncMessage) {
    send(cluster, to, &Message::Sync(message.to_bytes().into(), None));
}

/// Sends a message if a connection has room; the next round makes up for a lost one.
pub(super) fn send(cluster: &Cluster, to: NodeId, message: &Message) {
    // Encoding into memory does not fail.
    let bytes = minicbor::to_vec(message).unwrap_or_default();
    if let Err(refusal) = cluster.send_document(to, &bytes) {
        tracing::debug!(%to, %refusal, "cannot send a replication message");
    }
}

pub(super) fn others_alive(members: &Members, local: NodeId) -> BTreeSet<NodeId> {
    // A drained member still answers and serves documents.
    let answers = |member: &&Member| member.state != MemberState::Down && member.id != local;
    members.all.values().filter(answers).map(|member| member.id).collect()
}

/// Messages of several kinds.
pub fn examples() -> Vec<Vec<u8>> {
    let overview = || ByteVec::from(SyncMessage::Overview { digest: 7 }.to_bytes());
    let messages = [
        Message::Sync(overview(), None),
        Message::Pull { database: "account.a".to_owned(), message: Some(overview()) },
    ];
    let messages = messages.iter().map(|message| minicbor::to_vec(message).unwrap_or_default());
    let request = reservations::PROTOCOL.request_bytes(1, &Vec::new());
    messages.chain([request, reservations::PROTOCOL.response_bytes(1, &None)]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_previous_release_and_this_one_read_each_others_exchanges() {
        #[derive(Debug, PartialEq, Encode, Decode)]
        enum Previous {
            #[n(0)]
            Sync(#[n(0)] ByteVec),
        }
        let bytes = || ByteVec::from(vec![7]);
        let new = minicbor::to_vec(Message::Sync(bytes(), Some(Cause::Damaged))).unwrap();
        assert_eq!(minicbor::decode::<Previous>(&new).unwrap(), Previous::Sync(bytes()));
        let old = minicbor::to_vec(Previous::Sync(bytes())).unwrap();
        assert_eq!(minicbor::decode::<Message>(&old).unwrap(), Message::Sync(bytes(), None));
    }

    #[test]
    fn everybody_gets_a_change_once_however_many_they_are() {
        for count in [1, 2, 64, 65, 128] {
            let all: Vec<NodeId> =
                (0..count).map(|number| NodeId::from_bytes([number; 16])).collect();
            let author = all[all.len() / 3];
            let mut reached: Vec<NodeId> =
                all.iter().flat_map(|node| receivers(&all, author, *node)).collect();
            reached.push(author);
            reached.sort_unstable();
            assert_eq!(reached, all);
            let most = all.iter().map(|node| receivers(&all, author, *node).len()).max();
            assert!(most <= Some(PUSH_DIRECT_MEMBERS - 1));
        }
    }
}
