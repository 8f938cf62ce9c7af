//! Maintains this node's audio store: migrates it to files after the upgrade, replaces damaged
//! files, and removes abandoned transfers.

use std::time::Duration;

use fipple_base::Error;
use fipple_base::outages::Outages;
use fipple_cluster::net::Locked;
use fipple_rest::operator::AudioMigration;
use tokio::time::sleep;

use super::Sounds;
use super::disk::{SoundDisk, Step};

/// How often the node checks for the upgrade, or for free space.
const CHECK_INTERVAL: Duration = Duration::from_secs(3);

/// The pause between steps of the migration, which leaves the disk to documents and CDRs.
const STEP_PAUSE: Duration = Duration::from_millis(10);

/// The pause after a step has failed. The next one may have to verify the whole database.
const RETRY_PAUSE: Duration = Duration::from_secs(30);

/// How often files are tidied. A sender gives up on a piece much sooner.
const TIDY_INTERVAL: Duration = Duration::from_secs(60);

/// How many damaged files are looked for on other nodes each time.
const REPLACED_MAX: usize = 100;

#[derive(Clone, Default)]
pub struct StoreState {
    /// None unless one is in progress.
    pub migration: Option<AudioMigration>,
    /// The damaged files for which no other copy was found.
    pub damaged_files: usize,
}

impl Sounds {
    pub fn store_state(&self) -> StoreState {
        let mut state = self.inner.store_state.locked().clone();
        // The audio thread may take minutes to open the database.
        if self.inner.documents.has_audio_files() && SoundDisk::has_legacy(&*self.inner.host.disk) {
            state.migration.get_or_insert_default();
        }
        state
    }

    /// Says whether the S3 store keeps failing.
    pub fn outages(&self) -> &Outages {
        &self.inner.outages
    }

    /// Runs until the task is aborted.
    pub(super) async fn maintain(self) {
        tokio::join!(biased; self.tidy(), self.migrate());
    }

    async fn migrate(&self) {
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

    async fn tidy(&self) {
        for round in 0.. {
            let removed = self.on_disk(SoundDisk::remove_abandoned).await;
            sleep(TIDY_INTERVAL).await;
            if let Err(error) = self.replace_damaged(round).await.and(removed) {
                tracing::warn!(%error, "cannot tidy the audio files, retrying");
            }
        }
    }

    async fn replace_damaged(&self, round: usize) -> Result<(), Error> {
        let damaged = self.on_disk(SoundDisk::damaged).await?;
        let mut left = damaged.len();
        let turn = round % left.div_ceil(REPLACED_MAX).max(1);
        for (sound, came_at_ms) in damaged.into_iter().skip(turn * REPLACED_MAX).take(REPLACED_MAX)
        {
            if self.is_forgotten(&sound, came_at_ms).await? {
                self.on_disk(move |disk| disk.remove(&sound)).await?;
                left -= 1;
            } else if let Some(bytes) = self.read(&sound).await? {
                self.on_disk(move |disk| disk.put_whole(&sound, &bytes, came_at_ms)).await?;
                left -= 1;
            }
        }
        self.inner.store_state.locked().damaged_files = left;
        Ok(())
    }
}
