//! The cluster's configuration as replicated documents: the crate `fipple-crdt`, wired to this
//! node's disk and to its peers.
//!
//! One thread writes to the disk and another reads from it, so that no call waits for an fsync, and
//! recent reads are cached. Local writes are pushed at once to every live member that they concern
//! (`scope`); `replication` finds what the pushes missed. A damaged record or file is set aside,
//! and restored from the other members.

mod backup;
mod bulk;
mod conflicts;
mod edge_keys;
pub(crate) mod fetching;
mod format;
mod former_zones;
pub(crate) mod keeping;
mod keys;
pub(crate) mod lately;
mod maintenance;
mod metrics;
mod outgoing;
mod putting;
pub(crate) mod replication;
mod reporters;
pub(crate) mod reservations;
mod schema;
mod scope;
mod secrets;
mod session_salt;
mod trust;
pub(crate) mod writing;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use fipple_crdt::limits::MAX_PAGE_ROWS;
use fipple_crdt::{
    ChangeId, Claimant, Conflict, Contested, Cursor, Edit, Entry, FeedEntry, Origin, PastChange,
    Received, SignedChange, Store, SyncMessage, Write, Written,
};
use fipple_protocol::NodeId;
use serde_json::{Map, Value};
use tokio::sync::{Notify, Semaphore, mpsc, oneshot, watch};
use tokio::task::AbortHandle;
use tokio::time::sleep;

use crate::Error;
use crate::cluster::{Cluster, EARLIEST_UNIX_MS, Identity};
use crate::net::{Host, Locked, StoreJob, StoreThread};

pub use backup::{BACKUP_FORMAT, Backup, Restored, SavedDocument};
pub use format::FormatState;
pub use keeping::Pulled;
pub use metrics::Metrics;
pub use outgoing::{Action, Change};
#[cfg(test)]
pub(crate) use replication::examples;
use replication::{Incoming, Message};
pub(crate) use schema::BROWSER_DEVICE;
#[cfg(feature = "console")]
pub(crate) use schema::OPERATORS_DATABASE;
#[cfg(test)]
pub(crate) use schema::SCHEMA;
pub(crate) use schema::{ACCOUNT_DATABASE, database_of};
pub use schema::{CLUSTER_DATABASE, TYPE_INDEX};
pub(crate) use schema::{MAIL_SERVER, NOTIFY_INDEX};
pub(crate) use schema::{MAILBOX_INDEX, PAYMENT_DOCUMENT, SOUND_INDEX, UNCOLLECTED_INDEX};
pub use scope::{Kept, document_of};
use scope::{Said, Scope};
pub(crate) use secrets::newly_sealed;
pub use secrets::{HIDDEN, SECRET_FIELDS, redact, redacted};
use trust::MemberVerifier;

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
    inner: Arc<Inner>,
}

struct Inner {
    host: Host,
    store: Store,
    signer: trust::NodeSigner,
    keyring: secrets::Keyring,
    metrics: Metrics,
    waiting: Mutex<Vec<writing::Waiting>>,
    /// Held while the first key for secrets is created.
    creating_key: tokio::sync::Mutex<()>,
    /// Room for [`Documents::in_bulk`].
    bulk: Semaphore,
    lately: Mutex<lately::Lately>,
    running: Mutex<Option<Running>>,
    reservations: Mutex<reservations::Reservations>,
    /// Which databases this node is to keep.
    kept: Mutex<Kept>,
    /// Copies of others that are being fetched.
    pulls: Mutex<BTreeMap<String, keeping::Pull>>,
    /// What the documents say about who keeps what.
    said: Mutex<Arc<Said>>,
    /// The latest change of each database that each member has acknowledged. Only the store thread
    /// modifies it, because repairing a store renumbers its changes.
    acknowledged: Mutex<Acknowledged>,
    /// Counts writes and merges.
    changed: watch::Sender<u64>,
    /// Wakes the reader of [`Documents::outgoing`].
    outgoing_added: Arc<Notify>,
}

/// Databases that are searched at a time, and the pause before the next, which leaves the disk to
/// others.
const SEARCHED_DATABASES: usize = 100;
const SEARCH_PAUSE: Duration = Duration::from_millis(50);

/// Numbers of changes, by database and member.
type Acknowledged = BTreeMap<String, BTreeMap<NodeId, u64>>;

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
        let store = match open() {
            Err(
                error @ (fipple_crdt::Error::DamagedStore { .. }
                | fipple_crdt::Error::DamagedRecord { .. }),
            ) => {
                let renamed = set_aside(host, &error.to_string());
                renamed.map_err(Error::io(format!("rename {STORE_FILE}")))?;
                open()?
            }
            opened => opened?,
        };
        if let Err(error) = store.complete_indexes() {
            tracing::warn!(%error, "some documents will not be found until the disk takes writes");
        }
        let outgoing_added = Arc::default();
        store.announce(Box::new(outgoing::Announcements(Arc::clone(&outgoing_added))));
        let inner = Inner {
            host: host.clone(),
            store,
            signer: trust::NodeSigner::new(identity)?,
            keyring: secrets::Keyring::new(
                identity.id().to_string(),
                identity.derive_secret("fipple secrets of documents"),
            ),
            metrics: Metrics::default(),
            waiting: Mutex::default(),
            creating_key: tokio::sync::Mutex::default(),
            bulk: Semaphore::new(bulk::BULK_JOBS),
            lately: Mutex::default(),
            running: Mutex::default(),
            reservations: Mutex::default(),
            kept: Mutex::default(),
            pulls: Mutex::default(),
            said: Mutex::default(),
            acknowledged: Mutex::default(),
            changed: watch::Sender::default(),
            outgoing_added,
        };
        inner.begin();
        let mut said = inner.with_store(Said::read)?;
        said.former_zones = former_zones::load(host);
        inner.follow(said);
        Ok(Self { inner: Arc::new(inner) })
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
        let tasks = [crate::spawn(comparing).abort_handle(), crate::spawn(pushing).abort_handle()];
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
    pub async fn write(&self, write: Write) -> Result<Written, Error> {
        self.write_with_entry(write, None).await
    }

    /// Writes a document and, if that succeeds, an audit log entry about it, in the same commit.
    ///
    /// # Errors
    /// As for [`Documents::write`]. If only the entry cannot be written, the node logs an error.
    pub(crate) async fn write_with_entry(
        &self,
        write: Write,
        entry: Option<Write>,
    ) -> Result<Written, Error> {
        self.check_place(&write.database, &write.document)?;
        self.reserve(&write).await?;
        self.commit(self.seal(write).await?, entry).await
    }

    /// Writes a document in which there is nothing to be sealed.
    async fn write_sealed(&self, write: Write) -> Result<Written, Error> {
        self.commit(write, None).await
    }

    async fn commit(&self, write: Write, entry: Option<Write>) -> Result<Written, Error> {
        let (database, document) = (write.database.clone(), write.document.clone());
        self.check_place(&database, &document)?;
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

    /// Reads a document; none if it does not exist.
    ///
    /// # Errors
    /// If the disk cannot be read or is overloaded; or if this node does not keep the database, and
    /// has no copy with the document.
    pub async fn get(&self, database: &str, document: &str) -> Result<Option<Arc<Entry>>, Error> {
        if let Some(entry) = self.inner.store.cached(database, document) {
            return Ok(Some(entry));
        }
        let (place, name) = (database.to_owned(), document.to_owned());
        let found = self.on_read_thread(move |store| store.get(&place, &name)).await?;
        if found.is_none() {
            self.check_known(database, document).await?;
        }
        Ok(found)
    }

    /// Whether this node knows that a document was deleted.
    ///
    /// # Errors
    /// If the disk cannot be read, or is overloaded.
    pub(crate) async fn is_deleted(&self, database: &str, document: &str) -> Result<bool, Error> {
        let (database, document) = (database.to_owned(), document.to_owned());
        self.on_read_thread(move |store| store.is_deleted(&database, &document)).await
    }

    /// The size of a document with its history, in bytes.
    ///
    /// # Errors
    /// If the disk cannot be read, or is overloaded.
    pub(crate) async fn history_bytes(
        &self,
        database: &str,
        document: &str,
    ) -> Result<usize, Error> {
        let (database, document) = (database.to_owned(), document.to_owned());
        self.on_read_thread(move |store| store.history_bytes(&database, &document)).await
    }

    /// A page of a database's documents after the one named `after`, in the order of their names.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn list(
        &self,
        database: &str,
        after: Option<String>,
        limit: usize,
    ) -> Result<Vec<Entry>, Error> {
        let (place, is_first) = (database.to_owned(), after.is_none());
        let found =
            self.on_read_thread(move |store| store.list(&place, after.as_deref(), limit)).await?;
        if found.is_empty() && is_first {
            self.check_kept(database)?;
        }
        Ok(found)
    }

    /// A page of the documents that have a value in an index such as [`TYPE_INDEX`], in name order,
    /// starting after `after`. An empty page marks the end.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn find_entries(
        &self,
        database: &str,
        index: &str,
        value: &str,
        after: Option<String>,
        limit: usize,
    ) -> Result<Vec<Arc<Entry>>, Error> {
        let [database, index, value] = [database, index, value].map(str::to_owned);
        self.on_read_thread(move |store| {
            let names = store.find(&database, &index, &value, after.as_deref(), limit)?;
            names.iter().filter_map(|name| store.get(&database, name).transpose()).collect()
        })
        .await
    }

    /// All documents of a database that have a value: see [`Documents::find_entries`].
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub(crate) async fn find_all(
        &self,
        database: &str,
        index: &str,
        value: &str,
    ) -> Result<Vec<Arc<Entry>>, Error> {
        let mut all: Vec<Arc<Entry>> = Vec::new();
        loop {
            let after = all.last().map(|last| last.document.clone());
            let page = self.find_entries(database, index, value, after, MAX_PAGE_ROWS).await?;
            // A document that is deleted at this moment makes a page a little shorter.
            let is_last = page.len() < MAX_PAGE_ROWS / 2;
            all.extend(page);
            if is_last {
                return Ok(all);
            }
        }
    }

    /// The names of these documents: see [`Documents::find_entries`].
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub(crate) async fn find(
        &self,
        database: &str,
        index: &str,
        value: &str,
        after: Option<String>,
        limit: usize,
    ) -> Result<Vec<String>, Error> {
        let [database, index, value] = [database, index, value].map(str::to_owned);
        self.on_read_thread(move |store| {
            store.find(&database, &index, &value, after.as_deref(), limit)
        })
        .await
    }

    /// All documents that have a value in an index, each with its database. This is slow if there
    /// are many databases.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub(crate) async fn find_everywhere(
        &self,
        index: &'static str,
        value: &str,
    ) -> Result<Vec<(String, String)>, Error> {
        let (mut last, mut found) = (None, Vec::new());
        loop {
            let databases = self.databases(last, SEARCHED_DATABASES).await?;
            last = databases.last().cloned();
            if last.is_none() {
                return Ok(found);
            }
            let value = value.to_owned();
            let page = self.on_store_thread(move |store| {
                let mut page = Vec::new();
                for database in &databases {
                    let mut after = None;
                    loop {
                        let names =
                            store.find(database, index, &value, after.as_deref(), MAX_PAGE_ROWS)?;
                        after = names.last().cloned().filter(|_| names.len() == MAX_PAGE_ROWS);
                        page.extend(names.into_iter().map(|name| (database.clone(), name)));
                        if after.is_none() {
                            break;
                        }
                    }
                }
                Ok(page)
            });
            found.extend(page.await?);
            sleep(SEARCH_PAUSE).await;
        }
    }

    /// A page of the databases after the one named `after`, in the order of their names.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn databases(
        &self,
        after: Option<String>,
        limit: usize,
    ) -> Result<Vec<String>, Error> {
        self.on_store_thread(move |store| store.databases(after.as_deref(), limit)).await
    }

    /// The documents of a database that have changed after the number `since`, each at its latest
    /// change.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn changes(
        &self,
        database: &str,
        since: u64,
        limit: usize,
    ) -> Result<Vec<FeedEntry>, Error> {
        let database = database.to_owned();
        self.on_store_thread(move |store| store.changes(&database, since, limit)).await
    }

    /// The history of a document, the latest change last.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn history(&self, database: &str, document: &str) -> Result<Vec<PastChange>, Error> {
        let (database, document) = (database.to_owned(), document.to_owned());
        let mut changes =
            self.on_store_thread(move |store| store.history(&database, &document)).await?;
        changes.iter_mut().flat_map(|change| &mut change.writes).for_each(secrets::hide);
        Ok(changes)
    }

    /// The texts that a field of a document has and had lately.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn latest_texts(
        &self,
        database: &str,
        document: &str,
        path: &'static [&'static str],
    ) -> Result<BTreeSet<String>, Error> {
        let (database, document) = (database.to_owned(), document.to_owned());
        self.on_store_thread(move |store| store.latest_texts(&database, &document, path)).await
    }

    /// The fields that a document had after one of its changes. None if this is not known any more.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn fields_after(
        &self,
        database: &str,
        document: &str,
        change: ChangeId,
    ) -> Result<Option<Map<String, Value>>, Error> {
        let (database, document) = (database.to_owned(), document.to_owned());
        self.on_store_thread(move |store| store.fields_after(&database, &document, change)).await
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

    /// The documents in which people have written different values to the same field at the same
    /// time.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn contested(&self) -> Result<Vec<Contested>, Error> {
        let mut contested = self.on_store_thread(Store::contested).await?;
        for (path, values) in contested.iter_mut().flat_map(|one| &mut one.fields) {
            secrets::hide_all(path, values);
        }
        Ok(contested)
    }

    /// The unique values that occur in several documents.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn conflicts(&self) -> Result<Vec<Conflict>, Error> {
        self.on_store_thread(Store::conflicts).await
    }

    /// The documents that have a unique value. The first one wins.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn claimants(
        &self,
        index: &str,
        database: &str,
        value: &str,
    ) -> Result<Vec<Claimant>, Error> {
        let [index, database, value] = [index, database, value].map(str::to_owned);
        self.on_read_thread(move |store| store.claimants(&index, &database, &value)).await
    }

    /// Queues a replication message from another member without waiting. If the queue is full, it
    /// is dropped, and the next round of replication makes up for it.
    pub fn receive(&self, from: NodeId, message: &[u8]) {
        let incoming = match replication::read(message).map_err(|error| error.to_string()) {
            Ok(Message::Sync(message)) => SyncMessage::from_bytes(&message)
                .map(Incoming::Sync)
                .map_err(|error| error.to_string()),
            Ok(Message::Ask { number, claims }) => Ok(Incoming::Ask { number, claims }),
            Ok(Message::Pull { database, message }) => {
                let message = message.map(|message| SyncMessage::from_bytes(&message)).transpose();
                message
                    .map(|message| Incoming::Pull { database, message })
                    .map_err(|error| error.to_string())
            }
            Ok(Message::Answer { number, taken }) => {
                return self.reservations().answered(from, number, taken);
            }
            Err(error) => Err(error),
        };
        let queued = match incoming {
            Ok(incoming) => self
                .running()
                .as_ref()
                .is_some_and(|running| running.messages.try_send((from, incoming)).is_ok()),
            Err(error) => {
                tracing::warn!(%from, error, "received a malformed replication message");
                false
            }
        };
        if !queued {
            self.inner.metrics.messages_dropped.inc();
        }
    }

    /// Deals with a replication message.
    async fn merge(
        &self,
        cluster: &Cluster,
        from: NodeId,
        message: SyncMessage,
    ) -> Result<Received, Error> {
        let (verifier, inner) = (self.verifier(cluster, from), self.inner.clone());
        let received = self.on_store_thread(move |store| {
            let received = store.receive(message.clone(), &verifier)?;
            let mut acknowledged = inner.acknowledged();
            for (database, sequence) in &received.in_step {
                acknowledged.entry(database.clone()).or_default().insert(from, *sequence);
            }
            drop(acknowledged);
            let dropped = received.dropped.iter().map(|(database, name)| (&**database, &**name));
            let applied = received.merged.applied.iter().filter_map(SignedChange::place);
            inner.heed(applied.chain(dropped));
            Ok(received)
        });
        let received = received.await?;
        let merged = received.merged.applied.len() as u64;
        self.inner.metrics.changes_merged.inc_by(merged);
        if merged > 0 || !received.dropped.is_empty() {
            self.tell_change();
        }
        for refused in &received.merged.refused {
            self.inner.metrics.changes_refused.inc();
            tracing::warn!(%from, error = %refused, "rejected a change to a document");
        }
        Ok(received)
    }

    /// Asks a member for the next page of changes.
    async fn go_on(
        &self,
        cluster: &Cluster,
        from: NodeId,
        next: Cursor,
    ) -> Result<SyncMessage, Error> {
        let verifier = self.verifier(cluster, from);
        self.on_store_thread(move |store| match store.refusal() {
            None => store.go_on(next.clone(), &verifier),
            Some(detail) => Err(fipple_crdt::Error::WritesRefused { detail }),
        })
        .await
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

    /// The message that starts an exchange with another member.
    async fn overview(&self, cluster: &Cluster, peer: NodeId) -> Result<SyncMessage, Error> {
        let verifier = self.verifier(cluster, peer);
        self.on_store_thread(move |store| store.overview(&verifier)).await
    }

    /// Who keeps what, as of now.
    fn scope(&self, cluster: &Cluster) -> Scope {
        self.inner.scope(cluster)
    }

    /// The wall-clock time; none if this machine does not know it, such as a router that has just
    /// booted, or one whose clock is earlier than its last start.
    pub(crate) fn now_ms(&self) -> Option<u64> {
        let (clock_ms, cluster) = (self.inner.host.clock.unix_ms(), self.cluster());
        if let Some(ahead_ms) = cluster.as_ref().and_then(Cluster::agreed_ahead_ms) {
            return Some(clock_ms.saturating_add_signed(ahead_ms));
        }
        let started_at_ms = cluster.and_then(|cluster| {
            Some(cluster.members().borrow().all.get(&cluster.local())?.started_at_ms)
        });
        let earliest_ms = started_at_ms.unwrap_or_default().max(EARLIEST_UNIX_MS);
        Some(clock_ms).filter(|now_ms| *now_ms >= earliest_ms)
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

    /// Runs `job` on the store thread, where it may block, and returns its result.
    async fn on_store_thread<T: Send + 'static>(
        &self,
        job: impl Fn(&Store) -> Result<T, fipple_crdt::Error> + Send + 'static,
    ) -> Result<T, Error> {
        self.on_thread(|threads, job| threads.run(job), job).await
    }

    /// The same for a job that only reads: steps of calls wait for it, so it must not wait for the
    /// fsync of a write.
    async fn on_read_thread<T: Send + 'static>(
        &self,
        job: impl Fn(&Store) -> Result<T, fipple_crdt::Error> + Send + 'static,
    ) -> Result<T, Error> {
        self.on_thread(|threads, job| threads.read(job), job).await
    }

    async fn on_thread<T: Send + 'static>(
        &self,
        run: fn(&dyn StoreThread, StoreJob) -> Result<(), StoreJob>,
        job: impl Fn(&Store) -> Result<T, fipple_crdt::Error> + Send + 'static,
    ) -> Result<T, Error> {
        let (sender, receiver) = oneshot::channel();
        let inner = self.inner.clone();
        let job = Box::new(move || {
            // The caller may have been cancelled; the write still takes effect.
            let _nobody_waits = sender.send(inner.with_store(job));
        });
        run(&*self.inner.host.store_thread, job).map_err(|_| Error::StoreBusy)?;
        Ok(receiver.await.map_err(|_| Error::StoreBusy)??)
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
                }
                Err(error) => {
                    tracing::warn!(
                        %error,
                        "cannot read document {document}, so its settings are ignored"
                    )
                }
            }
            let after = self.cluster().map(|cluster| self.scope(&cluster));
            if let (Some(database), Some(before), Some(after)) =
                (scope::subject_of(document), before, after)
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
        "{STORE_FILE} was damaged and has been renamed to {DAMAGED_FILE}. This node fetches the \
         documents again from the other members; if there are none, restore a backup with `fipple \
         restore`"
    );
    host.disk.rename(STORE_FILE, DAMAGED_FILE)
}

#[cfg(test)]
mod tests;
