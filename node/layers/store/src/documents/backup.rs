//! Backups: a snapshot of all documents, and restoring from it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_crdt::{Edit, Entry, Snapshot, Write};
pub use fipple_rest::administration::SavedDocument;
pub use fipple_rest::operator::Restored;
use serde_json::{Map, Value};

use super::compat::FORMAT_DOCUMENT;
use super::edge_keys::EDGE_KEYS_DOCUMENT;
use super::keys::read_key;
use super::outgoing::restorer;
use super::schema::OPERATORS_DATABASE;
use super::scope::MEMBER_DOCUMENT;
use super::secrets::{KEY_DOCUMENT, Key, key_id, key_of};
use super::{CLUSTER_DATABASE, Documents};

/// The format of backups that this program writes, and the newest that it reads.
pub const BACKUP_FORMAT: u32 = 1;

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

/// The cluster's keys by their IDs, for a command that reads a backup.
pub struct BackupKeys(BTreeMap<String, Key>);

impl BackupKeys {
    /// From [`Documents::export_keys`].
    pub fn new<'a>(texts: impl Iterator<Item = &'a String>) -> Result<Self, Error> {
        let entry = |key| (key_id(&key), key_of(&key, OPERATORS_DATABASE));
        texts.map(|text| read_key(text).map(entry)).collect::<Result<_, _>>().map(Self)
    }

    /// Whether this document is about a key that is not among them.
    pub fn lacks(&self, saved: &SavedDocument) -> bool {
        let id = saved.document.strip_prefix(KEY_DOCUMENT);
        saved.database == CLUSTER_DATABASE && id.is_some_and(|id| !self.0.contains_key(id))
    }

    /// Reverses [`Documents::seal_for_backup`].
    pub fn open(&self, sealed: &Value) -> Option<Value> {
        super::secrets::open_value(&self.0, OPERATORS_DATABASE, sealed)
    }
}

impl Documents {
    /// Encrypts a value with a key that no edge has.
    pub async fn seal_for_backup(&self, value: Value) -> Result<Value, Error> {
        let (random, database) = (&*self.inner.host.random, OPERATORS_DATABASE);
        let keys = &self.sealing_keys(database).await?;
        let mut fields = Map::from_iter([("secret".to_owned(), value)]);
        super::secrets::Sealer { random, database, keys }.seal_fields(&mut fields, None)?;
        Ok(fields.remove("secret").unwrap_or_default())
    }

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
    /// A failure to read or write a document is returned as that document's result.
    pub async fn restore(
        &self,
        saved: Vec<SavedDocument>,
        is_trial: bool,
    ) -> Result<Vec<Result<Restored, Error>>, Error> {
        let work = saved.into_iter().map(|saved| async move {
            let (present, _) = self.present(&saved).await?;
            self.restore_one(&saved, present.as_deref(), is_trial).await
        });
        Ok(self.in_bulk(work).await)
    }

    /// What this node has in a saved document's place, and whether that was deleted lately. It also
    /// answers for an incomplete replica, for the trial run of the restore that it needs.
    pub async fn present(
        &self,
        saved: &SavedDocument,
    ) -> Result<(Option<Arc<Entry>>, bool), Error> {
        let (database, document) = (saved.database.clone(), saved.document.clone());
        self.on_replica(move |store| {
            Ok((store.get(&database, &document)?, store.is_deleted(&database, &document)?))
        })
        .await
    }

    /// The last content of the deleted documents with this prefix, as far as it is still known.
    pub async fn lately_deleted(
        &self,
        database: &str,
        prefix: &str,
    ) -> Result<Vec<SavedDocument>, Error> {
        let (mut found, mut since) = (Vec::new(), 0);
        loop {
            let page = self.changes(database, since, usize::MAX).await?;
            let Some(last) = page.last() else { return Ok(found) };
            since = last.sequence;
            for entry in page {
                let document = entry.document;
                if !entry.deleted || !document.starts_with(prefix) {
                    continue;
                }
                for change in self.history(database, &document).await?.into_iter().rev() {
                    if let Some(fields) = self.fields_after(database, &document, change.id).await? {
                        found.push(SavedDocument { database: database.into(), document, fields });
                        break;
                    }
                }
            }
        }
    }

    pub async fn restore_one(
        &self,
        saved: &SavedDocument,
        present: Option<&Entry>,
        is_trial: bool,
    ) -> Result<Restored, Error> {
        let SavedDocument { database, document, fields } = saved;
        let about_nodes = [MEMBER_DOCUMENT, EDGE_KEYS_DOCUMENT, FORMAT_DOCUMENT];
        if database == CLUSTER_DATABASE && about_nodes.iter().any(|it| document.starts_with(it)) {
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
            Some(present) if present.fields() == *fields => return Ok(Restored::Same),
            Some(_) => (Restored::Changed, Edit::Replace(fields.clone())),
        };
        if !is_trial {
            // A file that somebody wrote by hand can contain plain passwords.
            let write = Write::new(database.as_str(), document.as_str(), edit);
            // An edit in the meantime may be a revocation.
            let expected = present.map(|entry| entry.revision);
            let write = Write { requester: Some(restorer()), expected, ..write };
            self.write_sealed(self.seal(write).await?).await?;
        }
        Ok(restored)
    }
}
