//! Finds out which members have the entries in a part of a day file, and makes the missing copies.

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_base::boxed;
use fipple_base::peer_requests::PeerResult;
use fipple_protocol::NodeId;

use super::audit::{Coverage, Partner};
use super::head::Head;
use super::nodes::{Answer, Holder, Leg, Question};
use super::series::Series;
use super::transfer::{DayFile, Fingerprint, Held};
use super::{Log, provenance};

/// How often a member is asked. One slow write must not rule it out for a round of hours.
const ATTEMPTS: usize = 2;

/// The other full members during one round of repair.
pub(super) struct Peers {
    /// Those that answer, the best place for a copy first.
    pub(super) present: Vec<Holder>,
    /// Those that are away, but probably only restarting.
    pub(super) awaited: BTreeSet<NodeId>,
    /// Those that have failed for so long that the round does not wait for them.
    pub(super) unreliable: BTreeSet<NodeId>,
    /// Those that have failed to say what they have.
    pub(super) failed: BTreeSet<NodeId>,
    /// Those that have failed to store copies.
    pub(super) refusing: BTreeSet<NodeId>,
    /// How many of them should have each entry.
    pub(super) wanted: usize,
    /// Whether this node is an edge.
    pub(super) is_edge: bool,
}

impl Peers {
    fn takes_copies(&self, peer: &Holder) -> bool {
        peer.can_store && !self.refusing.contains(&peer.node) && !self.failed.contains(&peer.node)
    }

    pub(super) fn has_other_zone(&self) -> bool {
        self.present.iter().any(|peer| !peer.is_near && self.takes_copies(peer))
    }

    /// Whether a copy on this member would make an entry safer.
    fn helps(&self, peer: &Holder, copies: &[Replica]) -> bool {
        let Some(first) = copies.first() else { return true };
        if copies.iter().any(|copy| copy.on.node == peer.node) {
            false
        } else if self.wanted == 1 {
            !peer.is_near && copies.iter().all(|copy| copy.on.is_near)
        } else if peer.zone == first.on.zone {
            // This node leaves, so the others have to span two zones without it.
            let mut elsewhere = self.present.iter().filter(|other| other.zone != peer.zone);
            copies.len() < self.wanted && !elsewhere.any(|other| self.takes_copies(other))
        } else {
            copies.iter().all(|copy| copy.on.zone == first.on.zone)
        }
    }
}

/// A copy on another member.
struct Replica {
    on: Holder,
    generation: u64,
}

struct Item {
    line: String,
    head: Head,
    copies: Vec<Replica>,
}

/// The entries that a copy on this member would make safer.
fn needing<'a>(
    items: &'a mut [Item],
    series: Series,
    peers: &Peers,
    peer: &Holder,
) -> Vec<&'a mut Item> {
    // An older release sends whatever it has of a dead member, so nobody else should have it.
    let is_settled =
        |item: &Item| series == Series::Queue && item.copies.iter().any(|it| !it.on.can_transfer);
    items.iter_mut().filter(|item| !is_settled(item) && peers.helps(peer, &item.copies)).collect()
}

fn note(items: Vec<&mut Item>, peer: &Holder, held: &Held) {
    for (item, _) in items.into_iter().zip(&held.flags).filter(|(_, is_held)| **is_held) {
        item.copies.push(Replica { on: peer.clone(), generation: held.generation });
    }
}

impl Log {
    /// Checks the next part of a file. Returns false if that has to be tried again later.
    pub(super) async fn check_part(
        &self,
        peers: &mut Peers,
        file: DayFile,
        coverage: &mut Coverage,
    ) -> Result<bool, Error> {
        let (DayFile { series, day, .. }, start) = (file, coverage.bytes);
        let (part, end) = self.on_disk(series, move |days| days.part(day, start)).await?;
        if part.generation != file.generation || end <= start && end < file.bytes {
            return Ok(false);
        }
        let item = |line: String| Some(Item { head: Head::read(&line)?, line, copies: Vec::new() });
        let mut items: Vec<_> =
            self.retained(series, part.lines).into_iter().filter_map(item).collect();
        items.retain(|item| series != Series::Queue || !self.is_for_others_to_send(&item.head));
        if !self.find_copies(peers, file, &mut items).await {
            return Ok(false);
        }
        let found_single = items.iter().filter(|item| item.copies.is_empty()).count();
        self.make_copies(peers, file, &mut items).await;

        for Item { copies, .. } in &items {
            coverage.single += u64::from(copies.is_empty());
            coverage.is_in_one_zone |= copies.iter().all(|copy| copy.on.is_near);
            for Replica { on, generation } in copies {
                let new = Partner { generation: *generation, entries: 0 };
                coverage.partners.entry(on.node).or_insert(new).entries += 1;
            }
        }
        (coverage.bytes, coverage.wanted) = (end, peers.wanted);
        coverage.is_complete |= end >= file.bytes;
        let expected = coverage.expected.saturating_sub(found_single as u64);
        coverage.expected = if coverage.is_complete { 0 } else { expected };
        let coverage = coverage.clone();
        self.on_disk(series, move |days| days.checked(file, coverage)).await
    }

    /// Returns false if a member has failed that is worth waiting for.
    async fn find_copies(&self, peers: &mut Peers, file: DayFile, items: &mut [Item]) -> bool {
        for peer in peers.present.clone() {
            let asked = needing(items, file.series, peers, &peer);
            if asked.is_empty() || peers.failed.contains(&peer.node) {
                continue;
            }
            let held = if peer.can_transfer {
                let entries = asked.iter().map(|item| Fingerprint::of(&item.head)).collect();
                self.ask_held(peer.node, Question::Have(file.series, file.day, entries)).await
            } else {
                self.held_by_older(peer.node, file.series, &asked).await
            };
            if let Some(held) = held {
                note(asked, &peer, &held);
                continue;
            }
            peers.failed.insert(peer.node);
            if !peers.unreliable.contains(&peer.node) {
                return false;
            }
        }
        true
    }

    async fn make_copies(&self, peers: &mut Peers, file: DayFile, items: &mut [Item]) {
        // A running member sends only from its own disk, so what it has lost goes back there.
        let passes: &[bool] = if file.series == Series::Queue { &[true, false] } else { &[false] };
        for &is_return in passes {
            for peer in peers.present.clone() {
                let mut offered = needing(items, file.series, peers, &peer);
                let origin = peer.node.to_string();
                offered.retain(|item| !is_return || item.head.node == origin);
                if offered.is_empty() || !peers.takes_copies(&peer) {
                    continue;
                }
                match self.offer(&peer, file, &offered).await {
                    Some(mut held) => {
                        // An edge cannot know all that is erased, or that it may not report.
                        held.flags.iter_mut().for_each(|is_held| *is_held |= peers.is_edge);
                        note(offered, &peer, &held);
                    }
                    None => drop(peers.refusing.insert(peer.node)),
                }
            }
        }
    }

    async fn offer(&self, peer: &Holder, file: DayFile, items: &[&mut Item]) -> Option<Held> {
        let mut lines = Vec::new();
        for item in items {
            lines.push(provenance::repaired(&item.line, self.inner.node, peer.node));
        }
        if peer.can_transfer {
            return self.ask_held(peer.node, Question::Adopt(file.series, file.day, lines)).await;
        }
        // An older release would file queued entries under this node, and send them again.
        if file.series == Series::Queue || file.series == Series::Log && !peer.has_log {
            return Some(Held::default());
        }
        let is_kept = self.copy_to(peer.node, file.series, &lines).await;
        is_kept.then(|| Held { flags: vec![true; lines.len()], generation: 0 })
    }

    #[boxed]
    async fn ask_held(&self, node: NodeId, question: Question) -> Option<Held> {
        for _ in 0..ATTEMPTS {
            if let PeerResult::Found(Answer::Held(held)) = self.ask(node, question.clone()).await {
                return Some(held);
            }
        }
        None
    }

    /// Releases without repair can only be asked about CDRs. They have what they wrote themselves.
    async fn held_by_older(
        &self,
        node: NodeId,
        series: Series,
        items: &[&mut Item],
    ) -> Option<Held> {
        if series == Series::Calls {
            let legs = items.iter().map(|item| Leg {
                uuid: item.head.key.id.clone(),
                created_at_ms: item.head.known_from,
                ended_at_ms: item.head.key.at_ms,
            });
            let question = Question::Know(legs.collect());
            let PeerResult::Found(Answer::Known(uuids)) = self.ask(node, question).await else {
                return None;
            };
            let flags = items.iter().map(|item| uuids.contains(&item.head.key.id)).collect();
            return Some(Held { flags, generation: 0 });
        }
        let (own, theirs) = (self.inner.node.to_string(), node.to_string());
        let (mut flags, mut again) = (Vec::new(), Vec::new());
        for Item { head, line, .. } in items {
            let is_next = series == Series::Queue
                && head.node == own
                && self.next_sender(&head.account) == Some(node);
            again.extend(is_next.then(|| line.clone()));
            flags.push(is_next || head.node == theirs);
        }
        let is_kept = again.is_empty() || self.copy_to(node, series, &again).await;
        is_kept.then_some(Held { flags, generation: 0 })
    }
}
