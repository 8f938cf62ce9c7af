//! Moves recordings from `sounds.redb` to files.
//!
//! A recording leaves the database only after its file is synced, so the database itself is the
//! list of what remains, and the node can be killed at any point.

use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_rest::operator::AudioMigration;
use tokio::time::sleep;

use super::sounds_redb::{FILE, Row};
use crate::media::Sounds;
use crate::media::disk::{SoundDisk, failed};

/// How often the node checks for the upgrade, or for free space.
const CHECK_INTERVAL: Duration = Duration::from_secs(3);

/// The pause between steps of the migration, which leaves the disk to documents and CDRs.
const STEP_PAUSE: Duration = Duration::from_millis(10);

/// The pause after a step has failed. The next one may have to verify the whole database.
const RETRY_PAUSE: Duration = Duration::from_secs(30);

/// The most that one step moves, apart from its last file. Playback waits for a step.
const STEP_FILES: usize = 16;
const STEP_BYTES: u64 = 4 << 20;

/// The free space that a step leaves for documents, CDRs and its own commit.
const RESERVE_BYTES: u64 = 4 << 20;

/// Commits also write the allocator's state. This share of the database's size covers that.
const ALLOCATOR_SHARE: u64 = 4_000;

/// The database is shrunk along the way unless a copy of it would leave this much free.
const AMPLE_BYTES: u64 = 1 << 30;

/// The rows that are held in memory while counting.
const COUNTED_ROWS: usize = 1_000;

#[derive(Debug, PartialEq, Eq)]
pub(in crate::media) enum Step {
    Moved {
        bytes: u64,
    },
    /// Nothing was moved: a file needs this much free space besides its own size.
    NeedsRoom {
        reserve: u64,
    },
    /// The database is gone.
    Done,
}

impl SoundDisk {
    /// How much audio the database holds in all, and in its largest recording.
    pub(in crate::media) fn legacy_bytes(&self) -> Result<(u64, u64), Error> {
        let (mut after, mut bytes, mut largest) = (String::new(), 0, 0);
        loop {
            let rows = self.legacy.page(&after, COUNTED_ROWS)?;
            let Some(last) = rows.last() else { return Ok((bytes, largest)) };
            after = last.sound.key();
            bytes += rows.iter().map(|row| row.length).sum::<u64>();
            largest = rows.iter().map(|row| row.length).fold(largest, u64::max);
        }
    }

    /// Moves the next few recordings, if the cluster is upgraded.
    pub(in crate::media) fn migrate(&self) -> Result<Step, Error> {
        let Some(files) = &self.files else { return Ok(Step::Moved { bytes: 0 }) };
        let rows = self.legacy.page("", STEP_FILES)?;
        if rows.is_empty() {
            return self.legacy.delete().map(|()| Step::Done);
        }
        let database_bytes = self.disk.info(FILE).map_err(failed)?.map_or(0, |info| info.bytes);
        let reserve = RESERVE_BYTES + database_bytes / ALLOCATOR_SHARE;
        let free = || self.disk.room().map_or(u64::MAX, |room| room.free_bytes);
        let (mut moved, mut bytes) = (Vec::new(), 0);
        for Row { sound, length, came_at_ms } in &rows {
            // A step that was killed may have written the file.
            let needed = if files.has(sound).map_err(failed)? { 0 } else { *length };
            if bytes >= STEP_BYTES || free() < reserve + needed {
                break;
            }
            let audio = self.legacy.read(sound)?;
            if !self.put_whole(sound, &audio, *came_at_ms)? {
                files.put_damaged(sound, &audio, *came_at_ms).map_err(failed)?;
            }
            moved.push(sound.clone());
            bytes += length;
        }
        if moved.is_empty() {
            return Ok(Step::NeedsRoom { reserve });
        }
        if free() < database_bytes + AMPLE_BYTES {
            self.legacy.reclaim(&moved)?;
        } else {
            self.legacy.remove(&moved)?;
        }
        Ok(Step::Moved { bytes })
    }
}

impl Sounds {
    pub(in crate::media) async fn migrate(&self) {
        while !self.on_disk(|disk| Ok(disk.is_upgraded())).await.unwrap_or(false) {
            sleep(CHECK_INTERVAL).await;
        }
        // Transfers into the database get time to end.
        let (mut pause, mut remaining_bytes, mut largest_bytes) = (CHECK_INTERVAL, None, 0);
        while SoundDisk::has_legacy(&*self.inner.host.disk) {
            sleep(pause).await;
            if remaining_bytes.is_none()
                && let Ok((all, largest)) = self.on_disk(SoundDisk::legacy_bytes).await
            {
                (remaining_bytes, largest_bytes) = (Some(all), largest);
            }
            let (mut needs_free_bytes, mut error) = (None, None);
            match self.on_disk(SoundDisk::migrate).await {
                Ok(Step::Done) => tracing::info!("all audio has moved from sounds.redb to files"),
                Ok(Step::Moved { bytes }) => {
                    remaining_bytes = remaining_bytes.map(|all: u64| all.saturating_sub(bytes));
                    pause = STEP_PAUSE;
                }
                Ok(Step::NeedsRoom { reserve }) => {
                    // Room for the next file alone would only last until a larger one.
                    (needs_free_bytes, pause) = (Some(reserve + largest_bytes), CHECK_INTERVAL);
                }
                Err(failure) => {
                    tracing::warn!(error = %failure, "cannot move audio to files, retrying");
                    (error, pause) = (Some(failure.to_string()), RETRY_PAUSE);
                }
            }
            let migration = AudioMigration { remaining_bytes, needs_free_bytes, error };
            self.inner.store_state.locked().migration = Some(migration);
        }
        self.inner.store_state.locked().migration = None;
    }
}
