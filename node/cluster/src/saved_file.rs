//! A small file that a running node replaces as a whole. Calls do not wait for the disk meanwhile.

use std::sync::{Arc, Mutex, TryLockError};

use crate::Error;
use crate::net::{Disk, Host, Locked};

/// The versions of one file.
#[derive(Clone)]
pub(crate) struct SavedFile {
    name: &'static str,
    /// The number of the newest version.
    newest: u64,
    /// The newest version, until the disk has it.
    unsaved: Arc<Vec<u8>>,
    /// The number of the version that the disk has.
    written: Arc<Mutex<u64>>,
}

impl SavedFile {
    pub(crate) fn new(name: &'static str) -> Self {
        Self { name, newest: 0, unsaved: Arc::default(), written: Arc::default() }
    }

    /// Replaces the file, and waits for the disk: for what an operator decides.
    ///
    /// # Errors
    /// If the disk does not take it. [`SavedFile::retry`] then tries again.
    pub(crate) fn save(&mut self, host: &Host, bytes: Vec<u8>) -> Result<(), Error> {
        self.renew(bytes);
        self.write(&*host.disk)
    }

    /// Replaces the file on the store thread. If that fails, [`SavedFile::retry`] tries again.
    pub(crate) fn save_soon(&mut self, host: &Host, bytes: Vec<u8>) {
        self.renew(bytes);
        self.write_soon(host);
    }

    /// Writes the newest version if the disk has not taken it.
    pub(crate) fn retry(&mut self, host: &Host) {
        let written = match self.written.try_lock() {
            Ok(written) => *written,
            Err(TryLockError::Poisoned(written)) => *written.into_inner(),
            // The disk is taking a version at this moment.
            Err(TryLockError::WouldBlock) => return,
        };
        if written == self.newest {
            self.unsaved = Arc::default();
        } else {
            self.write_soon(host);
        }
    }

    fn renew(&mut self, bytes: Vec<u8>) {
        self.newest += 1;
        self.unsaved = Arc::new(bytes);
    }

    fn write_soon(&self, host: &Host) {
        let (version, disk) = (self.clone(), host.disk.clone());
        let job = Box::new(move || {
            if let Err(error) = version.write(&*disk) {
                tracing::error!(%error, "cannot save a file yet, will try again");
            }
        });
        // If too many jobs wait, the file stays unsaved until the next try.
        let _ = host.store_thread.run(job);
    }

    /// Writes this version, unless a newer one was faster.
    fn write(&self, disk: &dyn Disk) -> Result<(), Error> {
        let mut written = self.written.locked();
        if *written < self.newest {
            let failed = Error::file("write", &self.name);
            disk.replace(self.name, &self.unsaved).map_err(failed)?;
            *written = self.newest;
        }
        Ok(())
    }
}
