//! Deletes the data that no snapshot uses.

use std::collections::BTreeSet;

use fipple_base::Error;

use super::lock::{Lock, Work};
use super::{Repository, data_name, unreadable};
use crate::backup::reading::Line;

/// The first 64 bits of an ID, which take a tenth of its memory. A collision only keeps an object.
fn short(id: &str) -> Option<u64> {
    u64::from_str_radix(id.get(..16)?, 16).ok()
}

impl Repository {
    /// Returns how many objects it has deleted. It does nothing while a backup is running.
    ///
    /// # Errors
    /// If a snapshot cannot be read, nothing is deleted.
    pub(crate) async fn sweep(&self) -> Result<u64, Error> {
        let Some(mut lock) = Lock::take(self, Work::Sweep).await? else { return Ok(0) };
        let swept = self.delete_unused(&mut lock).await;
        lock.release().await;
        swept
    }

    async fn delete_unused(&self, lock: &mut Lock<'_>) -> Result<u64, Error> {
        let (used, mut deleted) = (self.used(lock).await?, 0);
        for first in 0..=u8::MAX {
            for name in self.store.list(&format!("data/{first:02x}")).await? {
                lock.keep().await?;
                let id = name.rsplit('/').next().unwrap_or_default();
                // A killed run leaves files with an extension.
                if short(id).is_some_and(|short| !used.contains(&short) || id.contains('.')) {
                    lock.check().await?;
                    self.store.remove(&name).await?;
                    deleted += 1;
                }
            }
        }
        Ok(deleted)
    }

    async fn used(&self, lock: &mut Lock<'_>) -> Result<BTreeSet<u64>, Error> {
        let (mut used, mut lists) = (BTreeSet::new(), BTreeSet::new());
        for id in self.ids().await? {
            lock.keep().await?;
            let manifest = self.manifest(&id).await?;
            used.extend(manifest.chunks.iter().filter_map(|id| short(id)));
            lists.extend(manifest.audio_lists);
        }
        for id in lists {
            lock.keep().await?;
            let chunk = self.chunk(&id).await?;
            for line in serde_json::Deserializer::from_slice(&chunk).into_iter::<Line>() {
                let audio = line.map_err(|_| unreadable(&data_name(&id)))?.audio;
                used.extend(audio.and_then(|audio| short(&self.audio_id(&audio))));
            }
        }
        Ok(used)
    }
}
