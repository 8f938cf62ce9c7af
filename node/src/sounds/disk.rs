//! The recordings on this node's disk, in pieces.

use std::io::ErrorKind;
use std::ops::Bound;

use fipple_crdt::Backend;
use redb::{Builder, Database, Durability, ReadableDatabase, ReadableTable, TableDefinition};
use ring::digest::{Context, SHA256, SHA256_OUTPUT_LEN, digest};

use super::{SOUND_MAX_BYTES, SoundId};
use crate::Error;
use crate::hex::to_hex;
use crate::net::Host;

/// The bytes of a piece: what one message to another node takes.
pub(super) const PIECE_BYTES: usize = 256 * 1024;

/// The file in the data directory.
const FILE: &str = "sounds.redb";

/// Where a damaged file is kept for inspection. Other nodes have copies of its contents.
const DAMAGED_FILE: &str = "sounds.redb.damaged";

/// Pages of the file that are kept in memory. Hardly any recording is read twice.
const CACHE_BYTES: usize = if cfg!(target_pointer_width = "64") { 1024 } else { 128 } * 1024;

/// Pieces by recording and number, each behind its SHA-256. Tables of other types than those of
/// documents would add half a megabyte to the program for routers.
const PIECES: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("pieces");

/// The length in bytes of each recording that is complete, and when it came, in Unix milliseconds:
/// eight bytes each.
const SOUNDS: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("sounds");

pub(super) struct SoundDisk(Database);

/// The key of a piece.
fn piece_key(sound: &SoundId, number: u32) -> Vec<u8> {
    [sound.key().as_bytes(), &[0], &number.to_be_bytes()].concat()
}

/// What the table of recordings says of one.
fn read_sound(value: &[u8]) -> (u64, u64) {
    let number = |at: usize| value.get(at..at + 8).and_then(|bytes| bytes.try_into().ok());
    let number = |at| number(at).map_or(0, u64::from_be_bytes);
    (number(0), number(8))
}

fn failed(error: impl Into<redb::Error>) -> Error {
    let source = std::io::Error::other(error.into().to_string());
    Error::io(format!("use {FILE}"))(source)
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

impl SoundDisk {
    /// Opens the file. A damaged one is put aside.
    pub(super) fn open(host: &Host) -> Result<Self, Error> {
        let open = || -> Result<Self, redb::Error> {
            let file = host.disk.open_storage(FILE).map_err(redb::Error::Io)?;
            let mut builder = Builder::new();
            builder.set_cache_size(CACHE_BYTES);
            let database = builder.create_with_backend(Backend(file))?;
            let transaction = database.begin_write()?;
            transaction.open_table(PIECES)?;
            transaction.open_table(SOUNDS)?;
            transaction.commit()?;
            Ok(Self(database))
        };
        let opened = match open() {
            Err(error) if is_damage(&error) => {
                tracing::error!(%error, "this node's recordings are damaged; others have copies");
                host.disk
                    .rename(FILE, DAMAGED_FILE)
                    .map_err(Error::io(format!("rename {FILE}")))?;
                open()
            }
            opened => opened,
        };
        opened.map_err(failed)
    }

    /// Stores a piece. With the last one, `length` says how long the whole is: false if it is not
    /// what its name says.
    pub(super) fn put(
        &self,
        sound: &SoundId,
        number: u32,
        bytes: &[u8],
        length: Option<u64>,
        now_ms: u64,
    ) -> Result<bool, Error> {
        let key = sound.key();
        let mut transaction = self.0.begin_write().map_err(failed)?;
        if length.is_none() {
            // They are on the disk when the last piece is.
            transaction.set_durability(Durability::None).map_err(failed)?;
        }
        let mut is_right = true;
        {
            let mut pieces = transaction.open_table(PIECES).map_err(failed)?;
            let mut piece = digest(&SHA256, bytes).as_ref().to_vec();
            piece.extend_from_slice(bytes);
            pieces.insert(&*piece_key(sound, number), &*piece).map_err(failed)?;
            if let Some(length) = length {
                let mut hash = Context::new(&SHA256);
                let mut found = 0;
                let (first, last) = (piece_key(sound, 0), piece_key(sound, number));
                for piece in pieces.range::<&[u8]>(&*first..=&*last).map_err(failed)? {
                    let piece = piece.map_err(failed)?;
                    let bytes = piece.1.value().get(SHA256_OUTPUT_LEN..).unwrap_or_default();
                    hash.update(bytes);
                    found += bytes.len() as u64;
                }
                is_right = found == length && to_hex(hash.finish().as_ref()) == sound.hash;
                if is_right {
                    let mut sounds = transaction.open_table(SOUNDS).map_err(failed)?;
                    let value = [length, now_ms].map(u64::to_be_bytes).concat();
                    sounds.insert(key.as_bytes(), &*value).map_err(failed)?;
                }
            }
        }
        transaction.commit().map_err(failed)?;
        Ok(is_right)
    }

    /// A piece, and the length of the whole; none if it is not there, or the disk has changed it.
    pub(super) fn piece(
        &self,
        sound: &SoundId,
        number: u32,
    ) -> Result<Option<(Vec<u8>, u64)>, Error> {
        let key = sound.key();
        let transaction = self.0.begin_read().map_err(failed)?;
        let sounds = transaction.open_table(SOUNDS).map_err(failed)?;
        let pieces = transaction.open_table(PIECES).map_err(failed)?;
        let Some(length) = sounds.get(key.as_bytes()).map_err(failed)? else {
            return Ok(None);
        };
        let Some(piece) = pieces.get(&*piece_key(sound, number)).map_err(failed)? else {
            return Ok(None);
        };
        let intact = piece.value().split_at_checked(SHA256_OUTPUT_LEN);
        let intact = intact.filter(|(hash, bytes)| digest(&SHA256, bytes).as_ref() == *hash);
        let found = intact.map(|(_, bytes)| (bytes.to_vec(), read_sound(length.value()).0));
        if found.is_none() {
            // It counts as missing from now on, so another node sends it again.
            let transaction = self.0.begin_write().map_err(failed)?;
            transaction
                .open_table(SOUNDS)
                .map_err(failed)?
                .remove(key.as_bytes())
                .map_err(failed)?;
            transaction.commit().map_err(failed)?;
        }
        Ok(found)
    }

    /// Those of these recordings that are not here. Damage is only found when they are read: to
    /// read all of them again and again would keep the disk busy.
    pub(super) fn lacking(&self, sounds: &[SoundId]) -> Result<Vec<SoundId>, Error> {
        let transaction = self.0.begin_read().map_err(failed)?;
        let here = transaction.open_table(SOUNDS).map_err(failed)?;
        let mut lacking = Vec::new();
        for sound in sounds {
            if here.get(sound.key().as_bytes()).map_err(failed)?.is_none() {
                lacking.push(sound.clone());
            }
        }
        Ok(lacking)
    }

    /// A page of the recordings that are here, with the time when they came.
    pub(super) fn page(&self, after: &str, limit: usize) -> Result<Vec<(SoundId, u64)>, Error> {
        let transaction = self.0.begin_read().map_err(failed)?;
        let sounds = transaction.open_table(SOUNDS).map_err(failed)?;
        let mut page = Vec::new();
        let later = sounds.range::<&[u8]>((Bound::Excluded(after.as_bytes()), Bound::Unbounded));
        for entry in later.map_err(failed)?.take(limit) {
            let (key, value) = entry.map_err(failed)?;
            let sound = str::from_utf8(key.value()).ok().and_then(SoundId::read);
            page.extend(sound.map(|sound| (sound, read_sound(value.value()).1)));
        }
        Ok(page)
    }

    pub(super) fn remove(&self, sound: &SoundId) -> Result<(), Error> {
        let key = sound.key();
        let transaction = self.0.begin_write().map_err(failed)?;
        transaction.open_table(SOUNDS).map_err(failed)?.remove(key.as_bytes()).map_err(failed)?;
        {
            let mut pieces = transaction.open_table(PIECES).map_err(failed)?;
            for number in 0..SOUND_MAX_BYTES.div_ceil(PIECE_BYTES) as u32 {
                if pieces.remove(&*piece_key(sound, number)).map_err(failed)?.is_none() {
                    break;
                }
            }
        }
        transaction.commit().map_err(failed)
    }
}
