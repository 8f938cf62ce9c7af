//! Keeps each recording on two nodes, and finds it again.

use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_cluster::net::Locked;
use fipple_cluster::{Cluster, MemberState, Role};
use fipple_protocol::NodeId;
use futures_util::future::join_all;
use ring::digest::{SHA256, digest};

use super::disk::PIECE_BYTES;
use super::others::{Answer, Question};
use super::{SOUND_MAX_BYTES, SoundId, Sounds};

/// How many nodes keep each recording.
pub(super) const COPIES: usize = 2;

/// Recordings that are checked at a time: some 10 KB of names.
pub(super) const PAGE_SOUNDS: usize = 100;

/// Sorts members, each with its zone, into the order in which they are to keep a recording. All
/// nodes agree on it. The second is in another zone than the first, if there is one.
pub(super) fn ranked(sound: &SoundId, mut members: Vec<(NodeId, &str)>) -> Vec<NodeId> {
    members.sort_by_cached_key(|(node, _)| {
        digest(&SHA256, &[sound.hash.as_bytes(), node.as_bytes()].concat()).as_ref().to_vec()
    });
    if let Some(((_, zone), rest)) = members.split_first_mut() {
        rest.sort_by_key(|(_, other)| other == zone);
    }
    members.into_iter().map(|(node, _)| node).collect()
}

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
    /// enough have it; none if no node that works has it.
    pub(super) async fn keep_another(&self, sound: &SoundId) -> Result<Option<bool>, Error> {
        if self.targets(sound).len() < self.copies_wanted() {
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
        let keepers = self.targets(&sound);
        let (first, others) = keepers.split_at(keepers.len().min(COPIES));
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
    fn keepers(&self, sound: &SoundId) -> Vec<NodeId> {
        let Some(cluster) = self.inner.cluster.get() else { return Vec::new() };
        let members = cluster.members().borrow().clone();
        let able = members
            .all
            .values()
            .filter(|member| member.role == Role::Full && member.state != MemberState::Down);
        ranked(sound, able.map(|member| (member.id, &*member.zone)).collect())
    }

    /// Those of them that can store a new one.
    fn targets(&self, sound: &SoundId) -> Vec<NodeId> {
        let Some(cluster) = self.inner.cluster.get() else { return Vec::new() };
        let members = cluster.members().borrow().clone();
        let mut able = self.keepers(sound);
        cluster.prefer_storing(&mut able, |node| *node);
        let able = able.iter().filter_map(|node| members.all.get(node));
        ranked(sound, able.map(|member| (member.id, &*member.zone)).collect())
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

    /// How many running full members have a recording.
    pub async fn count_holders(&self, sound: &SoundId) -> Result<usize, Error> {
        let mut holders = 0;
        for node in self.keepers(sound) {
            let answer = match self.is_local(node) {
                true => Some(self.lacks(vec![sound.key()]).await?),
                false => self.ask(node, Question::Lack(vec![sound.key()])).await,
            };
            holders += usize::from(answer == Some(Answer::Lacks(Vec::new())));
            if holders == COPIES {
                break;
            }
        }
        Ok(holders)
    }

    /// Reads a recording, wherever it is. None if no node or switch that works has it.
    ///
    /// # Errors
    /// If this node's disk cannot be read, or is too busy.
    pub async fn read(&self, sound: &SoundId) -> Result<Option<Vec<u8>>, Error> {
        let on_nodes = self.read_on_nodes(sound).await;
        if matches!(on_nodes, Ok(Some(_))) {
            return on_nodes;
        }
        Box::pin(self.refetch(sound)).await?.map_or(on_nodes, |bytes| Ok(Some(bytes)))
    }

    /// [`Sounds::read`], without asking switches.
    pub async fn read_on_nodes(&self, sound: &SoundId) -> Result<Option<Vec<u8>>, Error> {
        let mut keepers = self.keepers(sound);
        // This node's own disk is the nearest.
        keepers.sort_by_key(|node| !self.is_local(*node));
        let mut result = Ok(None);
        for node in keepers {
            match self.read_from(node, sound).await {
                Ok(Some(bytes)) => return Ok(Some(bytes)),
                Ok(None) => {}
                Err(error) => result = Err(error),
            }
        }
        result
    }

    pub(super) async fn read_from(
        &self,
        node: NodeId,
        sound: &SoundId,
    ) -> Result<Option<Vec<u8>>, Error> {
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
}
