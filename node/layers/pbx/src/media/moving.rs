//! Moves audio from this node to the S3 store, if the operator has named one.

use std::time::Duration;

use fipple_base::Error;
use fipple_base::outages::Kind;
use fipple_base::peer_requests::PeerResult;
use fipple_cluster::net::Locked;
use tokio::time::{Instant, sleep};

use super::Sounds;

const MOVE_INTERVAL: Duration = Duration::from_secs(10 * 60);

/// The pause after a failure.
const RETRY_PAUSE: Duration = Duration::from_secs(60);

/// How often a node looks for recordings in the store that nobody needs, and how long it must have
/// heard all full members before.
const CLEAN_INTERVAL: Duration = Duration::from_secs(24 * 3_600);

impl Sounds {
    /// Runs until the task is aborted.
    pub(super) async fn keep_moving(self) {
        let (mut since_cleaning, mut pause) = (Instant::now(), MOVE_INTERVAL);
        loop {
            sleep(pause).await;
            let moved = self.move_to_store().await;
            pause = if moved.is_ok() { MOVE_INTERVAL } else { RETRY_PAUSE };
            self.inner
                .outages
                .note_coded(Kind::Store.of("", ""), moved.as_ref().err().map(Error::message));
            self.note_store(moved.is_err());
            if let Err(error) = moved {
                tracing::warn!(%error, "cannot move recordings to the store, retrying");
            }
            if !self.hears_all() {
                since_cleaning = Instant::now();
            } else if since_cleaning.elapsed() >= CLEAN_INTERVAL {
                since_cleaning = Instant::now();
                if let Err(error) = self.clean_store().await {
                    tracing::warn!(%error, "cannot delete old recordings from the store");
                }
            }
        }
    }

    fn note_store(&self, is_failing: bool) {
        let mut repair = self.inner.repair.locked();
        if std::mem::replace(&mut repair.is_store_failing, is_failing) != is_failing {
            self.inner.repair_scheduler.prompt();
        }
    }

    /// While the store fails, files stay on the members' disks, and need their copies there.
    pub(super) async fn has_working_store(&self) -> Result<bool, Error> {
        let is_failing = self.inner.repair.locked().is_store_failing;
        Ok(!is_failing && self.store().await?.is_some())
    }

    pub(super) async fn move_to_store(&self) -> Result<(), Error> {
        let Some(store) = self.store().await? else { return Ok(()) };
        store.announce(&self.cluster_id()).await?;
        let mut after = String::new();
        loop {
            let page = self.next_page(&mut after).await?;
            if page.is_empty() {
                return Ok(());
            }
            for (sound, came_at_ms) in page {
                if !self.is_forgotten(&sound, came_at_ms).await? {
                    let PeerResult::Found(bytes) = self.read_promptly(&sound).await? else {
                        continue;
                    };
                    store.put(&sound, bytes).await?;
                }
                self.on_disk(move |disk| disk.remove(&sound)).await?;
            }
        }
    }
}
