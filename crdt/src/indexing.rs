//! Fills indexes that a store lacks because an earlier version of the program has written it.

use std::sync::atomic::Ordering;

use crate::compat::EARLIER_INDEXES;
use crate::records::{key, split};
use crate::transaction::{claim_key, values};
use crate::{Entry, Error, Index, OnUndelete, Scope, Store};

/// The record with the names of the indexes and orders that all documents are in.
const INDEXES: &str = "indexed";

/// The name in it that stands for the list of [`Store::undeleted`].
const UNDELETED: &str = "undeleted";

impl Store {
    /// Whether [`Store::complete_indexes`] has succeeded.
    pub fn is_indexed(&self) -> bool {
        self.is_indexed.load(Ordering::Relaxed)
    }

    /// Puts all documents into the indexes that the store does not have yet. Only indexes for
    /// values that need not be unique can be added to a schema: the others also need the time when
    /// each value was written. If such an index is narrowed to a type, documents of other types
    /// lose their claims.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::WritesRefused`], [`Error::DamagedStore`].
    pub fn complete_indexes(&self) -> Result<(), Error> {
        self.fill_indexes()?;
        self.is_indexed.store(true, Ordering::Relaxed);
        Ok(())
    }

    fn fill_indexes(&self) -> Result<(), Error> {
        let read = |name| self.read(|tables| tables.store.get_value::<Vec<String>>(&key(&[name])));
        let (earlier, own) = (read(EARLIER_INDEXES)?, read(INDEXES)?.unwrap_or_default());
        let known = earlier.as_ref().unwrap_or(&own);
        let may_change = |index: &&Index| matches!(index.unique, None | Some(Scope::OfType { .. }));
        let indexes: Vec<_> = self.schema().indexes.iter().filter(may_change).collect();
        let missing = indexes.iter().filter(|index| !known.iter().any(|one| one == index.name));
        let missing: Vec<_> = missing.collect();
        let orders = self.orders.iter().map(|order| order.name);
        let names = indexes.iter().map(|index| index.name).chain(orders);
        let names: Vec<_> = names.chain([UNDELETED]).collect();
        if earlier.is_none() && *known == names {
            return Ok(());
        }
        let is_unique =
            |name: &str| indexes.iter().any(|it| it.name == name && it.unique.is_some());
        let is_current = |name: &String| known.contains(name) && names.contains(&name.as_str());
        let stale = own.iter().filter(|name| !is_current(name) && !is_unique(name.as_str()));
        let stale: Vec<_> = stale.map(String::as_bytes).collect();
        self.commit(|transaction| {
            if !stale.is_empty() {
                for place in transaction.tables.index.keys()? {
                    if place.split(|byte| *byte == 0).nth(1).is_some_and(|it| stale.contains(&it)) {
                        transaction.tables.index.remove(&place)?;
                    }
                }
            }
            for document_key in transaction.tables.documents.keys()? {
                let Some((database, document)) = split(&document_key) else { continue };
                // A damaged document gets into its indexes when it is repaired.
                let Ok(Some(content)) = transaction.tables.documents.get(&document_key) else {
                    continue;
                };
                let Some(entry) = Entry::read(&content, document) else { continue };
                let fields = entry.fields();
                transaction.keep_orders((database, document), None, Some(&fields))?;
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
                if !known.iter().any(|name| name == UNDELETED)
                    && (transaction.on_undelete)(database, &fields) != OnUndelete::Ignore
                {
                    match transaction.find_undeleted(database, document) {
                        Ok(()) | Err(Error::DamagedRecord { .. }) => {}
                        Err(error) => return Err(error),
                    }
                }
                transaction.database(database)?;
            }
            transaction.tables.store.remove(&key(&[EARLIER_INDEXES]))?;
            transaction.tables.store.put_value(&key(&[INDEXES]), names)
        })
    }
}
