//! Incremental, encrypted snapshots in a folder or an S3 bucket.
//!
//! Each audio file and each chunk of lines is an object, named by its content, so a snapshot adds
//! only what is new. Its manifest is written last: a killed run leaves no snapshot, and the next
//! one uses its objects.

mod chunks;
mod key;
mod lock;
mod sweeping;

use std::sync::Arc;

use async_trait::async_trait;
use chunks::{ChunkInput, ChunkOutput};
use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_cluster::net::Host;
use fipple_store::journal::time_text;
pub use key::RecoveryKey;
use lock::Lock;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{Reader, Source, Summary, write};

const FORMAT: u32 = 1;

/// The only object that is not encrypted.
const LABEL: &str = "repository";

const SNAPSHOTS: &str = "snapshots";

/// Where a repository is stored. Names have slashes.
#[async_trait]
pub trait ObjectStore: Send + Sync {
    /// Creates or replaces an object, atomically and durably.
    async fn put(&self, name: &str, bytes: Vec<u8>) -> Result<(), Error>;

    async fn get(&self, name: &str) -> Result<Option<Vec<u8>>, Error>;

    async fn size(&self, name: &str) -> Result<Option<u64>, Error>;

    /// The full names of the objects directly in a folder.
    async fn list(&self, folder: &str) -> Result<Vec<String>, Error>;

    /// It is no error if the object is missing.
    async fn remove(&self, name: &str) -> Result<(), Error>;
}

#[derive(Serialize, Deserialize)]
struct Label {
    fipple_repository: u32,
    recovery_key_id: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    /// Its time, its number and a random part.
    pub id: String,
    pub(crate) taken_at_ms: u64,
    /// The node that took it.
    pub(crate) node: String,
    /// How much it has added to the repository.
    pub added_bytes: u64,
    pub summary: Summary,
}

#[derive(Default, Serialize, Deserialize)]
struct Manifest {
    snapshot: Snapshot,
    /// The cluster's keys for secrets.
    keys: Vec<String>,
    chunks: Vec<String>,
    /// The chunks that name audio files.
    audio_lists: Vec<String>,
}

#[derive(Clone)]
pub struct Repository {
    store: Arc<dyn ObjectStore>,
    key: RecoveryKey,
    host: Host,
    /// Makes a backup read each object that it would reuse, and replace those that are damaged.
    pub(crate) is_suspect: bool,
}

fn data_name(id: &str) -> String {
    format!("data/{id:.2}/{id}")
}

/// Snapshots are ordered by this number, because a clock may have been wrong.
fn number_of(id: &str) -> u64 {
    id.split_once("Z-").and_then(|(_, rest)| rest.split_once('-')?.0.parse().ok()).unwrap_or(0)
}

fn unusable(detail: impl Into<String>) -> Error {
    Error::Damaged { file: "the backup repository".into(), detail: detail.into() }
}

fn unreadable(name: &str) -> Error {
    unusable(format!("{name} is damaged"))
}

impl Repository {
    pub async fn exists(store: &dyn ObjectStore) -> Result<bool, Error> {
        Ok(store.size(LABEL).await?.is_some())
    }

    /// Opens a repository, or begins one.
    pub async fn create(
        store: Arc<dyn ObjectStore>,
        key: &RecoveryKey,
        host: &Host,
    ) -> Result<Self, Error> {
        if store.get(LABEL).await?.is_none() {
            let label = Label { fipple_repository: FORMAT, recovery_key_id: key.id() };
            store.put(LABEL, format!("{}\n", json!(label)).into_bytes()).await?;
        }
        Self::open(store, key, host).await
    }

    pub async fn open(
        store: Arc<dyn ObjectStore>,
        key: &RecoveryKey,
        host: &Host,
    ) -> Result<Self, Error> {
        let label =
            store.get(LABEL).await?.ok_or_else(|| unusable("there is none in this place"))?;
        let label: Label = serde_json::from_slice(&label).map_err(|_| unreadable(LABEL))?;
        if label.fipple_repository > FORMAT {
            return Err(unusable("it is from a newer version of fipple: upgrade first"));
        }
        if label.recovery_key_id != key.id() {
            return Err(unusable(format!(
                "it needs the recovery key that ends in {}, and this one ends in {}",
                label.recovery_key_id,
                key.id()
            )));
        }
        Ok(Self { store, key: key.clone(), host: host.clone(), is_suspect: false })
    }

    /// Adds a snapshot of a running cluster. Its summary says whether it is complete.
    pub async fn save(&self, source: &mut dyn Source) -> Result<Snapshot, Error> {
        let mut lock = Lock::for_saving(self).await?;
        let saved = self.save_locked(source, &mut lock).await;
        lock.release().await;
        saved
    }

    async fn save_locked<'a>(
        &'a self,
        source: &mut dyn Source,
        lock: &mut Lock<'a>,
    ) -> Result<Snapshot, Error> {
        let (taken_at_ms, node) = (source.head().taken_at_ms, source.head().node.clone());
        let (time, unique) =
            (time_text(taken_at_ms).replace(':', ""), key::random::<2>(&self.host)?);
        let number = self.ids().await?.last().map_or(0, |id| number_of(id)).saturating_add(1);
        let id = format!("{time}-{number}-{}", to_hex(&unique));
        let name = format!("{SNAPSHOTS}/{id}");
        let snapshot = Snapshot { id, taken_at_ms, node, ..Snapshot::default() };
        let mut manifest = Manifest { snapshot, keys: source.keys().await?, ..Manifest::default() };
        let summary = write(source, &mut ChunkOutput::new(self, lock, &mut manifest)).await?;
        manifest.snapshot.summary = summary;
        lock.renew().await?;
        self.put(&name, json!(manifest).to_string().into_bytes()).await?;
        if let Err(error) = lock.check().await {
            self.forget(&manifest.snapshot).await?;
            return Err(error);
        }
        Ok(manifest.snapshot)
    }

    /// The snapshots' IDs, oldest first.
    pub async fn ids(&self) -> Result<Vec<String>, Error> {
        let names = self.store.list(SNAPSHOTS).await?;
        let ids = names.iter().filter_map(|name| name.rsplit('/').next());
        let is_id = |id: &&str| id.starts_with(|it: char| it.is_ascii_digit()) && !id.contains('.');
        let mut ids: Vec<_> = ids.filter(is_id).map(String::from).collect();
        ids.sort_by_cached_key(|id| (number_of(id), id.clone()));
        Ok(ids)
    }

    /// The snapshots whose manifest is intact, oldest first.
    pub async fn snapshots(&self) -> Result<Vec<Snapshot>, Error> {
        let mut snapshots = Vec::new();
        for id in self.ids().await? {
            match self.manifest(&id).await {
                Err(Error::Damaged { detail, .. }) => tracing::warn!(detail, "a backup is damaged"),
                manifest => snapshots.push(manifest?.snapshot),
            }
        }
        Ok(snapshots)
    }

    pub async fn read(&self, id: &str) -> Result<Reader, Error> {
        let Manifest { chunks, keys, .. } = self.manifest(id).await?;
        let input = ChunkInput { repository: self.clone(), chunks: chunks.into_iter(), keys };
        Reader::open(format!("snapshot {id}"), Box::new(input)).await
    }

    /// Reads all of a snapshot, and fails if any of it is damaged.
    pub(crate) async fn verify(&self, snapshot: &Snapshot) -> Result<Summary, Error> {
        let summary = super::check(&mut self.read(&snapshot.id).await?, true, drop).await?;
        summary.damage.first().map(unusable).map_or(Ok(summary), Err)
    }

    /// Deletes a snapshot. Its data stays until [`Repository::sweep`].
    pub(crate) async fn forget(&self, snapshot: &Snapshot) -> Result<(), Error> {
        self.store.remove(&format!("{SNAPSHOTS}/{}", snapshot.id)).await
    }

    async fn manifest(&self, id: &str) -> Result<Manifest, Error> {
        let name = format!("{SNAPSHOTS}/{id}");
        serde_json::from_slice(&self.get(&name).await?).map_err(|_| unreadable(&name))
    }

    async fn put(&self, name: &str, content: Vec<u8>) -> Result<(), Error> {
        self.store.put(name, self.key.encrypt(&self.host, name, content)?).await
    }

    async fn get(&self, name: &str) -> Result<Vec<u8>, Error> {
        let missing = || unusable(format!("{name} is missing"));
        let object = self.store.get(name).await?.ok_or_else(missing)?;
        self.key.decrypt(name, object).ok_or_else(|| unreadable(name))
    }
}
