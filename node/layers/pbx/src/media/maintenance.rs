//! Maintains this node's audio store: migrates it to files after the upgrade, replaces damaged
//! files, and removes abandoned transfers.

use std::time::Duration;

use fipple_base::Error;
use fipple_base::outages::Outages;
use fipple_base::peer_requests::{PeerResult, TRANSFER_WAIT_MAX};
use fipple_cluster::net::Locked;
use fipple_rest::operator::AudioMigration;
use tokio::time::sleep;

use super::Sounds;
use super::disk::SoundDisk;

/// How often files are tidied.
const TIDY_INTERVAL: Duration = Duration::from_secs(60);

/// A transfer is abandoned after this many intervals without a piece. Its sender gives up sooner.
const ABANDONED_ROUNDS: usize =
    (TRANSFER_WAIT_MAX.as_secs() / TIDY_INTERVAL.as_secs()) as usize + 1;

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

    async fn tidy(&self) {
        for round in 0..=usize::MAX {
            let removed = match round % ABANDONED_ROUNDS {
                0 => self.on_disk(SoundDisk::remove_abandoned).await,
                _ => Ok(()),
            };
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
            } else if let PeerResult::Found(bytes) = self.read_promptly(&sound).await? {
                self.on_disk(move |disk| disk.put_whole(&sound, &bytes, came_at_ms)).await?;
                left -= 1;
            }
        }
        self.inner.store_state.locked().damaged_files = left;
        Ok(())
    }
}
