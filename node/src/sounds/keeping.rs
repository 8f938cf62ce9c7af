//! Keeps each recording on two nodes, and finds it again.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_protocol::NodeId;
use futures_util::future::join_all;
use ring::digest::{SHA256, digest};
use tokio::time::{MissedTickBehavior, interval};

use super::disk::PIECE_BYTES;
use super::others::{Answer, Question};
use super::{SOUND_MAX_BYTES, SoundId, Sounds};
use crate::Error;
use crate::cluster::{MemberState, Role};
use crate::hex::to_hex;
use crate::net::Locked;

/// How many nodes keep each recording.
const COPIES: usize = 2;

/// How often a node checks that others have copies of what it has.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(10 * 60);

/// How often a node looks for recordings in the store that nobody needs, and how long it must have
/// heard all full members before.
#[cfg(feature = "s3")]
const CLEAN_INTERVAL: Duration = Duration::from_secs(24 * 3_600);

/// Recordings that are checked at a time: some 10 KB of names.
const PAGE_SOUNDS: usize = 100;

impl Sounds {
    /// Stores a recording of this database on two nodes, or on one if there are no more. Returns
    /// its name.
    pub(super) async fn keep(&self, database: &str, bytes: &[u8]) -> Result<SoundId, Error> {
        Ok(self.keep_copies(database, bytes).await?.0)
    }

    /// On how many nodes a recording has to be before its switch may delete it.
    pub(super) fn copies_wanted(&self) -> usize {
        let cluster = self.inner.cluster.get();
        let registry = cluster.map(|cluster| cluster.registry().borrow().clone());
        let full = registry.map_or(1, |registry| {
            registry.members().filter(|(_, member)| member.role == Role::Full).count()
        });
        full.clamp(1, COPIES)
    }

    /// Sends a recording that too few nodes have to others, if they are there. Returns whether
    /// enough have it; none if no node that works has it.
    pub(super) async fn keep_another(&self, sound: &SoundId) -> Result<Option<bool>, Error> {
        if self.keepers(sound).len() < self.copies_wanted() {
            return Ok(Some(false));
        }
        let Some(bytes) = self.read(sound).await? else { return Ok(None) };
        let (_, copies) = self.keep_copies(&sound.database, &bytes).await?;
        Ok(Some(copies >= self.copies_wanted()))
    }

    /// [`Sounds::keep`], which also returns how many nodes have it.
    pub(super) async fn keep_copies(
        &self,
        database: &str,
        bytes: &[u8],
    ) -> Result<(SoundId, usize), Error> {
        let hash = to_hex(digest(&SHA256, bytes).as_ref());
        let sound = SoundId { database: database.to_owned(), hash };
        let keepers = self.keepers(&sound);
        let (first, others) = keepers.split_at(keepers.len().min(COPIES));
        let first = first.iter().map(|node| self.put_on(*node, &sound, bytes));
        let mut copies = 0;
        for kept in join_all(first).await {
            copies += usize::from(kept?);
        }
        for node in others {
            if copies < COPIES && self.put_on(*node, &sound, bytes).await? {
                copies += 1;
            }
        }
        if copies == 0 { Err(Error::StoreBusy) } else { Ok((sound, copies)) }
    }

    /// The full members that work, in the order in which they are to keep a recording. All nodes
    /// agree on it. The second is in another zone than the first, if there is one.
    fn keepers(&self, sound: &SoundId) -> Vec<NodeId> {
        let Some(cluster) = self.inner.cluster.get() else { return Vec::new() };
        let members = cluster.members().borrow().clone();
        let able = members
            .all
            .values()
            .filter(|member| member.role == Role::Full && member.state != MemberState::Down);
        let score = |node: NodeId| {
            let key = [sound.hash.as_bytes(), node.as_bytes()].concat();
            digest(&SHA256, &key).as_ref().to_vec()
        };
        let mut able: Vec<_> =
            able.map(|member| (score(member.id), &member.zone, member.id)).collect();
        able.sort_unstable();
        if let Some(zone) = able.first().map(|(_, zone, _)| (*zone).clone()) {
            able[1..].sort_by_key(|(_, other, _)| **other == zone);
        }
        able.into_iter().map(|(_, _, node)| node).collect()
    }

    /// Whether any node that keeps recordings can be reached.
    pub(super) fn reaches_full_member(&self) -> bool {
        self.inner.cluster.get().is_some_and(|it| it.members().borrow().has_live_full_member())
    }

    pub(super) fn is_local(&self, node: NodeId) -> bool {
        self.inner.cluster.get().is_some_and(|cluster| cluster.local() == node)
    }

    async fn put_on(&self, node: NodeId, sound: &SoundId, bytes: &[u8]) -> Result<bool, Error> {
        let last = bytes.len().div_ceil(PIECE_BYTES).saturating_sub(1);
        for (number, piece) in bytes.chunks(PIECE_BYTES).enumerate() {
            let length = (number == last).then_some(bytes.len() as u64);
            let (key, number) = (sound.key(), number as u32);
            let answer = if self.is_local(node) {
                Some(self.keep_piece(key, number, piece.to_vec(), length).await?)
            } else {
                let bytes = piece.to_vec().into();
                self.ask(node, Question::Keep { sound: key, number, bytes, length }).await
            };
            if answer != Some(Answer::Kept) {
                return Ok(false);
            }
        }
        Ok(!bytes.is_empty())
    }

    /// Stores a piece on this node.
    pub(super) async fn keep_piece(
        &self,
        sound: String,
        number: u32,
        bytes: Vec<u8>,
        length: Option<u64>,
    ) -> Result<Answer, Error> {
        let is_possible = (number as usize) < SOUND_MAX_BYTES.div_ceil(PIECE_BYTES);
        let sound = SoundId::read(&sound).filter(|_| is_possible && bytes.len() <= PIECE_BYTES);
        let Some(sound) = sound else { return Ok(Answer::Failed) };
        let now_ms = self.inner.host.clock.unix_ms();
        let is_right =
            self.on_disk(move |disk| disk.put(&sound, number, &bytes, length, now_ms)).await?;
        Ok(if is_right { Answer::Kept } else { Answer::Failed })
    }

    /// A piece that this node has.
    pub(super) async fn read_piece(&self, sound: String, number: u32) -> Result<Answer, Error> {
        let Some(sound) = SoundId::read(&sound) else { return Ok(Answer::Failed) };
        let wanted = sound.clone();
        let piece = self.on_disk(move |disk| disk.piece(&wanted, number)).await?;
        #[cfg(feature = "s3")]
        let piece = match (piece, self.store().await?) {
            (None, Some(store)) => store.piece(&sound, number).await?,
            (piece, _) => piece,
        };
        Ok(match piece {
            Some((bytes, length)) => Answer::Piece(Some(bytes.into()), length),
            None => Answer::Piece(None, 0),
        })
    }

    /// Which of these recordings this node lacks.
    pub(super) async fn lacks(&self, sounds: Vec<String>) -> Result<Answer, Error> {
        // This node has moved them there, or will.
        #[cfg(feature = "s3")]
        if self.store().await?.is_some() {
            return Ok(Answer::Lacks(Vec::new()));
        }
        let sounds: Vec<_> =
            sounds.iter().take(PAGE_SOUNDS).filter_map(|sound| SoundId::read(sound)).collect();
        let lacking = self.on_disk(move |disk| disk.lacking(&sounds)).await?;
        Ok(Answer::Lacks(lacking.iter().map(SoundId::key).collect()))
    }

    /// Reads a recording, wherever it is. None if no node that works has it.
    ///
    /// # Errors
    /// If this node's disk cannot be read, or is too busy.
    pub(crate) async fn read(&self, sound: &SoundId) -> Result<Option<Vec<u8>>, Error> {
        let mut keepers = self.keepers(sound);
        // This node's own disk is the nearest.
        keepers.sort_by_key(|node| !self.is_local(*node));
        for node in keepers {
            if let Some(bytes) = self.read_from(node, sound).await? {
                return Ok(Some(bytes));
            }
        }
        Ok(None)
    }

    async fn read_from(&self, node: NodeId, sound: &SoundId) -> Result<Option<Vec<u8>>, Error> {
        let mut bytes = Vec::new();
        for number in 0.. {
            let answer = if self.is_local(node) {
                Some(self.read_piece(sound.key(), number).await?)
            } else {
                self.ask(node, Question::Read { sound: sound.key(), number }).await
            };
            let Some(Answer::Piece(Some(piece), length)) = answer else { return Ok(None) };
            bytes.extend_from_slice(&piece);
            if piece.is_empty() || bytes.len() as u64 >= length || bytes.len() > SOUND_MAX_BYTES {
                break;
            }
        }
        // Another node may be wrong, or lie.
        let is_right = to_hex(digest(&SHA256, &bytes).as_ref()) == sound.hash;
        Ok(is_right.then_some(bytes))
    }

    /// Looks after the copies until the task is aborted.
    pub(super) async fn keep_up(self) {
        let mut rounds = interval(UPKEEP_INTERVAL);
        rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);
        #[cfg(feature = "s3")]
        let mut since_cleaning = tokio::time::Instant::now();
        // The first tick comes at once, before the others are known.
        rounds.tick().await;
        loop {
            rounds.tick().await;
            if let Err(error) = self.keep_up_once().await {
                tracing::warn!(%error, "cannot copy or delete recordings, retrying");
            }
            #[cfg(feature = "s3")]
            if !self.hears_all() {
                since_cleaning = tokio::time::Instant::now();
            } else if since_cleaning.elapsed() >= CLEAN_INTERVAL {
                since_cleaning = tokio::time::Instant::now();
                if let Err(error) = self.clean_store().await {
                    tracing::warn!(%error, "cannot delete old recordings from the store");
                }
            }
        }
    }

    /// Makes missing copies, and deletes those that are not needed. If the operator has named a
    /// store, all recordings move there.
    pub(super) async fn keep_up_once(&self) -> Result<(), Error> {
        #[cfg(feature = "s3")]
        let store = self.store().await?;
        #[cfg(feature = "s3")]
        if let Some(store) = &store {
            store.announce(&self.cluster_id()).await?;
        }
        let mut after = String::new();
        loop {
            let start = after.clone();
            let page = self.on_disk(move |disk| disk.page(&start, PAGE_SOUNDS)).await?;
            let Some((last, _)) = page.last() else { return Ok(()) };
            after = last.key();
            let mut kept_by: BTreeMap<NodeId, Vec<SoundId>> = BTreeMap::new();
            for (sound, came_at_ms) in page {
                if self.is_forgotten(&sound, came_at_ms).await? {
                    self.on_disk(move |disk| disk.remove(&sound)).await?;
                    continue;
                }
                #[cfg(feature = "s3")]
                if let Some(store) = &store {
                    if let Some(bytes) = self.read(&sound).await? {
                        store.put(&sound, bytes).await?;
                        self.on_disk(move |disk| disk.remove(&sound)).await?;
                    }
                    continue;
                }
                let keepers = self.keepers(&sound).into_iter().take(COPIES);
                for node in keepers.filter(|node| !self.is_local(*node)) {
                    kept_by.entry(node).or_default().push(sound.clone());
                }
            }
            for (node, sounds) in kept_by {
                self.complete(node, &sounds).await?;
            }
        }
    }

    /// Whether this node has a recording that no other working node has.
    #[cfg(feature = "console")]
    pub(crate) async fn has_single_copy(&self) -> Result<bool, Error> {
        let mut after = String::new();
        loop {
            let page = self.on_disk(move |disk| disk.page(&after, PAGE_SOUNDS)).await?;
            let Some((last, _)) = page.last() else { return Ok(false) };
            after = last.key();
            let mut single: Vec<_> = page.into_iter().map(|(sound, _)| sound).collect();
            let mut asked = Vec::new();
            while let Some(sound) = single.first() {
                let is_next = |node: &NodeId| !self.is_local(*node) && !asked.contains(node);
                let Some(node) = self.keepers(sound).into_iter().find(is_next) else {
                    return Ok(true);
                };
                asked.push(node);
                let keys = single.iter().map(SoundId::key).collect();
                if let Some(Answer::Lacks(lacking)) = self.ask(node, Question::Lack(keys)).await {
                    single.retain(|sound| lacking.contains(&sound.key()));
                }
            }
        }
    }

    /// Sends another node what it lacks of these recordings.
    async fn complete(&self, node: NodeId, sounds: &[SoundId]) -> Result<(), Error> {
        if self.inner.questions.locked().is_silent(node) {
            return Ok(());
        }
        let keys = sounds.iter().map(SoundId::key).collect();
        let Some(Answer::Lacks(lacking)) = self.ask(node, Question::Lack(keys)).await else {
            return Ok(());
        };
        for sound in sounds.iter().filter(|sound| lacking.contains(&sound.key())) {
            if let Some(bytes) = self.read(sound).await? {
                self.put_on(node, sound, &bytes).await?;
            }
        }
        Ok(())
    }
}
