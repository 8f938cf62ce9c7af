//! Keeps each recording on two nodes, and finds it again.

use std::time::Duration;

use fipple_base::Error;
use fipple_base::boxed;
use fipple_base::duty::{Duty, prefer};
use fipple_base::hex::to_hex;
use fipple_base::peer_requests::PeerResult;
use fipple_cluster::net::Locked;
use fipple_cluster::{Cluster, MemberState, Role};
use fipple_protocol::NodeId;
use futures_util::future::join_all;
use ring::digest::{SHA256, digest};

use super::disk::PIECE_BYTES;
use super::others::{Answer, Question, SLOW_PIECE_TIMEOUT};
use super::{SOUND_MAX_BYTES, SoundId, Sounds};

/// How many nodes keep each recording.
pub(super) const COPIES: usize = 2;

/// Recordings that are checked at a time: some 10 KB of names.
pub(super) const PAGE_SOUNDS: usize = 100;

impl Sounds {
    /// Stores a recording of this database on two nodes, or on one if there are no more. Returns
    /// its name.
    pub async fn keep(&self, database: &str, bytes: &[u8]) -> Result<SoundId, Error> {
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
    /// enough have it; none if it cannot be read from nodes, and the switch has to send it again.
    pub(super) async fn keep_another(&self, sound: &SoundId) -> Result<Option<bool>, Error> {
        if self.targets(sound).len() < self.copies_wanted() {
            return Ok(Some(false));
        }
        let PeerResult::Found(bytes) = self.read_promptly(sound).await? else { return Ok(None) };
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
        let targets = self.targets(&sound);
        let (first, others) = targets.split_at(targets.len().min(COPIES));
        let first = first.iter().map(|node| self.put_on(*node, &sound, bytes));
        let mut results = join_all(first).await;
        let count =
            |results: &[Result<bool, Error>]| results.iter().flatten().filter(|it| **it).count();
        for node in others {
            if count(&results) < COPIES {
                results.push(self.put_on(*node, &sound, bytes).await);
            }
        }
        match count(&results) {
            0 => Err(results.into_iter().find_map(Result::err).unwrap_or(Error::StoreBusy)),
            copies => Ok((sound, copies)),
        }
    }

    /// The full members that work, those first that should have a recording.
    fn possible_holders(&self, sound: &SoundId) -> Vec<NodeId> {
        let Some(cluster) = self.inner.cluster.get() else { return Vec::new() };
        Duty::Audio { hash: &sound.hash }.ranking(cluster, None)
    }

    /// Those of them that can store a new one.
    fn targets(&self, sound: &SoundId) -> Vec<NodeId> {
        let Some(cluster) = self.inner.cluster.get() else { return Vec::new() };
        Duty::NewAudio { hash: &sound.hash }.ranking(cluster, None)
    }

    /// Whether any full member could release a switch's copies, or delete them with their items.
    /// Routers cannot.
    pub(crate) fn may_have_steward(&self) -> bool {
        let Some(cluster) = self.inner.cluster.get() else { return false };
        let members = cluster.members().borrow().clone();
        let registry = cluster.registry().borrow().clone();
        registry.members().any(|(node, enrolled)| {
            let is_router = members.all.get(&node).is_some_and(|one| one.is_steward == Some(false));
            enrolled.role == Role::Full && !is_router
        })
    }

    /// Whether any node that keeps recordings can be reached.
    pub(super) fn reaches_full_member(&self) -> bool {
        self.inner.cluster.get().is_some_and(|it| it.members().borrow().has_live_full_member())
    }

    pub(super) fn is_local(&self, node: NodeId) -> bool {
        self.inner.cluster.get().is_some_and(|cluster| cluster.local() == node)
    }

    #[boxed]
    pub(super) async fn put_on(
        &self,
        node: NodeId,
        sound: &SoundId,
        bytes: &[u8],
    ) -> Result<bool, Error> {
        let last = bytes.len().div_ceil(PIECE_BYTES).saturating_sub(1);
        for (number, piece) in bytes.chunks(PIECE_BYTES).enumerate() {
            let length = (number == last).then_some(bytes.len() as u64);
            let (key, number) = (sound.key(), number as u32);
            let answer = if self.is_local(node) {
                self.keep_piece(key, number, piece.to_vec(), length).await?.meaning()
            } else {
                let bytes = piece.to_vec().into();
                self.ask(node, Question::Keep { sound: key, number, bytes, length }).await
            };
            if answer != PeerResult::Found(Answer::Kept) {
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
        let is_open = !self.inner.repair.locked().is_closed;
        let Some(sound) = sound.filter(|_| is_open) else { return Ok(Answer::Failed) };
        let agreed_ms = self.inner.cluster.get().map(Cluster::agreed_ms);
        let now_ms = agreed_ms.unwrap_or_else(|| self.inner.host.clock.unix_ms());
        let whole = length.map(|_| sound.clone());
        let is_right =
            self.on_disk(move |disk| disk.put(&sound, number, &bytes, length, now_ms)).await?;
        if let Some(sound) = whole.filter(|_| is_right) {
            self.inner.repair.locked().arrived(sound, now_ms);
        }
        Ok(if is_right { Answer::Kept } else { Answer::Failed })
    }

    /// A piece that this node has.
    pub(super) async fn read_piece(&self, sound: String, number: u32) -> Result<Answer, Error> {
        let Some(sound) = SoundId::read(&sound) else { return Ok(Answer::Failed) };
        let wanted = sound.clone();
        let piece = self.on_disk(move |disk| disk.piece(&wanted, number)).await?;
        #[cfg(feature = "server")]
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
        if self.inner.repair.locked().is_closed {
            return Ok(Answer::Failed);
        }
        // This node has moved them there, or will.
        #[cfg(feature = "server")]
        if self.has_working_store().await? {
            return Ok(Answer::Lacks(Vec::new()));
        }
        let sounds: Vec<_> =
            sounds.iter().take(PAGE_SOUNDS).filter_map(|sound| SoundId::read(sound)).collect();
        let lacking = self.on_disk(move |disk| disk.lacking(&sounds)).await?;
        Ok(Answer::Lacks(lacking.iter().map(SoundId::key).collect()))
    }

    /// How many running full members confirm that they have a recording.
    pub async fn count_holders(&self, sound: &SoundId) -> Result<usize, Error> {
        let mut holders = 0;
        for node in self.possible_holders(sound) {
            let answer = match self.is_local(node) {
                true => self.lacks(vec![sound.key()]).await?.meaning(),
                false => self.ask(node, Question::Lack(vec![sound.key()])).await,
            };
            holders += usize::from(answer == PeerResult::Found(Answer::Lacks(Vec::new())));
            if holders == COPIES {
                break;
            }
        }
        Ok(holders)
    }

    /// Reads a recording for a client, who must not be told that it is gone while a member that is
    /// down may have it. None if no member has it.
    ///
    /// # Errors
    /// As for [`Sounds::read`], and [`Error::NoAnswer`] if a full member is down or silent.
    pub async fn download(&self, sound: &SoundId) -> Result<Option<Vec<u8>>, Error> {
        let were_all_up = self.are_all_holders_up();
        match self.read(sound).await?.known()? {
            None if !were_all_up || !self.are_all_holders_up() => Err(Error::NoAnswer),
            bytes => Ok(bytes),
        }
    }

    fn are_all_holders_up(&self) -> bool {
        let Some(cluster) = self.inner.cluster.get() else { return false };
        let members = cluster.members().borrow().clone();
        let registry = cluster.registry().borrow().clone();
        let is_up = |node| members.all.get(&node).is_some_and(|one| one.state != MemberState::Down);
        registry.members().all(|(node, enrolled)| enrolled.role != Role::Full || is_up(node))
    }

    /// Reads a recording, wherever it is. It is absent if no switch has it, and all running full
    /// members say that they have none.
    ///
    /// # Errors
    /// If this node's disk cannot be read, or is too busy.
    pub async fn read(&self, sound: &SoundId) -> Result<PeerResult<Vec<u8>>, Error> {
        match self.read_promptly(sound).await? {
            // Only now, so that one busy member does not delay what another source has.
            PeerResult::Unknown => self.read_within(sound, Some(SLOW_PIECE_TIMEOUT)).await,
            result => Ok(result),
        }
    }

    /// [`Sounds::read`] without waiting for a busy member, because a caller may be waiting.
    pub(super) async fn read_promptly(
        &self,
        sound: &SoundId,
    ) -> Result<PeerResult<Vec<u8>>, Error> {
        let on_nodes = self.read_on_nodes(sound).await;
        if matches!(on_nodes, Ok(PeerResult::Found(_))) {
            return on_nodes;
        }
        let on_switch = Box::pin(self.refetch(sound)).await?;
        on_switch.map_or(on_nodes, |bytes| Ok(PeerResult::Found(bytes)))
    }

    /// Reads a recording without asking switches, or waiting for a busy member.
    pub async fn read_on_nodes(&self, sound: &SoundId) -> Result<PeerResult<Vec<u8>>, Error> {
        self.read_within(sound, None).await
    }

    #[boxed]
    async fn read_within(
        &self,
        sound: &SoundId,
        patience: Option<Duration>,
    ) -> Result<PeerResult<Vec<u8>>, Error> {
        let mut nodes = self.possible_holders(sound);
        // This node's own disk is the nearest.
        prefer(&mut nodes, &|node| self.is_local(node));
        let mut result = Ok(PeerResult::Absent);
        for node in nodes {
            result = match self.read_from(node, sound, patience).await {
                Ok(PeerResult::Found(bytes)) => return Ok(PeerResult::Found(bytes)),
                Ok(missing) => result.map(|earlier| earlier.or(missing)),
                Err(error) => Err(error),
            };
        }
        result
    }

    /// `patience` replaces the timeout for each piece.
    #[boxed]
    pub(super) async fn read_from(
        &self,
        node: NodeId,
        sound: &SoundId,
        patience: Option<Duration>,
    ) -> Result<PeerResult<Vec<u8>>, Error> {
        let mut bytes = Vec::new();
        for number in 0.. {
            let answer = if self.is_local(node) {
                self.read_piece(sound.key(), number).await?.meaning()
            } else {
                self.ask_within(node, Question::Read { sound: sound.key(), number }, patience).await
            };
            let (piece, length) = match answer {
                PeerResult::Found(Answer::Piece(Some(piece), length)) => (piece, length),
                PeerResult::Absent => return Ok(PeerResult::Absent),
                PeerResult::Found(_) | PeerResult::Unknown => return Ok(PeerResult::Unknown),
            };
            bytes.extend_from_slice(&piece);
            if piece.is_empty() || bytes.len() as u64 >= length || bytes.len() > SOUND_MAX_BYTES {
                break;
            }
        }
        // Another node may be wrong, or lie. Then it does not have this recording.
        let is_right = to_hex(digest(&SHA256, &bytes).as_ref()) == sound.hash;
        Ok(if is_right { PeerResult::Found(bytes) } else { PeerResult::Absent })
    }
}
