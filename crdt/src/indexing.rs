//! Fills indexes that a store lacks because an earlier version of the program has written it.

use crate::records::{key, split};
use crate::transaction::{claim_key, values};
use crate::{Entry, Error, Index, Scope, Store};

/// The record with the names of the indexes that all documents are in.
const INDEXES: &str = "indexes";

impl Store {
    /// Puts all documents into the indexes that the store does not have yet. Only indexes for
    /// values that need not be unique can be added to a schema: the others also need the time when
    /// each value was written. If such an index is narrowed to a type, documents of other types
    /// lose their claims.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::WritesRefused`], [`Error::DamagedStore`].
    pub fn complete_indexes(&self) -> Result<(), Error> {
        let known: Option<Vec<String>> =
            self.read(|tables| tables.store.get_value(&key(&[INDEXES])))?;
        let known = known.unwrap_or_default();
        let may_change = |index: &&Index| matches!(index.unique, None | Some(Scope::OfType { .. }));
        let indexes: Vec<_> = self.schema().indexes.iter().filter(may_change).collect();
        let missing = indexes.iter().filter(|index| !known.iter().any(|one| one == index.name));
        let missing: Vec<_> = missing.collect();
        if missing.is_empty() {
            return Ok(());
        }
        self.commit(|transaction| {
            for document_key in transaction.tables.documents.keys()? {
                let Some((database, document)) = split(&document_key) else { continue };
                // A damaged document gets into its indexes when it is repaired.
                let Ok(Some(content)) = transaction.tables.documents.get(&document_key) else {
                    continue;
                };
                let Some(entry) = Entry::read(&content, document) else { continue };
                let fields = entry.fields();
                for index in &missing {
                    for value in values(index, &fields) {
                        match index.unique {
                            None => {
                                let place = key(&[database, index.name, &value, document]);
                                transaction.tables.index.put(&place, &[])?;
                            }
                            Some(scope) if scope.contains(&fields) => {}
                            Some(scope) => {
                                let claims = claim_key(index.name, scope, database, &value);
                                transaction.keep_claim(&claims, &document_key, None)?;
                            }
                        }
                    }
                }
                transaction.database(database)?;
            }
            let names: Vec<_> = indexes.iter().map(|index| index.name).collect();
            transaction.tables.store.put_value(&key(&[INDEXES]), names)
        })
    }
}
