//! Finds the pages of `sounds.redb` that a removal frees, so that a migration on a nearly full disk
//! can punch holes there. redb's own compaction needs free space, and blocks reads for minutes.
//!
//! redb copies on write. Once a key's removal is committed, every page on the path to that key is
//! free, unless redb has reused it since. This watches the file's reads and writes to learn both.

use std::io;
use std::mem::take;
use std::ops::Range;
use std::sync::{Arc, Mutex};

use fipple_cluster::net::{BoxStorage, Locked};
use redb::StorageBackend;

/// The size of redb's header and branch pages. Only pages with audio are larger.
const SMALL_PAGE_BYTES: usize = 4_096;

#[derive(Clone, Debug, Default)]
pub(super) struct PageTracker(Arc<Mutex<Pages>>);

#[derive(Debug, Default)]
struct Pages {
    /// What the current lookup has read, if there is one.
    path: Option<Vec<Range<u64>>>,
    traced: Vec<Range<u64>>,
}

impl PageTracker {
    pub(super) fn watch(&self, file: BoxStorage) -> BoxStorage {
        Box::new(Watched { file, tracker: self.clone() })
    }

    /// Notes the pages that a lookup reads, if it finds its key. A miss ends on another key's page.
    pub(super) fn trace<E>(&self, finds: impl FnOnce() -> Result<bool, E>) -> Result<bool, E> {
        self.0.locked().path = Some(Vec::new());
        let found = finds();
        let mut pages = self.0.locked();
        if let (Some(path), Ok(true)) = (pages.path.take(), &found) {
            pages.traced.extend(path);
        }
        found
    }

    /// Returns the noted pages that have not been written since, and forgets them.
    pub(super) fn take(&self) -> Vec<Range<u64>> {
        take(&mut *self.0.locked()).traced
    }
}

#[derive(Debug)]
struct Watched {
    file: BoxStorage,
    tracker: PageTracker,
}

impl StorageBackend for Watched {
    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        if out.len() > SMALL_PAGE_BYTES
            && let Some(path) = &mut self.tracker.0.locked().path
        {
            path.push(offset..offset + out.len() as u64);
        }
        self.file.read(offset, out)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        let end = offset + data.len() as u64;
        self.tracker.0.locked().traced.retain(|page| page.end <= offset || end <= page.start);
        self.file.write(offset, data)
    }

    fn close(&self) -> io::Result<()> {
        self.file.close()
    }
}
