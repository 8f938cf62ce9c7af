//! Keeps a sweep from deleting what a running backup relies on.
//!
//! Each side stores its lock, and then looks for the other's. A lock that seems abandoned is
//! deleted, and a holder that finds its lock gone gives up. So a wrong clock can fail a backup,
//! but not damage one.

use std::io;
use std::time::Duration;

use fipple_base::Error;
use fipple_base::hex::to_hex;
use tokio::time::Instant;

use super::Repository;
use super::key::random;

const FOLDER: &str = "locks";

const RENEWAL: Duration = Duration::from_secs(60);

/// When a lock counts as abandoned: longer than the largest object takes on a slow line.
const ABANDONED_MS: u64 = 30 * 60_000;

/// How long a backup waits for a sweep, which follows each scheduled one.
const WAIT_SECONDS: u32 = 60;

#[derive(Clone, Copy, Debug)]
pub(super) enum Work {
    Save,
    Sweep,
}

pub(super) struct Lock<'a> {
    repository: &'a Repository,
    work: Work,
    name: String,
    since: Instant,
}

impl<'a> Lock<'a> {
    /// None while the other kind of work is running.
    pub(super) async fn take(
        repository: &'a Repository,
        work: Work,
    ) -> Result<Option<Self>, Error> {
        let lock = Self::store(repository, work).await?;
        for (name, at_ms) in lock.rivals().await? {
            if at_ms.abs_diff(repository.host.clock.unix_ms()) > ABANDONED_MS {
                repository.store.remove(&name).await?;
            }
        }
        if lock.rivals().await?.is_empty() {
            return Ok(Some(lock));
        }
        lock.release().await;
        Ok(None)
    }

    pub(super) async fn for_saving(repository: &'a Repository) -> Result<Self, Error> {
        for _ in 0..WAIT_SECONDS {
            if let Some(lock) = Self::take(repository, Work::Save).await? {
                return Ok(lock);
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        Err(busy("old backups are being deleted from it: try again later"))
    }

    async fn store(repository: &'a Repository, work: Work) -> Result<Self, Error> {
        let (now_ms, id) = (repository.host.clock.unix_ms(), random::<8>(&repository.host)?);
        let name = format!("{FOLDER}/{}-{}-{now_ms}", work.name(), to_hex(&id));
        repository.store.put(&name, b"\n".to_vec()).await?;
        Ok(Self { repository, work, name, since: Instant::now() })
    }

    /// The locks for the other kind of work, and when they were stored.
    async fn rivals(&self) -> Result<Vec<(String, u64)>, Error> {
        let all = self.repository.store.list(FOLDER).await?;
        let others = all.iter().filter(|name| !name.contains(self.work.name()));
        Ok(others
            .filter_map(|it| Some((it.clone(), it.rsplit('-').next()?.parse().ok()?)))
            .collect())
    }

    pub(super) async fn keep(&mut self) -> Result<(), Error> {
        if self.since.elapsed() < RENEWAL { Ok(()) } else { self.renew().await }
    }

    /// Fails unless the lock has been there all the time.
    pub(super) async fn renew(&mut self) -> Result<(), Error> {
        let new = Self::store(self.repository, self.work).await?;
        let old = std::mem::replace(self, new);
        old.check().await?;
        old.release().await;
        Ok(())
    }

    pub(super) async fn check(&self) -> Result<(), Error> {
        let gone = || busy("another machine has removed this one's lock: check their clocks");
        self.repository.store.size(&self.name).await?.map(drop).ok_or_else(gone)
    }

    pub(super) async fn release(self) {
        if let Err(error) = self.repository.store.remove(&self.name).await {
            tracing::debug!(%error, "a lock stays in the backup repository until it expires");
        }
    }
}

impl Work {
    fn name(self) -> &'static str {
        match self {
            Self::Save => "save",
            Self::Sweep => "sweep",
        }
    }
}

fn busy(why: &str) -> Error {
    Error::io("use the backup repository")(io::Error::other(why))
}
