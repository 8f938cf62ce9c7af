//! A disk that notes how its writes end, so that no store has to report its own failures.

use std::io::{self, ErrorKind};
use std::ops::Range;
use std::sync::{Arc, Mutex};

use fipple_cluster::Storage;
use fipple_cluster::net::{BoxStorage, Disk, FileInfo, Locked, Room};
use redb::StorageBackend;

/// The writes since the last [`Writes::take`].
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Tally {
    pub(super) fault: Option<Storage>,
    pub(super) has_progress: bool,
    pub(super) pending: u32,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Writes(Arc<Mutex<Tally>>);

impl Writes {
    pub(super) fn take(&self) -> Tally {
        let mut tally = self.0.locked();
        let next = Tally { pending: tally.pending, ..Tally::default() };
        std::mem::replace(&mut *tally, next)
    }

    fn watch<T>(&self, write: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
        self.0.locked().pending += 1;
        let result = write();
        let mut tally = self.0.locked();
        tally.pending -= 1;
        tally.has_progress = true;
        tally.fault = tally.fault.or(result.as_ref().err().and_then(fault));
        result
    }
}

/// None for an error that says nothing about the disk.
fn fault(error: &io::Error) -> Option<Storage> {
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => Some(Storage::Full),
        ErrorKind::ReadOnlyFilesystem | ErrorKind::PermissionDenied => Some(Storage::ReadOnly),
        ErrorKind::NotFound
        | ErrorKind::WouldBlock
        | ErrorKind::Unsupported
        | ErrorKind::InvalidInput
        | ErrorKind::InvalidFilename => None,
        _ => Some(Storage::Failing),
    }
}

/// A disk, or one of its open files.
#[derive(Debug)]
pub(super) struct Watched<T> {
    pub(super) inner: T,
    pub(super) writes: Writes,
}

#[warn(clippy::missing_trait_methods, reason = "a default would hide the real disk's method")]
impl Disk for Watched<Arc<dyn Disk>> {
    fn replace(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.writes.watch(|| self.inner.replace(name, bytes))
    }

    fn rename(&self, name: &str, new_name: &str) -> io::Result<()> {
        self.writes.watch(|| self.inner.rename(name, new_name))
    }

    fn create_folder(&self, folder: &str) -> io::Result<()> {
        self.writes.watch(|| self.inner.create_folder(folder))
    }

    fn open_storage(&self, name: &str) -> io::Result<BoxStorage> {
        let inner = self.writes.watch(|| self.inner.open_storage(name))?;
        Ok(Box::new(Watched { inner, writes: self.writes.clone() }))
    }

    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        self.inner.read(name)
    }

    fn read_at(&self, name: &str, offset: u64, max_bytes: usize) -> io::Result<Vec<u8>> {
        self.inner.read_at(name, offset, max_bytes)
    }

    fn room(&self) -> Option<Room> {
        self.inner.room()
    }

    fn list(&self, folder: &str) -> io::Result<Vec<String>> {
        self.inner.list(folder)
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.inner.remove(name)
    }

    fn discard(&self, name: &str, bytes: Range<u64>) -> io::Result<()> {
        self.inner.discard(name, bytes)
    }

    fn info(&self, name: &str) -> io::Result<Option<FileInfo>> {
        self.inner.info(name)
    }

    fn set_modified(&self, name: &str, unix_ms: u64) -> io::Result<()> {
        self.inner.set_modified(name, unix_ms)
    }
}

impl StorageBackend for Watched<BoxStorage> {
    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.writes.watch(|| self.inner.write(offset, data))
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.writes.watch(|| self.inner.set_len(len))
    }

    fn sync_data(&self) -> io::Result<()> {
        self.writes.watch(|| self.inner.sync_data())
    }

    fn len(&self) -> io::Result<u64> {
        self.inner.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.inner.read(offset, out)
    }

    fn close(&self) -> io::Result<()> {
        self.inner.close()
    }
}
