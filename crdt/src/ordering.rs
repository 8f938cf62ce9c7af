//! Keeps documents sorted by keys that the caller computes from their fields.

use std::ops::Bound;

use serde_json::{Map, Value};

use crate::change::is_name;
use crate::limits::MAX_PAGE_ROWS;
use crate::records::{key, key_below, split};
use crate::transaction::Transaction;
use crate::{Entry, Error, Store};

/// An order of some of each database's documents: by key, then by name.
#[derive(Clone, Copy, Debug)]
pub struct Order {
    /// Its name, which no index may have. Change it whenever `key` changes.
    pub name: &'static str,
    /// A document's key; none leaves the document out.
    pub key: fn(&Map<String, Value>) -> Option<String>,
}

impl Transaction<'_> {
    /// Moves a document from where its `old` fields put it to where its `new` ones do.
    pub(crate) fn keep_orders(
        &mut self,
        (database, document): (&str, &str),
        old: Option<&Map<String, Value>>,
        new: Option<&Map<String, Value>>,
    ) -> Result<(), Error> {
        for order in self.orders {
            let [old, new] = [old, new].map(|fields| {
                let value = (order.key)(fields?).filter(|value| is_name(value))?;
                Some(key(&[database, order.name, &value, document]))
            });
            if old != new {
                old.iter().try_for_each(|place| self.tables.index.remove(place))?;
                new.iter().try_for_each(|place| self.tables.index.put(place, &[]))?;
            }
        }
        Ok(())
    }
}

impl Store {
    /// Keeps these orders. [`Store::complete_indexes`] adds the documents that exist already.
    #[must_use]
    pub fn with_orders(mut self, orders: &'static [Order]) -> Self {
        self.orders = orders;
        self
    }

    /// The documents whose keys in an order begin with `prefix`, starting at the rest of the key
    /// and the name in `from`: at most `limit`, and never more than [`MAX_PAGE_ROWS`].
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn in_order(
        &self,
        database: &str,
        (order, prefix): (&str, &str),
        from: (&str, &str),
        limit: usize,
    ) -> Result<Vec<Entry>, Error> {
        let prefix = key_below(&key(&[database, order]), prefix.as_bytes());
        let first = key_below(&prefix, &key(&[from.0, from.1]));
        self.read(|tables| {
            let mut entries = Vec::new();
            for row in tables.index.range(&prefix, Bound::Included(&first))? {
                if entries.len() == limit.min(MAX_PAGE_ROWS) {
                    break;
                }
                let (place, _) = row?;
                let names = place.get(prefix.len()..).and_then(split);
                let (_, document) = names.ok_or_else(|| tables.index.damaged(&place))?;
                let document_key = key(&[database, document]);
                let Some(content) = tables.documents.get(&document_key)? else { continue };
                let entry = Entry::read(&content, document);
                entries.push(entry.ok_or_else(|| tables.documents.damaged(&document_key))?);
            }
            Ok(entries)
        })
    }
}
