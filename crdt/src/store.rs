//! The store: databases of documents on a disk, which may refuse to take more, or lose what it had.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{
    Arc, Mutex, MutexGuard, OnceLock, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard,
};

use redb::{Builder, Database, Durability, ReadTransaction, ReadableDatabase, WriteTransaction};

use crate::cache::Cache;
use crate::disk::{Backend, Overlay};
use crate::latest::Latest;
use crate::limits::{CACHE_BYTES, COUNTED_A_SECOND, MAX_COUNTER};
use crate::locked::locked;
use crate::longest::Longest;
use crate::merging::Memory;
use crate::part::Parts;
use crate::records::{ReadTable, Tables, key};
use crate::transaction::{BEGINNING, Transaction};
use crate::{Announcer, Error, OnUndelete, Order, Schema, StorageBackend, UndeleteRule};

/// The format of the store that this program writes, and the newest that it reads.
const STORE_FORMAT: u32 = 1;

/// Opens the store's file, made empty where there is none. It is asked again after an error, when
/// nothing is open any more.
type OpenFile = Box<dyn Fn() -> io::Result<Box<dyn StorageBackend>> + Send + Sync>;

/// Databases of documents on a disk.
///
/// When a write method returns `Ok`, the data is on disk. After a failed write the store is
/// read-only until [`Store::recover`] finds that the disk works again.
pub struct Store {
    open_file: OpenFile,
    schema: Schema,
    pub(crate) orders: &'static [Order],
    pub(crate) on_undelete: UndeleteRule,
    pub(crate) is_indexed: AtomicBool,
    disk: RwLock<Disk>,
    cache: Mutex<Cache>,
    merges: AtomicBool,
    memory: Arc<Memory>,
    longest: Longest,
    parts: Parts,
    announcer: OnceLock<Box<dyn Announcer>>,
}

struct Disk {
    /// None if it cannot even be read.
    database: Option<Database>,
    latest: Latest,
    /// Why nothing is written; none while the disk works.
    refusal: Option<String>,
}

impl Disk {
    fn new(database: Option<Database>, refusal: Option<String>) -> Self {
        Self { database, latest: Latest::default(), refusal }
    }

    fn commit(&self, transaction: WriteTransaction) -> Result<(), Error> {
        self.latest.close();
        let committed = transaction.commit();
        self.latest.close();
        Ok(committed?)
    }

    /// Closes the file. redb, which panicked over it before, may do so again.
    fn close(&mut self) {
        self.latest.close();
        let database = self.database.take();
        let _panicked = catch_unwind(AssertUnwindSafe(|| drop(database)));
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        self.close();
    }
}

impl Store {
    /// Opens the store, making one where the disk is empty. After a crash it walks through the
    /// whole of it. A disk that takes nothing is read all the same: see [`Store::refusal`].
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`],
    /// [`Error::UnsupportedFormat`].
    pub fn open(
        open_file: impl Fn() -> io::Result<Box<dyn StorageBackend>> + Send + Sync + 'static,
        schema: Schema,
    ) -> Result<Self, Error> {
        let disk = match open_database(Backend(open_file()?)) {
            Ok(database) => Disk::new(Some(database), None),
            Err(Error::Storage { detail }) => {
                let database = open_database(Overlay::over(open_file()?))?;
                Disk::new(Some(database), Some(detail))
            }
            Err(error) => return Err(error),
        };
        Ok(Self {
            open_file: Box::new(open_file),
            schema,
            orders: &[],
            on_undelete: |_, _| OnUndelete::Ignore,
            is_indexed: AtomicBool::new(false),
            disk: RwLock::new(disk),
            cache: Mutex::default(),
            merges: AtomicBool::new(false),
            memory: Arc::default(),
            longest: Longest::default(),
            parts: Parts::default(),
            announcer: OnceLock::new(),
        })
    }

    /// A store that is gone when it is dropped.
    ///
    /// # Errors
    /// None that would be expected of memory.
    pub fn in_memory(schema: Schema) -> Result<Self, Error> {
        Self::open(|| Ok(Box::new(redb::backends::InMemoryBackend::new())), schema)
    }

    /// Seeds an empty store's counter from the time, in milliseconds since an epoch that all nodes
    /// share. Its writes then win over older ones elsewhere that it has never seen. A store with
    /// documents is left alone.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`].
    pub fn begin(&self, since_ms: u64) -> Result<(), Error> {
        if !self.databases(None, 1)?.is_empty() || self.refusal().is_some() {
            return Ok(());
        }
        let counter = (since_ms / 1_000 * COUNTED_A_SECOND).min(MAX_COUNTER / 2);
        let disk = self.disk();
        let database = disk.database.as_ref().ok_or_else(closed)?;
        guard(|| {
            let transaction = begin_write(database)?;
            Tables::write(&transaction)?.store.put_value(&key(&[BEGINNING]), counter)?;
            disk.commit(transaction)
        })
    }

    /// From now on writes documents so that automerge merges them. Programs that do not know
    /// automerge cannot read such documents, so all other stores have to be ready for it.
    pub fn merge_from_now_on(&self) {
        self.merges.store(true, Ordering::Relaxed);
    }

    /// Why the disk takes no writes; none while it does.
    pub fn refusal(&self) -> Option<String> {
        self.disk().refusal.clone()
    }

    /// Tries whether a disk that took no writes does so again.
    ///
    /// # Errors
    /// [`Error::WritesRefused`], if it does not.
    pub fn recover(&self) -> Result<(), Error> {
        let mut disk = self.disk_mut();
        if disk.refusal.is_none() {
            return Ok(());
        }
        disk.close();
        let opened =
            (self.open_file)().map_err(Error::from).and_then(|file| open_database(Backend(file)));
        let tried = opened.and_then(|database| {
            write_format(&database)?;
            Ok(database)
        });
        match tried {
            Ok(database) => *disk = Disk::new(Some(database), None),
            Err(Error::Storage { detail }) => self.refuse(&mut disk, detail),
            Err(error) => self.refuse(&mut disk, error.to_string()),
        }
        self.cache().clear();
        disk.refusal.clone().map_or(Ok(()), |detail| Err(Error::WritesRefused { detail }))
    }

    /// Walks through the whole store: whether its file can be relied upon. What single records say
    /// is checked when they are read.
    ///
    /// # Errors
    /// [`Error::DamagedStore`], [`Error::Storage`].
    pub fn check(&self) -> Result<(), Error> {
        let mut disk = self.disk_mut();
        disk.close();
        let mut database = open_database(Backend((self.open_file)()?))?;
        guard(|| Ok(database.check_integrity()?))?;
        disk.database = Some(database);
        Ok(())
    }

    /// Starts over with an empty file, once `set_aside` has moved the damaged one away. The other
    /// members resend the contents.
    ///
    /// # Errors
    /// [`Error::Storage`], if that fails; then nothing can be read or written.
    pub fn replace(&self, set_aside: impl FnOnce() -> io::Result<()>) -> Result<(), Error> {
        let mut disk = self.disk_mut();
        *disk = Disk::new(None, Some("the store is damaged".to_owned()));
        self.cache().clear();
        set_aside()?;
        *disk = Disk::new(Some(open_database(Backend((self.open_file)()?))?), None);
        Ok(())
    }

    /// Continues with the file of [`Store::copy_to`], which `rename` puts in the old one's place.
    ///
    /// # Errors
    /// [`Error::Storage`]. The store continues with whichever file is there.
    pub fn swap(&self, rename: impl FnOnce() -> io::Result<()>) -> Result<(), Error> {
        let mut disk = self.disk_mut();
        disk.close();
        let renamed = rename();
        match (self.open_file)().map_err(Error::from).and_then(|it| open_database(Backend(it))) {
            Ok(database) => *disk = Disk::new(Some(database), None),
            Err(error) => self.refuse(&mut disk, error.to_string()),
        }
        Ok(renamed?)
    }

    /// A transaction that sees what the last commit has left, however long it lasts.
    pub(crate) fn begin_read(&self) -> Result<ReadTransaction, Error> {
        let disk = self.disk();
        Ok(disk.database.as_ref().ok_or_else(closed)?.begin_read()?)
    }

    /// Reads from what the last commit has left.
    pub(crate) fn read<T>(
        &self,
        read: impl FnOnce(&Tables<ReadTable>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let disk = self.disk();
        let database = disk.database.as_ref().ok_or_else(closed)?;
        guard(|| disk.latest.read(database, read))
    }

    /// Does something in one transaction, and returns when it is on the disk. After an error
    /// nothing of it was done, unless the disk failed at the very last.
    pub(crate) fn commit<T>(
        &self,
        work: impl FnOnce(&mut Transaction<'_>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        self.commit_with(Durability::Immediate, work)
    }

    /// The same, though what it does may reach the disk only with the next transaction.
    pub(crate) fn commit_with<T>(
        &self,
        durability: Durability,
        work: impl FnOnce(&mut Transaction<'_>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let committed = self.try_commit(durability, work);
        if let Err(Error::Storage { detail }) = &committed {
            let mut disk = self.disk_mut();
            self.refuse(&mut disk, detail.clone());
            self.cache().clear();
        }
        committed
    }

    fn try_commit<T>(
        &self,
        durability: Durability,
        work: impl FnOnce(&mut Transaction<'_>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let disk = self.disk();
        if let Some(detail) = disk.refusal.clone() {
            return Err(Error::WritesRefused { detail });
        }
        let database = disk.database.as_ref().ok_or_else(closed)?;
        guard(|| {
            let mut transaction = begin_write(database)?;
            transaction.set_durability(durability)?;
            let mut working = Transaction::begin(&transaction, self)?;
            let done = work(&mut working)?;
            let announced = working.announced;
            if let Some(published) = working.finish()? {
                disk.commit(transaction)?;
                self.cache().publish(published);
            }
            if let Some(announcer) = self.announcer.get().filter(|_| announced.is_new) {
                announcer.committed(announced.dropped);
            }
            Ok(done)
        })
    }

    /// Takes no more writes, and reads on from what the disk holds.
    fn refuse(&self, disk: &mut Disk, detail: String) {
        // redb does nothing any more after an error: the file has to be opened again. That writes a
        // little, which a disk that is full or read-only is spared.
        disk.close();
        let opened = (self.open_file)()
            .map_err(Error::from)
            .and_then(|file| open_database(Overlay::over(file)));
        *disk = Disk::new(opened.ok(), Some(detail));
    }

    pub(crate) fn parts(&self) -> &Parts {
        &self.parts
    }

    pub(crate) fn memory(&self) -> &Arc<Memory> {
        &self.memory
    }

    pub(crate) fn longest(&self) -> &Longest {
        &self.longest
    }

    pub(crate) fn announcer(&self) -> &OnceLock<Box<dyn Announcer>> {
        &self.announcer
    }

    /// Whether documents that automerge does not merge yet are written so that it does.
    pub(crate) fn merges(&self) -> bool {
        self.merges.load(Ordering::Relaxed)
    }

    pub(crate) fn schema(&self) -> &Schema {
        &self.schema
    }

    pub(crate) fn cache(&self) -> MutexGuard<'_, Cache> {
        locked(&self.cache)
    }

    fn disk(&self) -> RwLockReadGuard<'_, Disk> {
        self.disk.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn disk_mut(&self) -> RwLockWriteGuard<'_, Disk> {
        self.disk.write().unwrap_or_else(PoisonError::into_inner)
    }
}

fn closed() -> Error {
    Error::Storage { detail: "the disk cannot be read".to_owned() }
}

/// redb trusts the structure of its file, and panics where a disk has changed it.
pub(crate) fn guard<T>(work: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
    let damaged =
        |_| Err(Error::DamagedStore { detail: "its structure makes no sense".to_owned() });
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(damaged)
}

fn open_database(file: impl StorageBackend) -> Result<Database, Error> {
    guard(|| {
        let database = Builder::new().set_cache_size(CACHE_BYTES).create_with_backend(file)?;
        let is_new = database.begin_read()?.list_tables()?.next().is_none();
        let transaction = begin_write(&database)?;
        let tables = Tables::write(&transaction)?;
        match tables.store.get_value::<u32>(&key(&["format"]))? {
            Some(found) if found > STORE_FORMAT => {
                return Err(Error::UnsupportedFormat { found, supported: STORE_FORMAT });
            }
            // The format is written with the first tables, so these have been mixed up.
            None if !is_new => {
                return Err(Error::DamagedStore { detail: "it has lost its format".to_owned() });
            }
            // An older program has not made all tables.
            Some(_) if Tables::read(&database.begin_read()?).is_ok() => {}
            Some(_) | None => {
                drop(tables);
                transaction.abort()?;
                write_format(&database)?;
            }
        }
        Ok(database)
    })
}

/// Writes the number of the format, and makes all tables where there are none.
fn write_format(database: &Database) -> Result<(), Error> {
    let transaction = begin_write(database)?;
    Tables::write(&transaction)?.store.put_value(&key(&["format"]), STORE_FORMAT)?;
    transaction.commit()?;
    Ok(())
}

fn begin_write(database: &Database) -> Result<WriteTransaction, Error> {
    // redb panics if the description of a table is damaged. On routers, where no destructor may
    // panic, that has to happen before any table is open for writing. Errors come again below.
    let _error = Tables::read(&database.begin_read()?);
    let mut transaction = database.begin_write()?;
    transaction.set_durability(Durability::Immediate)?;
    Ok(transaction)
}

#[cfg(test)]
pub(crate) fn spoil(
    store: &Store,
    spoil: impl FnOnce(&mut Tables<crate::records::WriteTable<'_>>),
) {
    let disk = store.disk();
    let transaction = begin_write(disk.database.as_ref().unwrap()).unwrap();
    spoil(&mut Tables::write(&transaction).unwrap());
    disk.commit(transaction).unwrap();
    store.cache().clear();
}
