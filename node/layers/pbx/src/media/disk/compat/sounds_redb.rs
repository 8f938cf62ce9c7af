//! `sounds.redb`, in which earlier releases keep all audio. They can open whatever is written here.

use std::cell::{Cell, RefCell};
use std::io::{self, ErrorKind};
use std::ops::Bound;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_cluster::net::Disk;
use fipple_crdt::{Backend, Overlay};
use redb::{
    Builder, Database, Durability, ReadableDatabase, ReadableTable, TableDefinition, TableError,
    WriteTransaction,
};
use ring::digest::{Context, SHA256, SHA256_OUTPUT_LEN, digest};

use super::reclaiming::PageTracker;
use crate::media::disk::PIECE_BYTES;
use crate::media::{SOUND_MAX_BYTES, SoundId};

pub(in crate::media::disk) const FILE: &str = "sounds.redb";

/// Where a damaged file is kept for inspection. Other nodes have copies of its contents.
const DAMAGED_FILE: &str = "sounds.redb.damaged";

/// Pages of the file that are kept in memory. Hardly any recording is read twice.
const CACHE_BYTES: usize = 128 * 1024;

/// With less free space, a database that was opened read-only stays so: opening it again may read
/// all of it.
const REOPEN_FREE_BYTES: u64 = 1 << 20;

const PIECES_MAX: u32 = SOUND_MAX_BYTES.div_ceil(PIECE_BYTES) as u32;

/// Pieces by recording and number, each behind its SHA-256. Tables of other types than those of
/// documents would add half a megabyte to the binary for routers.
const PIECES: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("pieces");

/// The length in bytes of each recording that is complete, and when it came, in Unix milliseconds:
/// eight bytes each.
const SOUNDS: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("sounds");

/// The database is opened when it is needed, and created only by [`Legacy::put`].
pub(in crate::media::disk) struct Legacy {
    disk: Arc<dyn Disk>,
    open: RefCell<Option<(Database, Access)>>,
    /// Whether to verify the whole file when it is next opened.
    is_suspect: Cell<bool>,
    pages: PageTracker,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Access {
    Read,
    Write,
}

/// A complete recording.
pub(in crate::media::disk) struct Row {
    pub(in crate::media::disk) sound: SoundId,
    pub(in crate::media::disk) length: u64,
    pub(in crate::media::disk) came_at_ms: u64,
}

impl Row {
    fn read(sound: SoundId, value: &[u8]) -> Self {
        let number = |at: usize| value.get(at..at + 8).and_then(|bytes| bytes.try_into().ok());
        let number = |at| number(at).map_or(0, u64::from_be_bytes);
        Self { sound, length: number(0), came_at_ms: number(8) }
    }
}

fn piece_key(sound: &SoundId, number: u32) -> Vec<u8> {
    [sound.key().as_bytes(), &[0], &number.to_be_bytes()].concat()
}

fn audio_in(piece: &[u8]) -> &[u8] {
    piece.get(SHA256_OUTPUT_LEN..).unwrap_or_default()
}

fn matches(
    pieces: &impl ReadableTable<&'static [u8], &'static [u8]>,
    sound: &SoundId,
    length: u64,
) -> Result<bool, redb::Error> {
    let (mut hash, mut found) = (Context::new(&SHA256), 0);
    for number in 0..PIECES_MAX {
        let Some(piece) = pieces.get(&*piece_key(sound, number))? else { break };
        hash.update(audio_in(piece.value()));
        found += audio_in(piece.value()).len() as u64;
    }
    Ok(found == length && to_hex(hash.finish().as_ref()) == sound.hash)
}

/// Commits in two phases, with the allocator's state. Without that, the next start would read the
/// whole file twice.
fn commit(mut transaction: WriteTransaction) -> Result<(), redb::Error> {
    transaction.set_quick_repair(true);
    Ok(transaction.commit()?)
}

/// redb trusts the structure of its file, and panics where a disk has changed it.
fn guard<T>(work: impl FnOnce() -> Result<T, redb::Error>) -> Result<T, redb::Error> {
    let damaged = |_| Err(redb::Error::Corrupted("its structure is invalid".to_owned()));
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(damaged)
}

fn failed(error: redb::Error) -> Error {
    Error::io(format!("use {FILE}"))(match error {
        redb::Error::Io(error) => error,
        other => io::Error::other(other.to_string()),
    })
}

/// Whether the file itself is damaged. A disk that is full or busy leaves it as it is.
fn is_damage(error: &redb::Error) -> bool {
    match error {
        redb::Error::Corrupted(_) => true,
        redb::Error::Io(error) => {
            matches!(error.kind(), ErrorKind::InvalidData | ErrorKind::UnexpectedEof)
        }
        _ => false,
    }
}

impl Legacy {
    pub(in crate::media::disk) fn new(disk: Arc<dyn Disk>) -> Self {
        let pages = PageTracker::default();
        Self { disk, open: RefCell::default(), is_suspect: Cell::default(), pages }
    }

    pub(in crate::media::disk) fn exists(&self) -> bool {
        self.open.borrow().is_some() || !matches!(self.disk.info(FILE), Ok(None))
    }

    fn open_for(&self, access: Access) -> Result<(Database, Access), redb::Error> {
        let file = self.disk.open_storage(FILE)?;
        let file = match access {
            Access::Read => Box::new(Overlay::over(file)),
            Access::Write => self.pages.watch(file),
        };
        let mut builder = Builder::new();
        builder.set_cache_size(CACHE_BYTES).set_check_integrity_on_open(self.is_suspect.get());
        guard(|| {
            let database = builder.create_with_backend(Backend(file))?;
            let found = database.begin_read()?.open_table(SOUNDS).map(drop);
            if access == Access::Write || matches!(found, Err(TableError::TableDoesNotExist(_))) {
                let transaction = database.begin_write()?;
                transaction.open_table(PIECES)?;
                transaction.open_table(SOUNDS)?;
                commit(transaction)?;
            }
            self.is_suspect.set(false);
            Ok((database, access))
        })
    }

    /// Opens the file: read-only if the disk takes no writes. A damaged one is set aside.
    fn prepare(&self, wanted: Access) -> Result<(), redb::Error> {
        let present = self.open.borrow().as_ref().map(|(_, access)| *access);
        if present == Some(Access::Write) || present == Some(wanted) {
            return Ok(());
        }
        let is_full = || self.disk.room().is_some_and(|room| room.free_bytes < REOPEN_FREE_BYTES);
        if present.is_some() && is_full() {
            return Err(redb::Error::Io(ErrorKind::StorageFull.into()));
        }
        self.close();
        let opened = match self.open_for(Access::Write) {
            Err(error) if is_damage(&error) => {
                tracing::error!(%error, "this node's recordings are damaged; others have copies");
                self.disk.rename(FILE, DAMAGED_FILE)?;
                self.open_for(Access::Write)
            }
            Err(_) if wanted == Access::Read => self.open_for(Access::Read),
            opened => opened,
        };
        self.open.replace(Some(opened?));
        Ok(())
    }

    fn close(&self) {
        let open = self.open.take();
        let _panicked = catch_unwind(AssertUnwindSafe(|| drop(open)));
    }

    /// Reading a database that does not exist gives the default.
    fn with<T: Default>(
        &self,
        access: Access,
        job: impl FnOnce(&Database) -> Result<T, redb::Error>,
    ) -> Result<T, Error> {
        if access == Access::Write || self.exists() {
            self.prepare(access).map_err(failed)?;
        }
        let done = match &*self.open.borrow() {
            Some((database, _)) => guard(|| job(database)),
            None => Ok(T::default()),
        };
        if let Err(error) = &done {
            // After an error, redb refuses everything until the file is opened again.
            self.is_suspect.set(is_damage(error));
            self.close();
        }
        done.map_err(failed)
    }

    pub(in crate::media::disk) fn put(
        &self,
        sound: &SoundId,
        number: u32,
        bytes: &[u8],
        length: Option<u64>,
        now_ms: u64,
    ) -> Result<bool, Error> {
        self.with(Access::Write, |database| {
            let mut transaction = database.begin_write()?;
            let piece = [digest(&SHA256, bytes).as_ref(), bytes].concat();
            transaction.open_table(PIECES)?.insert(&*piece_key(sound, number), &*piece)?;
            let Some(length) = length else {
                // It reaches the disk with the last piece.
                transaction.set_durability(Durability::None)?;
                transaction.commit()?;
                return Ok(true);
            };
            let is_right = matches(&transaction.open_table(PIECES)?, sound, length)?;
            if is_right {
                let value = [length, now_ms].map(u64::to_be_bytes).concat();
                transaction.open_table(SOUNDS)?.insert(sound.key().as_bytes(), &*value)?;
                commit(transaction)?;
            }
            Ok(is_right)
        })
    }

    pub(in crate::media::disk) fn row(&self, sound: &SoundId) -> Result<Option<Row>, Error> {
        self.with(Access::Read, |database| {
            let sounds = database.begin_read()?.open_table(SOUNDS)?;
            let value = sounds.get(sound.key().as_bytes())?;
            Ok(value.map(|value| Row::read(sound.clone(), value.value())))
        })
    }

    pub(in crate::media::disk) fn piece(
        &self,
        sound: &SoundId,
        number: u32,
    ) -> Result<Option<(Vec<u8>, u64)>, Error> {
        let Some(Row { length, .. }) = self.row(sound)? else { return Ok(None) };
        let piece = self.with(Access::Read, |database| {
            let pieces = database.begin_read()?.open_table(PIECES)?;
            if number == 0 && !matches(&pieces, sound, length)? {
                return Ok(None);
            }
            let piece = pieces.get(&*piece_key(sound, number))?;
            Ok(piece.map(|piece| (audio_in(piece.value()).to_vec(), length)))
        })?;
        if number == 0 && piece.is_none() {
            let is_removed = self.remove(std::slice::from_ref(sound)).is_ok();
            tracing::error!(sound = sound.key(), is_removed, "a recording in {FILE} is damaged");
        }
        Ok(piece)
    }

    /// All of a recording, unverified.
    pub(in crate::media::disk) fn read(&self, sound: &SoundId) -> Result<Vec<u8>, Error> {
        self.with(Access::Read, |database| {
            let (pieces, mut bytes) = (database.begin_read()?.open_table(PIECES)?, Vec::new());
            for number in 0..PIECES_MAX {
                let Some(piece) = pieces.get(&*piece_key(sound, number))? else { break };
                bytes.extend_from_slice(audio_in(piece.value()));
            }
            Ok(bytes)
        })
    }

    pub(in crate::media::disk) fn page(
        &self,
        after: &str,
        limit: usize,
    ) -> Result<Vec<Row>, Error> {
        self.with(Access::Read, |database| {
            let (sounds, mut page) = (database.begin_read()?.open_table(SOUNDS)?, Vec::new());
            let later = (Bound::Excluded(after.as_bytes()), Bound::Unbounded);
            for entry in sounds.range::<&[u8]>(later)? {
                if page.len() == limit {
                    break;
                }
                let (key, value) = entry?;
                let sound = str::from_utf8(key.value()).ok().and_then(SoundId::read);
                page.extend(sound.map(|sound| Row::read(sound, value.value())));
            }
            Ok(page)
        })
    }

    pub(in crate::media::disk) fn remove(&self, sounds: &[SoundId]) -> Result<(), Error> {
        self.with(Access::Write, |database| {
            let transaction = database.begin_write()?;
            for sound in sounds {
                transaction.open_table(SOUNDS)?.remove(sound.key().as_bytes())?;
                let mut pieces = transaction.open_table(PIECES)?;
                for number in 0..PIECES_MAX {
                    if pieces.remove(&*piece_key(sound, number))?.is_none() {
                        break;
                    }
                }
            }
            commit(transaction)
        })
    }

    /// [`Legacy::remove`], which also returns their space to the file system, if that can take it.
    pub(in crate::media::disk) fn reclaim(&self, sounds: &[SoundId]) -> Result<(), Error> {
        self.pages.take();
        self.with(Access::Write, |database| {
            let pieces = database.begin_read()?.open_table(PIECES)?;
            for sound in sounds {
                for key in (0..PIECES_MAX).map(|number| piece_key(sound, number)) {
                    if !self.pages.trace(|| pieces.get(&*key).map(|piece| piece.is_some()))? {
                        break;
                    }
                }
            }
            Ok(())
        })?;
        self.remove(sounds)?;
        // redb falls back to the commit before the last, which must not need these pages either.
        self.remove(&[])?;
        let mut freed = self.pages.take().into_iter();
        if let Err(error) = freed.try_for_each(|page| self.disk.discard(FILE, page)) {
            tracing::debug!(%error, "cannot free space inside {FILE}");
        }
        Ok(())
    }

    pub(in crate::media::disk) fn delete(&self) -> Result<(), Error> {
        self.close();
        self.disk.remove(FILE).map_err(Error::file("remove", &FILE))
    }
}
