//! Erases the history of a document on every node, such as the passwords that it once had.
//!
//! The document begins a new generation that also absorbs [`ChangeId::ERASURE`]. A store drops what
//! such a change absorbs, instead of keeping the latest of it for people to look at.

use crate::change::{ChangeId, document_id};
use crate::merging::{self, Wish};
use crate::write::sign;
use crate::{Error, Origin, SignedChange, Store};

/// How a request to erase a history has ended.
#[derive(Clone, Debug)]
pub enum Erasure {
    /// It is erased here. Send this change to the other nodes.
    Done(SignedChange),
    /// Some member lacks the document's latest change, and could bring the history back.
    NotAcknowledged,
    /// automerge does not merge this store's documents yet.
    OldFormat,
    /// The history has too many changes for one step. Each write shortens it.
    TooLong,
}

impl Store {
    /// Drops the overwritten changes that this store keeps of a document, even of a deleted one.
    /// Other stores keep theirs, and so may this file until [`Store::copy_to`].
    ///
    /// # Errors
    /// As for [`Store::write_all`].
    pub fn drop_overwritten(&self, database: &str, document: &str) -> Result<(), Error> {
        self.commit_with(redb::Durability::None, |transaction| {
            // A transaction that touches no database is not committed.
            transaction.database(database)?;
            let loaded = transaction.load(database, document)?;
            transaction.remove_history(&loaded)
        })
    }

    /// Erases all of a document but its present fields. `acknowledged` is as for
    /// [`Store::forget`].
    ///
    /// # Errors
    /// As for [`Store::write_all`].
    pub fn erase_history(
        &self,
        (database, document): (&str, &str),
        acknowledged: u64,
        origin: Origin<'_>,
    ) -> Result<Erasure, Error> {
        self.commit(|transaction| {
            let mut loaded = transaction.load(database, document)?;
            let Some(target) = &loaded.fields else {
                let (database, document) = (database.to_owned(), document.to_owned());
                return Err(Error::NotFound { database, document });
            };
            if !transaction.merges {
                return Ok(Erasure::OldFormat);
            } else if loaded.state.sequence > acknowledged {
                return Ok(Erasure::NotAcknowledged);
            }
            let wish = Wish {
                undone: &transaction.traces(&loaded)?,
                id: document_id(database, document),
                target,
                overwritten: &[ChangeId::ERASURE],
                is_new: false,
                begins_anew: true,
                time_ms: origin.time_ms,
                written: None,
            };
            let operations = merging::operations(&loaded.document, &wish, transaction.schema())
                .map_err(|reason| loaded.invalid(reason))?;
            if operations.len() == 0 {
                return Ok(Erasure::TooLong);
            }
            let change = sign(&loaded, transaction.next_counter(&loaded)?, operations, origin)?;
            let signed = change.signed.clone();
            let overwritten = loaded.document.merge(vec![change]);
            transaction.publish(&mut loaded, &overwritten)?;
            Ok(Erasure::Done(signed))
        })
    }
}
