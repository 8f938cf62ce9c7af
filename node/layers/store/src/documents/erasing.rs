//! Erases the history of a document, and what deleted documents leave on the disk.

use fipple_base::Error;
use fipple_crdt::Erasure;

use super::replication::others_alive;
use super::{Documents, STORE_FILE, acknowledgements};

const NEW_FILE: &str = "documents.purging";

impl Documents {
    /// See [`Store::drop_overwritten`](fipple_crdt::Store::drop_overwritten).
    pub async fn drop_overwritten(&self, database: &str, name: &str) -> Result<(), Error> {
        let (database, name) = (database.to_owned(), name.to_owned());
        self.on_store_thread(move |store| store.drop_overwritten(&database, &name)).await
    }

    /// See [`Store::was_deleted`](fipple_crdt::Store::was_deleted).
    pub async fn was_deleted(&self, database: &str, name: &str) -> Result<bool, Error> {
        let (database, name) = (database.to_owned(), name.to_owned());
        self.on_read_thread(move |store| store.was_deleted(&database, &name)).await
    }

    /// Replaces the store's file with one that has no deleted bytes. Writes wait meanwhile.
    pub async fn rewrite_file(&self) -> Result<(), Error> {
        let disk = self.inner.host.disk.clone();
        self.on_store_thread(move |store| {
            disk.remove(NEW_FILE)?;
            let bytes = disk.info(STORE_FILE)?.map_or(0, |file| file.bytes);
            if disk.room().is_some_and(|room| room.free_bytes < 2 * bytes) {
                return Err(std::io::Error::from(std::io::ErrorKind::StorageFull).into());
            }
            let copied = store.copy_to(disk.open_storage(NEW_FILE)?);
            let swapped = copied.and_then(|()| store.swap(|| disk.rename(NEW_FILE, STORE_FILE)));
            disk.remove(NEW_FILE)?;
            swapped
        })
        .await
    }

    /// Erases all of a document but its present fields, here and then on the other nodes.
    ///
    /// # Errors
    /// As for [`Documents::write`].
    pub async fn erase_history(&self, database: &str, document: &str) -> Result<Erasure, Error> {
        self.check_place(database, document).await?;
        let Some(cluster) = self.cluster() else { return Ok(Erasure::NotAcknowledged) };
        let (inner, scope, now_ms) = (self.inner.clone(), self.scope(&cluster), self.now_ms());
        let (database, document) = (database.to_owned(), document.to_owned());
        let erasing = self.on_store_thread(move |store| {
            let everybody = inner.heard_by_all(&scope, &database);
            store.erase_history((&database, &document), everybody, inner.origin(now_ms))
        });
        let erasure = erasing.await?;
        if let Erasure::Done(change) = &erasure {
            self.push_written(change.clone());
        } else if matches!(erasure, Erasure::NotAcknowledged) {
            let others = others_alive(&cluster.members().borrow(), cluster.local());
            others.into_iter().for_each(|member| acknowledgements::ask(&cluster, member));
        }
        Ok(erasure)
    }
}
