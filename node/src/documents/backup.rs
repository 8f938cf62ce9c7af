//! Backups: a snapshot of all documents, and restoring from it.

use std::sync::{Arc, Mutex};

use fipple_crdt::{Edit, Entry, Snapshot, Write};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::scope::MEMBER_DOCUMENT;
use super::secrets::KEY_DOCUMENT;
use super::{CLUSTER_DATABASE, Documents};
use crate::Error;
use crate::net::Locked;

/// The format of backups that this program writes, and the newest that it reads.
pub const BACKUP_FORMAT: u32 = 1;

/// A document in a backup: one line of JSON.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SavedDocument {
    /// Its database.
    pub database: String,
    /// Its name.
    pub document: String,
    /// Its fields, with its secrets sealed.
    pub fields: Map<String, Value>,
}

/// The effect of restoring a document, in a trial or for real.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Restored {
    /// It does not exist, and is created.
    New,
    /// It has other fields, and is reset to the backup's.
    Changed,
    /// It is unchanged.
    Same,
    /// It is about a node or a cluster key, and is left alone: the cluster's own state takes
    /// precedence.
    Skipped,
}

/// All documents as they were at one moment, whatever is written meanwhile.
pub struct Backup {
    documents: Documents,
    snapshot: Arc<Mutex<Snapshot>>,
}

impl Backup {
    /// The next documents, in the order of their databases and names; none when there are no more.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn next_page(&self) -> Result<Vec<(String, Entry)>, Error> {
        let snapshot = self.snapshot.clone();
        let read = move |_: &_| snapshot.locked().next_page();
        self.documents.on_store_thread(read).await
    }
}

impl Documents {
    /// Begins a backup.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn back_up(&self) -> Result<Backup, Error> {
        let snapshot = self.on_store_thread(fipple_crdt::Store::snapshot).await?;
        Ok(Backup { documents: self.clone(), snapshot: Arc::new(Mutex::new(snapshot)) })
    }

    /// Restores documents from a backup, or only reports the effect on each.
    ///
    /// # Errors
    /// If the disk cannot be read. A failure to write a document is returned as that document's
    /// result.
    pub async fn restore(
        &self,
        saved: Vec<SavedDocument>,
        is_trial: bool,
    ) -> Result<Vec<Result<Restored, Error>>, Error> {
        let saved = Arc::new(saved);
        let wanted = saved.clone();
        let present = self.on_store_thread(move |store| {
            wanted
                .iter()
                .map(|saved| store.get(&saved.database, &saved.document))
                .collect::<Result<Vec<_>, _>>()
        });
        let all = saved.iter().zip(present.await?);
        let work = all.map(|(saved, present)| {
            self.restore_one(saved, present.map(|entry| entry.fields()), is_trial)
        });
        Ok(self.in_bulk(work).await)
    }

    async fn restore_one(
        &self,
        saved: &SavedDocument,
        present: Option<Map<String, Value>>,
        is_trial: bool,
    ) -> Result<Restored, Error> {
        let SavedDocument { database, document, fields } = saved;
        if database == CLUSTER_DATABASE && document.starts_with(MEMBER_DOCUMENT) {
            return Ok(Restored::Skipped);
        }
        // A key that this cluster has may since have been wrapped for other members, and one that
        // no member can open would keep the cluster from creating its own.
        let is_key = database == CLUSTER_DATABASE && document.starts_with(KEY_DOCUMENT);
        if is_key && (present.is_some() || !self.inner.keyring.opens(fields)) {
            return Ok(Restored::Skipped);
        }
        let (restored, edit) = match present {
            None => (Restored::New, Edit::Create(fields.clone())),
            Some(present) if present == *fields => return Ok(Restored::Same),
            Some(_) => (Restored::Changed, Edit::Replace(fields.clone())),
        };
        if !is_trial {
            // A file that somebody wrote by hand can contain plain passwords.
            let write = Write::new(database.as_str(), document.as_str(), edit);
            self.write_sealed(self.seal(write).await?).await?;
        }
        Ok(restored)
    }
}
