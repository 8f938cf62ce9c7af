//! Recordings, such as voicemail messages and greetings. The pages of faxes are kept the same way.
//!
//! The switch records into files. The attached node fetches them (`collecting`, `script`), and two
//! nodes keep each on their disks (`replicas`, `disk`), in different zones if possible. The field
//! `sound` of the document then has the recording's SHA-256. A call on another switch gets a copy
//! there (`placing`), usually ahead of time (`prefetch`). `measuring` tells how long a file on a
//! switch is, and `reporting` writes the documents. `bucket` moves recordings to a store that the
//! operator may have named. `expiring` finds those that nobody needs any more. `uploading` takes
//! files from people, and `converting` reads them. `others` has the messages between nodes.
//! `repair` and `spreading` replace lost copies, and `refetching` asks switches for the last
//! one. `maintenance` looks after this node's files.

#[cfg(feature = "server")]
mod bucket;
#[cfg(feature = "server")]
mod codebooks;
mod collecting;
#[cfg(feature = "server")]
mod converting;
mod disk;
mod erasing;
mod expiring;
mod maintenance;
mod measuring;
#[cfg(feature = "server")]
mod moving;
mod others;
mod placing;
mod prefetch;
mod refetching;
mod repair;
mod replicas;
mod reporting;
mod script;
mod splitting;
mod spreading;
pub mod switch_copies;
#[cfg(test)]
mod tests;
mod uploading;
pub mod wav;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, OnceLock, Weak};
use std::time::Duration;

use fipple_base::Error;
use fipple_base::boxed;
use fipple_base::fair_share::Shares;
use fipple_base::peer_requests::{PeerResult, Rpc};
use fipple_base::repair::Scheduler;
use fipple_cluster::net::{Host, Locked};
use fipple_cluster::{Cluster, Shared};
use fipple_control::calls::Calls;
use fipple_control::switch::service::SwitchApi;
use fipple_protocol::NodeId;
use fipple_store::documents::{ACCOUNT_DATABASE, Documents};
use serde_json::{Map, Value};
use tokio::sync::{Notify, oneshot};
use tokio::task::AbortHandle;

pub(crate) use self::collecting::read_copy;
use self::disk::SoundDisk;
pub(crate) use self::measuring::Length;
pub use self::others::examples;
use self::others::{Answer, Question};
pub use self::reporting::may_have_recording;
pub(crate) use self::script::{copy_of, path_of_copy};
pub use self::spreading::AudioCopies;
pub use self::uploading::Refused;
pub use self::wav::{seconds, telephone_sound};
use crate::catalog::Catalog;

/// The longest recording, in bytes: half an hour of a call. The node holds it in memory while it
/// fetches it.
pub const SOUND_MAX_BYTES: usize = 32 * 1024 * 1024;

/// The recordings of the cluster. Cloning is cheap: clones are the same recordings.
#[derive(Clone)]
pub struct Sounds {
    inner: Shared<Inner>,
}

struct Inner {
    host: Host,
    documents: Documents,
    catalog: Catalog,
    /// None until something has to be read or stored.
    disk: Mutex<Option<SoundDisk>>,
    store_state: Mutex<maintenance::StoreState>,
    outages: fipple_base::outages::Outages,
    maintenance: Mutex<Option<AbortHandle>>,
    /// None until the node has joined its cluster.
    cluster: OnceLock<Cluster>,
    retention: OnceLock<fipple_store::retention::Retention>,
    /// The switches that this node is attached to.
    attached: Mutex<BTreeMap<String, SwitchApi>>,
    /// Reaches the other switches.
    calls: Mutex<Weak<Calls>>,
    transfers: Mutex<placing::Transfers>,
    /// See [`Sounds::missing_media`].
    missing_media: Mutex<BTreeSet<(String, String)>>,
    rpc: Rpc<Question, Answer>,
    /// Documents that this node has written on another one, and whose recordings it has to fetch.
    reported: Mutex<BTreeMap<(String, String), Map<String, Value>>>,
    reported_more: Notify,
    repair: Mutex<repair::Repair>,
    repair_scheduler: Scheduler,
    upkeep: Mutex<Option<AbortHandle>>,
    /// One file is converted at a time: it takes a processor, and up to 100 MB of memory.
    converting: Shares,
}

/// A recording, by the database of its document and its SHA-256 in hex.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SoundId {
    database: String,
    hash: String,
}

impl SoundId {
    /// None if the hash is not one. It becomes part of file names.
    pub fn new(database: &str, hash: &str) -> Option<Self> {
        let is_digit = |byte: u8| byte.is_ascii_digit() || (b'a'..=b'f').contains(&byte);
        let is_hash = hash.len() == 64 && hash.bytes().all(is_digit);
        is_hash.then(|| Self { database: database.to_owned(), hash: hash.to_owned() })
    }

    /// The name under which nodes keep it.
    fn key(&self) -> String {
        format!("{}/{}", self.database, self.hash)
    }

    fn account(&self) -> &str {
        self.database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default()
    }

    fn read(key: &str) -> Option<Self> {
        let (database, hash) = key.rsplit_once('/')?;
        Self::new(database, hash)
    }
}

impl Sounds {
    pub(crate) fn new(host: Host, documents: Documents, catalog: Catalog) -> Self {
        let inner = Inner {
            host,
            documents,
            catalog,
            disk: Mutex::default(),
            store_state: Mutex::default(),
            outages: Default::default(),
            maintenance: Mutex::default(),
            cluster: OnceLock::new(),
            retention: OnceLock::new(),
            attached: Mutex::default(),
            calls: Mutex::default(),
            transfers: Mutex::default(),
            missing_media: Mutex::default(),
            rpc: Rpc::new(&others::PROTOCOL),
            reported: Mutex::default(),
            reported_more: Notify::new(),
            repair: Mutex::default(),
            repair_scheduler: Scheduler::default(),
            upkeep: Mutex::default(),
            converting: Shares::new("converting sound", 1, 0),
        };
        Self { inner: Shared::new(inner) }
    }

    /// Exchanges recordings with the other nodes, until [`Sounds::shutdown`].
    pub(crate) fn run(&self, cluster: Cluster) {
        let sounds = self.clone();
        let task = cluster.watchdog().restarting("audio files", move || sounds.clone().maintain());
        *self.inner.maintenance.locked() = Some(fipple_cluster::spawn(task).abort_handle());
        #[cfg(feature = "server")]
        {
            let sounds = self.clone();
            let task =
                cluster.watchdog().restarting("recordings", move || sounds.clone().keep_moving());
            *self.inner.upkeep.locked() = Some(fipple_cluster::spawn(task).abort_handle());
        }
        let _ = self.inner.cluster.set(cluster);
    }

    pub(crate) fn shutdown(&self) {
        if let Some(maintenance) = self.inner.maintenance.locked().take() {
            maintenance.abort();
        }
        if let Some(upkeep) = self.inner.upkeep.locked().take() {
            upkeep.abort();
        }
    }

    /// Takes a message of another node without waiting.
    pub fn receive(&self, from: NodeId, message: &[u8]) {
        let Some((ticket, question)) = self.inner.rpc.accept(from, message) else { return };
        let sounds = self.clone();
        fipple_cluster::spawn(async move {
            let answer = sounds.answer(from, question).await;
            if let Some(cluster) = sounds.inner.cluster.get() {
                sounds.inner.rpc.respond(cluster, ticket, &answer);
            }
        });
    }

    async fn answer(&self, from: NodeId, question: Question) -> Answer {
        let answer = match question {
            Question::Keep { sound, number, bytes, length } => {
                self.keep_piece(sound, number, bytes.into(), length).await
            }
            Question::Read { sound, number } => self.read_piece(sound, number).await,
            Question::Lack(sounds) => self.lacks(sounds).await,
            Question::Report { database, document, fields, is_new } => {
                self.reported(&database, &document, &fields, is_new).await
            }
            Question::Uncollected(switch) => self.uncollected(from, &switch).await,
            Question::Place { sound, switch } => {
                Ok(Answer::Placed(self.place_for(from, &switch, &sound).await))
            }
        };
        answer.unwrap_or_else(|error| {
            tracing::warn!(%from, %error, "cannot answer another node about recordings");
            Answer::Failed
        })
    }

    fn ask(&self, to: NodeId, question: Question) -> impl Future<Output = PeerResult<Answer>> {
        self.ask_within(to, question, None)
    }

    #[boxed]
    async fn ask_within(
        &self,
        to: NodeId,
        question: Question,
        patience: Option<Duration>,
    ) -> PeerResult<Answer> {
        let Some(cluster) = self.inner.cluster.get() else { return PeerResult::Unknown };
        self.inner.rpc.ask_within(cluster, to, &question, patience).await
    }

    /// Runs a job on the audio thread.
    async fn on_disk<T: Send + 'static>(
        &self,
        job: impl FnOnce(&SoundDisk) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let (sender, result) = oneshot::channel();
        let inner = self.inner.clone();
        let job = Box::new(move || {
            let mut disk = inner.disk.locked();
            let opened = match disk.take() {
                Some(open) => Ok(open),
                None => SoundDisk::open(inner.host.disk.clone()),
            };
            let done = opened.and_then(|mut open| {
                if inner.documents.has_audio_files() {
                    open.upgrade();
                }
                job(disk.insert(open))
            });
            // The caller may have stopped waiting.
            let _ = sender.send(done);
        });
        self.inner.host.store_thread.audio(job).map_err(|_| Error::StoreBusy)?;
        result.await.map_err(|_| Error::StoreBusy)?
    }
}
