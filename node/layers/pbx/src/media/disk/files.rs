//! One file for each recording: `audio/DATABASE/ab/abcd….wav`, named by its SHA-256.
//!
//! A file gets that name only after it is complete, verified and synced. Its modification time says
//! when it arrived. There is no index, so there is nothing to load or repair at startup.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use fipple_base::hex::{from_hex, to_hex};
use fipple_cluster::net::Disk;
use ring::digest::{Context, SHA256};

use super::PIECE_BYTES;
use crate::media::SoundId;

const FOLDER: &str = "audio";

/// Files that are still being written.
pub(super) const INCOMING: &str = "audio/.incoming";

/// Files that no longer match their hash. If there is no other copy, most of one may still play.
const DAMAGED: &str = "audio/.damaged";

/// Extensions by the bytes that a file begins with.
const EXTENSIONS: [(&str, &[&[u8]]); 4] =
    [("wav", &[b"RIFF"]), ("tiff", &[b"II*\0", b"MM\0*"]), ("pdf", &[b"%PDF"]), ("bin", &[b""])];

/// The digits of a hash that name its folder. A million recordings make 4,000 in each.
const SHARD_DIGITS: usize = 2;

/// What Unix reports for an unreadable sector.
const EIO: i32 = 5;

pub(super) struct Files {
    disk: Arc<dyn Disk>,
    /// The incoming files that were written since the last [`Files::remove_abandoned`].
    active: RefCell<BTreeSet<String>>,
}

/// A database's folder. Names come from other nodes, so an unusual one is spelled in hex.
fn folder_name(database: &str) -> String {
    let is_safe = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_');
    match database.split('.').all(|part| !part.is_empty() && part.bytes().all(is_safe)) {
        true => database.to_owned(),
        false => format!("%{}", to_hex(database.as_bytes())),
    }
}

/// The reverse of [`folder_name`].
fn database_in(folder: &str) -> Option<String> {
    let database = match folder.strip_prefix('%') {
        Some(hex) => String::from_utf8(from_hex(hex)?).ok()?,
        None => folder.to_owned(),
    };
    (folder_name(&database) == folder).then_some(database)
}

fn shard(sound: &SoundId) -> String {
    let digits = sound.hash.get(..SHARD_DIGITS).unwrap_or_default();
    format!("{FOLDER}/{}/{digits}", folder_name(&sound.database))
}

/// A file's name in [`INCOMING`] or [`DAMAGED`].
fn aside(folder: &str, sound: &SoundId) -> String {
    format!("{folder}/{}.{}", folder_name(&sound.database), sound.hash)
}

fn offset(number: u32) -> u64 {
    u64::from(number) * PIECE_BYTES as u64
}

/// A complete file.
struct Stored {
    name: String,
    length: u64,
    came_at_ms: u64,
}

impl Files {
    pub(super) fn new(disk: Arc<dyn Disk>) -> Self {
        Self { disk, active: RefCell::default() }
    }

    fn find(&self, sound: &SoundId) -> io::Result<Option<Stored>> {
        for (extension, _) in EXTENSIONS {
            let name = format!("{}/{}.{extension}", shard(sound), sound.hash);
            if let Some(info) = self.disk.info(&name)? {
                return Ok(Some(Stored { name, length: info.bytes, came_at_ms: info.modified_ms }));
            }
        }
        Ok(None)
    }

    /// [`Files::find`], which verifies the file before its first piece is used.
    fn find_for_piece(&self, sound: &SoundId, number: u32) -> io::Result<Option<Stored>> {
        let Some(stored) = self.find(sound)? else { return Ok(None) };
        if number > 0 || self.matches(&stored.name, sound)? {
            return Ok(Some(stored));
        }
        tracing::error!(file = stored.name, "an audio file is damaged: looking for another copy");
        if let Err(error) = self.set_aside(&stored.name, sound) {
            tracing::warn!(file = stored.name, %error, "cannot set a damaged audio file aside");
        }
        Ok(None)
    }

    fn set_aside(&self, name: &str, sound: &SoundId) -> io::Result<()> {
        self.disk.create_folder(DAMAGED)?;
        self.disk.rename(name, &aside(DAMAGED, sound))
    }

    fn matches(&self, name: &str, sound: &SoundId) -> io::Result<bool> {
        let mut hash = Context::new(&SHA256);
        for number in 0.. {
            let piece = match self.disk.read_at(name, offset(number), PIECE_BYTES) {
                Err(error) if cfg!(unix) && error.raw_os_error() == Some(EIO) => return Ok(false),
                piece => piece?,
            };
            hash.update(&piece);
            if piece.len() < PIECE_BYTES {
                break;
            }
        }
        Ok(to_hex(hash.finish().as_ref()) == sound.hash)
    }

    pub(super) fn has(&self, sound: &SoundId) -> io::Result<bool> {
        Ok(self.find(sound)?.is_some())
    }

    /// Whether at least the first piece is here.
    pub(super) fn has_begun(&self, sound: &SoundId) -> io::Result<bool> {
        Ok(self.disk.info(&aside(INCOMING, sound))?.is_some() || self.has(sound)?)
    }

    pub(super) fn piece(&self, sound: &SoundId, number: u32) -> io::Result<Option<(Vec<u8>, u64)>> {
        let Some(stored) = self.find_for_piece(sound, number)? else { return Ok(None) };
        let piece = self.disk.read_at(&stored.name, offset(number), PIECE_BYTES)?;
        Ok((!piece.is_empty()).then_some((piece, stored.length)))
    }

    /// Two nodes may send the same recording at once. They write the same bytes to the same file.
    pub(super) fn put(
        &self,
        sound: &SoundId,
        number: u32,
        bytes: &[u8],
        length: Option<u64>,
        now_ms: u64,
    ) -> io::Result<bool> {
        if let Some(stored) = self.find_for_piece(sound, number)? {
            if length.is_some() {
                // A new document is about to name it, so it must not expire as unused.
                self.disk.set_modified(&stored.name, now_ms.max(stored.came_at_ms))?;
                self.disk.remove(&aside(DAMAGED, sound))?;
            }
            return Ok(true);
        }
        let name = aside(INCOMING, sound);
        let written = self.write(&name, offset(number), bytes, length.is_some());
        let outcome = written.and_then(|()| match length {
            Some(_) => self.complete(&name, sound, now_ms),
            None => Ok(true),
        });
        if !matches!(outcome, Ok(true)) {
            // If this fails too, the file is removed later as abandoned.
            let _ = self.disk.remove(&name);
        } else if length.is_none() {
            self.active.borrow_mut().insert(name);
        }
        outcome
    }

    fn write(&self, name: &str, offset: u64, bytes: &[u8], is_last: bool) -> io::Result<()> {
        self.disk.create_folder(INCOMING)?;
        let (file, end) = (self.disk.open_storage(name)?, offset + bytes.len() as u64);
        if is_last || file.len()? < end {
            file.set_len(end)?;
        }
        file.write(offset, bytes)?;
        if is_last {
            file.sync_data()?;
        }
        file.close()
    }

    fn complete(&self, name: &str, sound: &SoundId, now_ms: u64) -> io::Result<bool> {
        if !self.matches(name, sound)? {
            return Ok(false);
        }
        let (head, folder) = (self.disk.read_at(name, 0, 4)?, shard(sound));
        let known = EXTENSIONS.iter().find(|(_, all)| all.iter().any(|it| head.starts_with(it)));
        let extension = known.map(|(extension, _)| *extension).unwrap_or_default();
        self.disk.set_modified(name, now_ms)?;
        self.disk.create_folder(&folder)?;
        self.disk.rename(name, &format!("{folder}/{}.{extension}", sound.hash))?;
        self.disk.remove(&aside(DAMAGED, sound))?;
        Ok(true)
    }

    /// Keeps what is left of a recording that does not match its hash.
    pub(super) fn put_damaged(&self, sound: &SoundId, bytes: &[u8], at_ms: u64) -> io::Result<()> {
        let name = aside(INCOMING, sound);
        self.write(&name, 0, bytes, true)?;
        self.disk.set_modified(&name, at_ms)?;
        self.set_aside(&name, sound)
    }

    /// Reads only the folders that the page comes from, and ignores other people's files.
    pub(super) fn page(&self, after: &str, limit: usize) -> io::Result<Vec<(SoundId, u64)>> {
        let has_later_keys = |prefix: &str| prefix > after || after.starts_with(prefix);
        let databases = self.disk.list(FOLDER)?.into_iter().filter_map(|name| database_in(&name));
        let prefixes = databases.map(|database| database + "/");
        let prefixes: BTreeSet<_> = prefixes.filter(|prefix| has_later_keys(prefix)).collect();
        let mut page = Vec::new();
        for database in prefixes.iter().filter_map(|prefix| prefix.strip_suffix('/')) {
            let folder = format!("{FOLDER}/{}", folder_name(database));
            let mut shards = self.disk.list(&folder)?;
            shards.retain(|digits| has_later_keys(&format!("{database}/{digits}")));
            for digits in shards.iter().filter(|digits| digits.len() == SHARD_DIGITS) {
                let names = self.disk.list(&format!("{folder}/{digits}"))?;
                let hashes = names.iter().filter_map(|name| name.split('.').next());
                let mut hashes: Vec<_> = hashes.filter(|hash| hash.starts_with(digits)).collect();
                hashes.dedup();
                let sounds = hashes.into_iter().filter_map(|hash| SoundId::new(database, hash));
                for sound in sounds.filter(|sound| *sound.key() > *after) {
                    if page.len() == limit {
                        return Ok(page);
                    }
                    page.extend(self.find(&sound)?.map(|stored| (sound, stored.came_at_ms)));
                }
            }
        }
        Ok(page)
    }

    pub(super) fn remove(&self, sound: &SoundId) -> io::Result<()> {
        if let Some(stored) = self.find(sound)? {
            self.disk.remove(&stored.name)?;
        }
        self.disk.remove(&aside(INCOMING, sound))?;
        self.disk.remove(&aside(DAMAGED, sound))?;
        for folder in [shard(sound), format!("{FOLDER}/{}", folder_name(&sound.database))] {
            if !self.disk.list(&folder)?.is_empty() {
                break;
            }
            self.disk.remove(&folder)?;
        }
        Ok(())
    }

    pub(super) fn damaged(&self) -> io::Result<Vec<(SoundId, u64)>> {
        let mut damaged = Vec::new();
        for name in self.disk.list(DAMAGED)? {
            let parts = name.rsplit_once('.');
            let sound = parts.and_then(|(folder, hash)| SoundId::new(&database_in(folder)?, hash));
            let info = self.disk.info(&format!("{DAMAGED}/{name}"))?;
            damaged.extend(sound.zip(info.map(|info| info.modified_ms)));
        }
        Ok(damaged)
    }

    pub(super) fn remove_abandoned(&self) -> io::Result<()> {
        let active = self.active.take();
        let names = self.disk.list(INCOMING)?.into_iter().map(|name| format!("{INCOMING}/{name}"));
        names.filter(|name| !active.contains(name)).try_for_each(|name| self.disk.remove(&name))
    }
}
