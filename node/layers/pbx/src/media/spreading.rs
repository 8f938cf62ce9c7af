//! Puts each audio file on the two members that should have it, and deletes surplus copies.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_base::duty::rank_across_zones;
use fipple_base::peer_requests::PeerResult;
use fipple_base::repair::ReplicaHolder;
use fipple_cluster::net::Locked;
use fipple_protocol::NodeId;
use futures_util::future::join_all;

use super::others::{Answer, Question};
use super::replicas::COPIES;
use super::{SoundId, Sounds};

/// Where the other copies of this node's audio are.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AudioCopies {
    pub single: u64,
    pub partners: BTreeMap<NodeId, u64>,
    pub is_counting: bool,
}

/// One pass over some or all of this node's audio.
#[derive(Default)]
pub(super) struct Pass {
    /// Those that are down are expected back. This node is not among them if it leaves.
    pub(super) members: Vec<ReplicaHolder>,
    /// Whether all members are up and stay, so that they agree on which copies are surplus.
    pub(super) may_trim: bool,
    pub(super) found: AudioCopies,
    pub(super) has_copied: bool,
    /// Whether a member did not answer, or did not store a copy.
    pub(super) has_failed: bool,
}

impl Pass {
    fn zone_of(&self, node: NodeId) -> &str {
        self.members.iter().find(|member| member.node == node).map_or("", |member| &member.zone)
    }

    fn note_failure(&mut self) {
        self.has_failed = true;
        self.may_trim = false;
    }
}

impl Sounds {
    /// Checks a page of this node's files, each with the time at which it arrived. `progress` is
    /// told how many of them are done.
    pub(super) async fn spread(
        &self,
        pass: &mut Pass,
        page: Vec<(SoundId, u64)>,
        progress: &(dyn Fn(u64) + Sync),
    ) -> Result<(), Error> {
        // These files are on their way to the store, and other members claim to have them all.
        #[cfg(feature = "server")]
        if self.has_working_store().await? {
            return Ok(());
        }
        let keys: Vec<_> = page.iter().map(|(sound, _)| sound.key()).collect();
        let others = pass.members.iter().filter(|it| it.is_up && !self.is_local(it.node));
        let others: Vec<_> = others.map(|member| member.node).collect();
        let asked = others.clone().into_iter().map(|it| self.ask(it, Question::Lack(keys.clone())));
        let mut lacking = BTreeMap::new();
        for (answer, node) in join_all(asked).await.into_iter().zip(others) {
            if let PeerResult::Found(Answer::Lacks(keys)) = answer {
                lacking.insert(node, BTreeSet::from_iter(keys));
            } else {
                pass.members.retain(|member| member.node != node);
                pass.note_failure();
            }
        }
        for (((sound, came_at_ms), key), done) in page.into_iter().zip(&keys).zip(1..) {
            let holders = lacking.iter().filter(|(_, lacks)| !lacks.contains(key));
            let holders = holders.map(|(node, _)| *node).collect();
            self.spread_one(pass, sound, came_at_ms, holders).await?;
            progress(done);
        }
        Ok(())
    }

    /// `holders` are the other members that have it.
    async fn spread_one(
        &self,
        pass: &mut Pass,
        sound: SoundId,
        came_at_ms: u64,
        mut holders: BTreeSet<NodeId>,
    ) -> Result<(), Error> {
        let is_away =
            |pass: &Pass, node| pass.members.iter().any(|it| it.node == node && !it.is_up);
        let homes = loop {
            let has = |node: NodeId| self.is_local(node) || holders.contains(&node);
            let able =
                pass.members.iter().filter(|it| it.takes_copies || !it.is_up || has(it.node));
            let mut order: Vec<_> = able.map(|member| member.node).collect();
            rank_across_zones(&mut order, &sound.hash, &|node| pass.zone_of(node));
            // Only one holder sends: the last, whose own copy may be surplus afterward.
            let later = order.iter().skip_while(|node| !self.is_local(**node));
            let is_sender = later.copied().all(|node| !holders.contains(&node));
            order.truncate(COPIES);
            let target = order.iter().copied().find(|node| !has(*node) && !is_away(pass, *node));
            let Some(target) = target.filter(|_| is_sender) else { break order };
            if self.is_forgotten(&sound, came_at_ms).await? {
                return self.on_disk(move |disk| disk.remove(&sound)).await;
            }
            let bytes = match self.read_promptly(&sound).await? {
                PeerResult::Found(bytes) => bytes,
                // A file that is damaged everywhere has a notice of its own.
                PeerResult::Absent => return Ok(()),
                PeerResult::Unknown => {
                    pass.note_failure();
                    return Ok(());
                }
            };
            if self.put_on(target, &sound, &bytes).await? {
                pass.has_copied = holders.insert(target);
            } else {
                pass.members.iter_mut().for_each(|it| it.takes_copies &= it.node != target);
                pass.note_failure();
            }
        };
        let is_surplus = homes.len() == COPIES && homes.iter().all(|node| holders.contains(node));
        if is_surplus && pass.may_trim && self.are_intact(&sound, &homes).await? {
            self.inner.repair.locked().fresh.remove(&sound);
            return self.on_disk(move |disk| disk.remove(&sound)).await;
        }
        let at_home = homes.iter().find(|node| holders.contains(node)).or(holders.first());
        match at_home.or_else(|| homes.iter().find(|node| is_away(pass, **node))) {
            Some(partner) => *pass.found.partners.entry(*partner).or_default() += 1,
            None => pass.found.single += 1,
        }
        Ok(())
    }

    async fn are_intact(&self, sound: &SoundId, nodes: &[NodeId]) -> Result<bool, Error> {
        for node in nodes {
            if !self.read_from(*node, sound, None).await?.is_found() {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
