//! Backups of everything that a cluster stores.
//!
//! A backup is a sequence of `item`s. A node is `gathering` them from the whole cluster, the
//! `machines`' own files included. `writing` turns them into JSON lines and adds the audio, and
//! `reading` does the reverse. The lines go into a file, or into an encrypted `repository` on a
//! `target`. `restoring` puts items into a cluster, and `policy` says what it must not roll back.

mod feature;
#[cfg(feature = "server")]
mod gathering;
mod item;
#[cfg(feature = "server")]
pub mod machines;
pub mod policy;
mod reading;
mod repository;
#[cfg(feature = "server")]
mod restoring;
mod routes;
#[cfg(feature = "server")]
pub mod schedule;
mod summary;
#[cfg(feature = "server")]
pub mod target;
#[cfg(test)]
#[cfg(feature = "server")]
mod tests;
mod writing;

use std::time::Duration;

pub(crate) use feature::BackupFeature;
use fipple_base::Error;
pub use item::{Audio, Head, Item, Machine, Source, hash_of};
pub use reading::{Input, Reader};
pub use repository::{ObjectStore, RecoveryKey, Repository, Snapshot};
pub use summary::{Summary, Tally, check};
pub use writing::{Encoder, FileOutput, write};

/// How often a step is tried while a node is busy, and the pause in between. A burst of writes
/// must not end hours of work.
const ATTEMPTS: usize = 5;
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// A node's access to all that is backed up. Cloning is cheap.
#[cfg(feature = "server")]
#[derive(Clone)]
pub struct Engine {
    pub(crate) cluster: fipple_cluster::Cluster,
    pub(crate) documents: fipple_store::documents::Documents,
    pub(crate) catalog: fipple_pbx::catalog::Catalog,
    pub(crate) log: fipple_store::journal::Log,
    pub(crate) sounds: fipple_pbx::media::Sounds,
    pub(crate) credit: crate::billing::credit::Credit,
    pub(crate) machines: machines::Machines,
}

/// Repeats a step that fails only because the node is busy, or a key is still on its way.
pub async fn retrying<T, Step>(step: impl Fn() -> Step) -> Result<T, Error>
where
    Step: Future<Output = Result<T, Error>>,
{
    for _ in 1..ATTEMPTS {
        match step().await {
            Err(
                Error::StoreBusy
                | Error::CatchingUp
                | Error::SecretsLocked
                | Error::Answer { status: 429 | 503, .. },
            ) => {}
            done => return done,
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
    step().await
}
