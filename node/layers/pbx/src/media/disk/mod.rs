//! The audio and faxes on this node's disk.
//!
//! They are plain `files`. A cluster that an earlier release created uses that release's database
//! (`compat`) until its operator upgrades it. Reads look in both places until it is gone.

mod compat;
mod files;
#[cfg(test)]
mod tests;

use std::io::{self, ErrorKind};
use std::sync::Arc;

use fipple_base::Error;
use fipple_cluster::net::Disk;

use self::compat::sounds_redb::{self, Legacy};
use self::files::Files;
use super::SoundId;

/// The bytes of a piece: what one message to another node takes.
pub(super) const PIECE_BYTES: usize = 256 * 1024;

pub(super) struct SoundDisk {
    disk: Arc<dyn Disk>,
    /// None before the upgrade.
    files: Option<Files>,
    legacy: Legacy,
}

fn failed(error: io::Error) -> Error {
    Error::io("use the stored audio")(error)
}

impl SoundDisk {
    /// Reads none of the audio.
    pub(super) fn open(disk: Arc<dyn Disk>) -> Result<Self, Error> {
        // The folder proves the upgrade even if this node has lost its documents.
        let has_files = match disk.info(files::INCOMING) {
            Err(error) if error.kind() == ErrorKind::Unsupported => false,
            found => found.map_err(failed)?.is_some(),
        };
        let files = has_files.then(|| Files::new(disk.clone()));
        Ok(Self { legacy: Legacy::new(disk.clone()), disk, files })
    }

    /// Writes files from now on, unless the disk has no folders.
    pub(super) fn upgrade(&mut self) {
        let is_unsupported = |error: io::Error| error.kind() == ErrorKind::Unsupported;
        if self.files.is_none() && !self.disk.info(files::INCOMING).is_err_and(is_unsupported) {
            self.files = Some(Files::new(self.disk.clone()));
        }
    }

    /// Whether the database still exists. Its free pages keep what was removed.
    pub(super) fn is_legacy(&self) -> bool {
        self.legacy.exists()
    }

    /// Like [`SoundDisk::is_legacy`], for callers that cannot wait for the audio thread.
    pub(super) fn has_legacy(disk: &dyn Disk) -> bool {
        matches!(disk.info(sounds_redb::FILE), Ok(Some(_)))
    }

    pub(super) fn is_upgraded(&self) -> bool {
        self.files.is_some()
    }

    fn on_files<T: Default>(&self, job: impl FnOnce(&Files) -> io::Result<T>) -> Result<T, Error> {
        self.files.as_ref().map_or_else(|| Ok(T::default()), job).map_err(failed)
    }

    /// Stores a piece. The last one comes with the total `length`, and returns false if the whole
    /// does not match its hash.
    pub(super) fn put(
        &self,
        sound: &SoundId,
        number: u32,
        bytes: &[u8],
        length: Option<u64>,
        now_ms: u64,
    ) -> Result<bool, Error> {
        // A transfer that began before the upgrade ends where it began.
        let began_earlier =
            number > 0 && self.is_legacy() && !self.on_files(|files| files.has_begun(sound))?;
        match self.files.as_ref().filter(|_| !began_earlier) {
            Some(files) => files.put(sound, number, bytes, length, now_ms).map_err(failed),
            None => self.legacy.put(sound, number, bytes, length, now_ms),
        }
    }

    /// [`SoundDisk::put`] for all pieces.
    pub(super) fn put_whole(
        &self,
        sound: &SoundId,
        bytes: &[u8],
        now_ms: u64,
    ) -> Result<bool, Error> {
        let (count, mut is_right) = (bytes.len().div_ceil(PIECE_BYTES), false);
        for (number, piece) in bytes.chunks(PIECE_BYTES).enumerate() {
            let length = (number + 1 == count).then_some(bytes.len() as u64);
            is_right = self.put(sound, number as u32, piece, length, now_ms)?;
        }
        Ok(is_right)
    }

    /// A piece and the total length. Reading the first piece verifies the whole recording. A
    /// damaged one counts as missing from then on.
    pub(super) fn piece(
        &self,
        sound: &SoundId,
        number: u32,
    ) -> Result<Option<(Vec<u8>, u64)>, Error> {
        match self.on_files(|files| files.piece(sound, number))? {
            None => self.legacy.piece(sound, number),
            found => Ok(found),
        }
    }

    /// Those of these recordings that are not here. Damage is only found by reading them.
    pub(super) fn lacking(&self, sounds: &[SoundId]) -> Result<Vec<SoundId>, Error> {
        let mut lacking = Vec::new();
        for sound in sounds {
            if !self.on_files(|files| files.has(sound))? && self.legacy.row(sound)?.is_none() {
                lacking.push(sound.clone());
            }
        }
        Ok(lacking)
    }

    /// A page of recordings in the order of their keys, each with the time when it arrived.
    pub(super) fn page(&self, after: &str, limit: usize) -> Result<Vec<(SoundId, u64)>, Error> {
        let mut page = self.on_files(|files| files.page(after, limit))?;
        for row in self.legacy.page(after, limit)? {
            let key = row.sound.key();
            if let Err(place) = page.binary_search_by(|(sound, _)| sound.key().cmp(&key)) {
                page.insert(place, (row.sound, row.came_at_ms));
            }
        }
        page.truncate(limit);
        Ok(page)
    }

    /// Removes a recording, even a damaged or incomplete one.
    pub(super) fn remove(&self, sound: &SoundId) -> Result<(), Error> {
        self.on_files(|files| files.remove(sound))?;
        if self.legacy.row(sound)?.is_some() {
            self.legacy.remove(std::slice::from_ref(sound))?;
        }
        Ok(())
    }

    /// The recordings that were found damaged and have not been replaced, with their arrival times.
    pub(super) fn damaged(&self) -> Result<Vec<(SoundId, u64)>, Error> {
        self.on_files(Files::damaged)
    }

    /// Removes the incomplete files that have received nothing since the last call.
    pub(super) fn remove_abandoned(&self) -> Result<(), Error> {
        self.on_files(Files::remove_abandoned)
    }
}
