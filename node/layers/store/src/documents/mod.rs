//! The cluster's configuration as replicated documents: the crate `fipple-crdt`, wired to this
//! node's disk and to its peers.
//!
//! One thread writes to the disk and another reads from it, so that no call waits for an fsync, and
//! recent reads are cached. Local writes are pushed at once to every live member that they concern
//! (`scope`); `replication` finds what the pushes missed. A damaged record or file is set aside,
//! and restored from the other members; `completeness` says what the node does meanwhile.

mod acknowledgements;
mod assignments;
mod backup;
mod bulk;
mod compat;
mod completeness;
mod conflicts;
mod edge_keys;
mod erasing;
pub mod fetching;
mod former_zones;
mod handover;
mod keys;
pub(crate) mod lately;
mod maintenance;
mod metrics;
mod outgoing;
pub mod partial_replica;
mod per_account;
mod putting;
mod reading;
mod receiving;
pub mod recordings;
pub mod replication;
mod reporters;
pub mod reservations;
mod schema;
mod scope;
mod secrets;
mod session_salt;
mod trust;
mod undeleting;
mod updating;
pub mod voicemail;
pub mod writing;
mod zones;

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard};

pub use backup::{BACKUP_FORMAT, Backup, BackupKeys, Restored, SavedDocument};
pub use compat::FormatState;
use completeness::{Cause, Completeness};
use fipple_base::Error;
use fipple_base::boxed;
use fipple_base::peer_requests::Rpc;
use fipple_cluster::net::{Host, Locked};
use fipple_cluster::{Cluster, EARLIEST_UNIX_MS, Identity, Shared};
use fipple_crdt::{ChangeId, Edit, Origin, SignedChange, Store, Write, Written};
use fipple_protocol::NodeId;
pub use metrics::Metrics;
pub use outgoing::{Action, Change};
#[doc(hidden)]
pub use partial_replica as keeping;
pub use partial_replica::Pulled;
pub use per_account::PerAccount;
use replication::Incoming;
pub use replication::examples;
use reservations::Claim;
pub use schema::{
    ACCOUNT_DATABASE, BROWSER_DEVICE, CLUSTER_DATABASE, MAIL_SERVER, MAILBOX_INDEX, NOTIFY_INDEX,
    OPERATORS_DATABASE, PAYMENT_DOCUMENT, SCHEMA, SOUND_INDEX, SPEECH_SERVICE, TYPE_INDEX,
    UNCOLLECTED_INDEX, database_of,
};
pub use scope::{Kept, document_of, subject_of};
use scope::{Said, Scope};
pub use secrets::{HIDDEN, SECRET_FIELDS, needed_keys, newly_sealed, redact, redacted};
use tokio::sync::{Notify, Semaphore, mpsc, oneshot, watch};
use tokio::task::AbortHandle;
use trust::MemberVerifier;
pub use undeleting::on_undelete;

/// The size of the test write that a failed disk must accept before documents are written again, in
/// bytes: enough for a commit of a few writes.
pub const PROBED_BYTES: usize = 64 * 1024;

/// Changes that may wait to be pushed, and the size of a batch: typically about 500 KB. The next
/// comparison finds any that did not fit.
pub const PUSHED_CHANGES: usize = 1_024;

/// Replication messages that may wait for the store: usually a few hundred bytes each and at most
/// 1 MiB, so 64 MiB at worst. Dropped messages are requested again in the next round.
pub const REPLICATION_QUEUE_MESSAGES: usize = 64;

/// The store's file in the data directory.
const STORE_FILE: &str = "documents.redb";

/// Where a damaged store file is kept for inspection.
const DAMAGED_FILE: &str = "documents.redb.damaged";

/// The file that tests whether a full disk accepts writes again.
const ROOM_FILE: &str = "documents.room";

/// This node's documents. Cloning is cheap and yields the same documents.
#[derive(Clone)]
pub struct Documents {
    inner: Shared<Inner>,
}

struct Inner {
    host: Host,
    store: Store,
    completeness: Completeness,
    signer: trust::NodeSigner,
    keyring: secrets::Keyring,
    metrics: Metrics,
    waiting: Mutex<Vec<writing::Waiting>>,
    /// See [`Documents::set_closed`].
    is_closed: AtomicBool,
    /// Held while the first key for secrets is created.
    creating_key: tokio::sync::Mutex<()>,
    /// Room for [`Documents::in_bulk`].
    bulk: Semaphore,
    lately: Mutex<lately::Lately>,
    running: Mutex<Option<Running>>,
    reservations: Mutex<reservations::Reservations>,
    assignments: Mutex<Option<assignments::Assignments>>,
    reserving: Rpc<Vec<Claim>, Option<Claim>, Claim>,
    /// Which databases this node is to keep.
    kept: Mutex<Kept>,
    /// Copies of others that are being fetched.
    pulls: Mutex<BTreeMap<String, partial_replica::Pull>>,
    /// What the documents say about who keeps what.
    said: Mutex<Arc<Said>>,
    /// The latest change of each database that each member has acknowledged. Only the store thread
    /// modifies it, because repairing a store renumbers its changes.
    acknowledged: Mutex<Acknowledged>,
    /// Counts writes and merges.
    changed: watch::Sender<u64>,
    /// Tells replication that a member may need keys for secrets.
    keys_wanted: Notify,
    /// Wakes the reader of [`Documents::outgoing`].
    outgoing_added: Arc<Notify>,
}

/// Numbers of changes, by database and member.
type Acknowledged = BTreeMap<String, BTreeMap<NodeId, u64>>;

/// A job on the store, whatever it returns.
type AnyJob = Box<dyn Fn(&Store) -> Result<Box<dyn Any + Send>, fipple_crdt::Error> + Send>;

/// What a job on the store is for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Lane {
    Read,
    Write,
    Replication,
}

/// The replication that runs.
struct Running {
    cluster: Cluster,
    messages: mpsc::Sender<(NodeId, Incoming)>,
    written: mpsc::Sender<SignedChange>,
    tasks: [AbortHandle; 2],
}

impl Documents {
    /// Opens the documents of the node's data directory, or makes an empty store. A damaged one is
    /// put aside.
    ///
    /// # Errors
    /// If the file cannot be opened, or the node's key cannot sign.
    pub fn open(host: &Host, identity: &Identity) -> Result<Self, Error> {
        let open = || {
            let disk = host.disk.clone();
            Store::open(move || disk.open_storage(STORE_FILE), schema::SCHEMA)
        };
        let completeness = Completeness::load(host, identity.id())?;
        let store = match open() {
            Err(
                error @ (fipple_crdt::Error::DamagedStore { .. }
                | fipple_crdt::Error::DamagedRecord { .. }),
            ) => {
                completeness.lose(host, Cause::Damaged);
                let renamed = set_aside(host, &error.to_string());
                renamed.map_err(Error::file("rename", &STORE_FILE))?;
                open()?
            }
            // The store keeps only the text of the system's error.
            Err(error @ fipple_crdt::Error::Storage { .. }) => {
                let cause = host.disk.open_storage(STORE_FILE).err();
                let denied = cause.filter(|it| it.kind() == std::io::ErrorKind::PermissionDenied);
                return Err(denied.map_or(error.into(), Error::file("open", &STORE_FILE)));
            }
            opened => opened?,
        };
        let store = store.with_orders(recordings::ORDERS).with_undelete_rule(on_undelete);
        if let Err(error) = store.complete_indexes() {
            tracing::warn!(%error, "some documents will not be found until the disk takes writes");
        }
        let outgoing_added = Arc::default();
        store.announce(Box::new(outgoing::Announcements(Arc::clone(&outgoing_added))));
        let inner = Inner {
            host: host.clone(),
            store,
            completeness,
            signer: trust::NodeSigner::new(identity)?,
            keyring: secrets::Keyring::new(
                identity.id().to_string(),
                identity.derive_secret("fipple secrets of documents"),
            ),
            metrics: Metrics::default(),
            waiting: Mutex::default(),
            is_closed: AtomicBool::new(false),
            creating_key: tokio::sync::Mutex::default(),
            bulk: Semaphore::new(bulk::BULK_JOBS),
            lately: Mutex::default(),
            running: Mutex::default(),
            reservations: Mutex::default(),
            assignments: Mutex::default(),
            reserving: Rpc::new(&reservations::PROTOCOL),
            kept: Mutex::default(),
            pulls: Mutex::default(),
            said: Mutex::default(),
            acknowledged: Mutex::default(),
            changed: watch::Sender::default(),
            keys_wanted: Notify::new(),
            outgoing_added,
        };
        inner.begin();
        let mut said = inner.with_store(Said::read)?;
        said.former_zones = former_zones::load(host);
        inner.follow(said);
        Ok(Self { inner: Shared::new(inner) })
    }

    /// Begins to replicate with the other members, until [`Documents::shutdown`].
    pub fn run(&self, cluster: Cluster) {
        let (messages, mut incoming) = mpsc::channel(REPLICATION_QUEUE_MESSAGES);
        let (written, mut outgoing) = mpsc::channel(PUSHED_CHANGES);
        let (documents, others, watchdog) = (self.clone(), cluster.clone(), cluster.watchdog());
        let comparing = async move {
            loop {
                let work = replication::run(documents.clone(), others.clone(), &mut incoming);
                if !watchdog.needs_restart("replication", work).await {
                    return;
                }
            }
        };
        let (documents, others, watchdog) = (self.clone(), cluster.clone(), cluster.watchdog());
        let pushing = async move {
            loop {
                let work = replication::push_written(&documents, &others, &mut outgoing);
                if !watchdog.needs_restart("replication", work).await {
                    return;
                }
            }
        };
        let tasks = [
            fipple_cluster::spawn(comparing).abort_handle(),
            fipple_cluster::spawn(pushing).abort_handle(),
        ];
        *self.running() = Some(Running { cluster, messages, written, tasks });
    }

    /// Plants a bug in the documents.
    #[cfg(feature = "planted")]
    pub fn plant(&self, bug: fipple_crdt::Planted) {
        self.inner.store.plant(bug);
    }

    /// Stops replicating. What was written stays on the disk.
    pub fn shutdown(&self) {
        if let Some(running) = self.running().take() {
            running.tasks.iter().for_each(AbortHandle::abort);
        }
    }

    /// The metrics for documents.
    pub fn metrics(&self) -> &Metrics {
        &self.inner.metrics
    }

    /// A counter that changes whenever a document does.
    pub fn changed(&self) -> watch::Receiver<u64> {
        self.inner.changed.subscribe()
    }

    /// Writes a document; it is on this node's disk when this returns, and on its way to the
    /// others. Secrets in it are sealed: see [`SECRET_FIELDS`].
    ///
    /// # Errors
    /// If the document cannot be written, or the disk is overloaded. The document is then
    /// unchanged.
    #[boxed]
    pub async fn write(&self, write: Write) -> Result<Written, Error> {
        self.write_with_entry(write, None).await
    }

    /// Writes a document and, if that succeeds, an audit log entry about it, in the same commit.
    ///
    /// # Errors
    /// As for [`Documents::write`]. If only the entry cannot be written, the node logs an error.
    #[boxed]
    pub async fn write_with_entry(
        &self,
        write: Write,
        entry: Option<Write>,
    ) -> Result<Written, Error> {
        self.check_place(&write.database, &write.document).await?;
        self.reserve(&write).await?;
        self.commit(self.seal(write).await?, entry).await
    }

    /// Gives a document the fields that it had after one of its changes, secrets included. False if
    /// these are not known any more.
    ///
    /// # Errors
    /// As for [`Documents::write`].
    pub async fn restore_fields(
        &self,
        database: &str,
        document: &str,
        change: ChangeId,
    ) -> Result<bool, Error> {
        let Some(fields) = self.fields_after(database, document, change).await? else {
            return Ok(false);
        };
        let edit = match self.get(database, document).await? {
            Some(_) => Edit::Replace(fields),
            None => Edit::Create(fields),
        };
        let write = Write::new(database, document, edit);
        self.reserve(&write).await?;
        self.write_sealed(write).await?;
        Ok(true)
    }

    /// Writes a document in which there is nothing to be sealed.
    async fn write_sealed(&self, write: Write) -> Result<Written, Error> {
        self.commit(write, None).await
    }

    #[boxed]
    async fn commit(&self, write: Write, entry: Option<Write>) -> Result<Written, Error> {
        let (database, document) = (write.database.clone(), write.document.clone());
        self.check_place(&database, &document).await?;
        if matches!(write.edit, Edit::Create(_)) {
            self.check_known(&database, &document).await?;
        }
        let group = std::iter::once(write).chain(entry).collect();
        let written = writing::write(self, group).await.and_then(|outcomes| {
            let mut outcomes = outcomes.into_iter();
            let written = outcomes.next().ok_or(Error::StoreBusy)??;
            if let Some(Err(error)) = outcomes.next() {
                tracing::error!(
                    %error, database, document,
                    "a change is missing from the audit log"
                );
            }
            Ok(written)
        });
        if matches!(&written, Err(Error::Documents(fipple_crdt::Error::NotFound { .. }))) {
            self.check_known(&database, &document).await?;
        }
        written
    }

    /// Checks what a member sends.
    fn verifier(&self, cluster: &Cluster, peer: NodeId) -> MemberVerifier {
        MemberVerifier {
            scope: self.scope(cluster),
            own: self.inner.signer.id(),
            peer,
            pulled: None,
        }
    }

    /// Who keeps what, as of now.
    fn scope(&self, cluster: &Cluster) -> Scope {
        self.inner.scope(cluster)
    }

    /// See [`Cluster::wall_ms`].
    pub fn wall_ms(&self) -> u64 {
        self.cluster().map_or_else(|| self.inner.host.clock.unix_ms(), |cluster| cluster.wall_ms())
    }

    /// The wall-clock time; none if this machine does not know it, such as a router that has just
    /// booted, or one whose unconfirmed clock is earlier than its last start.
    pub fn now_ms(&self) -> Option<u64> {
        let (clock_ms, cluster) = (self.inner.host.clock.unix_ms(), self.cluster());
        if let Some(ahead_ms) = cluster.as_ref().and_then(Cluster::agreed_ahead_ms) {
            return Some(clock_ms.saturating_add_signed(ahead_ms));
        }
        // The last start may be what was wrong.
        if let Some(now_ms) = cluster.as_ref().and_then(Cluster::confirmed_ms) {
            return Some(now_ms);
        }
        let started_at_ms = cluster.and_then(|cluster| {
            Some(cluster.members().borrow().all.get(&cluster.local())?.started_at_ms)
        });
        let earliest_ms = started_at_ms.unwrap_or_default().max(EARLIEST_UNIX_MS);
        Some(clock_ms).filter(|now_ms| *now_ms >= earliest_ms)
    }

    /// The time by which to delete: see [`Cluster::confirmed_time`]. While there is none, it is 0,
    /// by which nothing is old.
    pub fn expiry_ms(&self) -> u64 {
        self.cluster().and_then(|cluster| cluster.confirmed_ms()).unwrap_or_default()
    }

    fn tell_change(&self) {
        self.inner.changed.send_modify(|count| *count = count.wrapping_add(1));
    }

    fn running(&self) -> MutexGuard<'_, Option<Running>> {
        self.inner.running()
    }

    /// The cluster that this node replicates with, while it does.
    fn cluster(&self) -> Option<Cluster> {
        self.inner.cluster()
    }

    fn reservations(&self) -> MutexGuard<'_, reservations::Reservations> {
        self.inner.reservations.locked()
    }

    /// Runs `job` on the store thread, where it may block, and returns its result. It fails while
    /// the replica is incomplete.
    async fn on_store_thread<T: Send + 'static>(
        &self,
        job: impl Fn(&Store) -> Result<T, fipple_crdt::Error> + Send + 'static,
    ) -> Result<T, Error> {
        self.on_thread(Lane::Write, job).await
    }

    /// The same for replication and upkeep, which also work on an incomplete replica.
    async fn on_replica<T: Send + 'static>(
        &self,
        job: impl Fn(&Store) -> Result<T, fipple_crdt::Error> + Send + 'static,
    ) -> Result<T, Error> {
        self.on_thread(Lane::Replication, job).await
    }

    /// [`Documents::on_store_thread`] for a job that only reads: steps of calls wait for it, so it
    /// must not wait for the fsync of a write.
    async fn on_read_thread<T: Send + 'static>(
        &self,
        job: impl Fn(&Store) -> Result<T, fipple_crdt::Error> + Send + 'static,
    ) -> Result<T, Error> {
        self.on_thread(Lane::Read, job).await
    }

    async fn on_thread<T: Send + 'static>(
        &self,
        lane: Lane,
        job: impl Fn(&Store) -> Result<T, fipple_crdt::Error> + Send + 'static,
    ) -> Result<T, Error> {
        let result = self.run_job(lane, Box::new(move |store| Ok(Box::new(job(store)?)))).await?;
        // The job above has boxed a `T`, so this cannot fail.
        result.downcast().map(|result| *result).map_err(|_| Error::StoreBusy)
    }

    /// Not generic, because a copy for each job would take room in the programs for routers.
    #[boxed]
    async fn run_job(&self, lane: Lane, job: AnyJob) -> Result<Box<dyn Any + Send>, Error> {
        if lane != Lane::Replication {
            self.inner.completeness.check_soon().await?;
        }
        let (sender, receiver) = oneshot::channel();
        let inner = self.inner.clone();
        let job = Box::new(move || {
            // The caller may have been cancelled; the write still takes effect.
            let _nobody_waits = sender.send(inner.with_store(job));
        });
        let threads = &self.inner.host.store_thread;
        let queued = if lane == Lane::Read { threads.read(job) } else { threads.run(job) };
        queued.map_err(|_| Error::StoreBusy)?;
        let result = receiver.await.map_err(|_| Error::StoreBusy)?;
        if lane != Lane::Replication {
            // The file may have been found damaged meanwhile, and the job run on an empty one.
            self.inner.completeness.check()?;
        }
        Ok(result?)
    }
}

impl Inner {
    /// Runs a job on the store, and retries it once if the store had to be repaired.
    fn with_store<T>(
        &self,
        job: impl Fn(&Store) -> Result<T, fipple_crdt::Error>,
    ) -> Result<T, fipple_crdt::Error> {
        match job(&self.store) {
            Err(error) if self.mend(&error) => job(&self.store),
            outcome => outcome,
        }
    }

    /// Sets aside damaged data. Returns whether a retry makes sense.
    fn mend(&self, error: &fipple_crdt::Error) -> bool {
        let mended = match error {
            fipple_crdt::Error::DamagedRecord { .. } => {
                tracing::error!(
                    %error,
                    "the disk has corrupted a document: this node fetches it again from the other \
                     members"
                );
                self.store.repair().map(drop)
            }
            // The store is intact: a peer may just have sent data that this program cannot handle.
            fipple_crdt::Error::DamagedStore { .. } if self.store.check().is_ok() => return false,
            fipple_crdt::Error::DamagedStore { detail } => {
                self.completeness.lose(&self.host, Cause::Damaged);
                self.store.replace(|| set_aside(&self.host, detail))
            }
            _ => return false,
        };
        self.metrics.repairs.inc();
        self.acknowledged().clear();
        match mended {
            Ok(()) => {
                self.begin();
                // The missing parts return when the documents are replicated.
                self.follow(Said::read(&self.store).unwrap_or_default());
                true
            }
            Err(error) => {
                tracing::error!(%error, "cannot repair the documents");
                false
            }
        }
    }

    /// Gives a new store the current time, so that writes made before it has caught up with the
    /// other members do not lose to older ones.
    fn begin(&self) {
        let since_ms = self.host.clock.unix_ms().saturating_sub(EARLIEST_UNIX_MS);
        if let Err(error) = self.store.begin(since_ms) {
            tracing::warn!(
                %error,
                "until this node has synced, its changes may lose against older ones"
            );
        }
    }

    fn scope(&self, cluster: &Cluster) -> Scope {
        let (registry, members) =
            (cluster.registry().borrow().clone(), cluster.members().borrow().clone());
        Scope::new(registry, &members, self.said().clone()).with_bugs(self.host.bugs())
    }

    /// Acts on what the documents say about the cluster.
    fn follow(&self, said: Said) {
        if said.merges() {
            self.store.merge_from_now_on();
        }
        *self.said() = Arc::new(said);
    }

    /// Updates who keeps what from documents that were written or merged.
    fn heed<'a>(&self, places: impl Iterator<Item = (&'a str, &'a str)>) {
        let is_heeded =
            |database: &str, document: &str| database == CLUSTER_DATABASE && Said::is_in(document);
        let places = places.inspect(|(database, document)| self.lately().note(database, document));
        for (_, document) in places.filter(|(database, document)| is_heeded(database, document)) {
            let before = self.cluster().map(|cluster| self.scope(&cluster));
            match self.store.get(CLUSTER_DATABASE, document) {
                Ok(entry) => {
                    let fields = entry.map(|entry| entry.fields());
                    let mut said = Said::clone(&*self.said());
                    said.hear(document, fields.as_ref());
                    if let Some(database) = scope::subject_of(document) {
                        let zones = said.former_zones.get(database);
                        if zones != self.said().former_zones.get(database) {
                            former_zones::save(&self.host, database, zones);
                        }
                    }
                    self.follow(said);
                    self.keys_wanted.notify_one();
                }
                Err(error) => {
                    tracing::warn!(
                        %error,
                        "cannot read document {document}, so its settings are ignored"
                    )
                }
            }
            let after = self.cluster().map(|cluster| self.scope(&cluster));
            let Some((before, after)) = before.zip(after) else { continue };
            self.note_assignment(document, &before, &after);
            if let Some(database) = scope::subject_of(document)
                && let Err(error) = self.keep_again(database, &before, &after)
            {
                tracing::warn!(%error, database, "cannot replace an old copy of a database");
            }
        }
    }

    fn running(&self) -> MutexGuard<'_, Option<Running>> {
        self.running.locked()
    }

    fn cluster(&self) -> Option<Cluster> {
        self.running().as_ref().map(|running| running.cluster.clone())
    }

    fn said(&self) -> MutexGuard<'_, Arc<Said>> {
        self.said.locked()
    }

    fn acknowledged(&self) -> MutexGuard<'_, Acknowledged> {
        self.acknowledged.locked()
    }

    fn origin(&self, time_ms: Option<u64>) -> Origin<'_> {
        Origin { signer: &self.signer, time_ms }
    }
}

/// Puts the store's damaged file aside.
fn set_aside(host: &Host, detail: &str) -> std::io::Result<()> {
    tracing::error!(
        detail,
        "{STORE_FILE} was damaged and has been renamed to {DAMAGED_FILE}: {}",
        Error::CatchingUp
    );
    host.disk.rename(STORE_FILE, DAMAGED_FILE)
}

#[cfg(test)]
mod tests;
