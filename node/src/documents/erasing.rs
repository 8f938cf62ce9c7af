//! Erases the history of a document.

use fipple_crdt::Erasure;

use super::replication::others_alive;
use super::{Documents, acknowledgements};
use crate::Error;

impl Documents {
    /// Erases all of a document but its present fields, here and then on the other nodes.
    ///
    /// # Errors
    /// As for [`Documents::write`].
    pub async fn erase_history(&self, database: &str, document: &str) -> Result<Erasure, Error> {
        self.check_place(database, document)?;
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
