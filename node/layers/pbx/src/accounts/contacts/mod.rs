//! Imports contacts: `list` reads a file by its `headings`, and `phone_book` finds what is new.

mod headings;
mod list;
mod phone_book;

use fipple_base::Error;
pub use headings::MEANINGS;
pub use list::List;
pub use phone_book::{Change, PhoneBook};
use serde_json::json;

use super::collections::Edit;
use super::types::Type;
use super::{Accounts, Place, Requester, Rights};

/// How many contacts share a write to the disk. Other requests wait meanwhile.
const BATCH: usize = 50;

impl Accounts {
    /// Writes contacts for somebody who may edit them. After an error, those before it stay.
    ///
    /// # Errors
    /// [`super::Rejection`], or if the documents cannot be written.
    pub async fn save_contacts(
        &self,
        requester: &Requester,
        (account, kind): (&str, &'static Type),
        changes: &[Change],
    ) -> Result<(), Error> {
        let new = changes.iter().filter(|change| change.is_new).count();
        self.check_quantity_for(account, kind, new).await?;
        for batch in changes.chunks(BATCH) {
            let mut writes = Vec::new();
            for change in batch {
                let place = Place { account, kind, id: &change.id };
                writes.push(self.save_contact(requester, place, change));
            }
            self.documents().in_bulk(writes).await.into_iter().collect::<Result<(), _>>()?;
        }
        Ok(())
    }

    async fn save_contact(
        &self,
        requester: &Requester,
        place: Place<'_>,
        change: &Change,
    ) -> Result<(), Error> {
        let fields = change.fields.clone();
        if !change.is_new {
            let patch = self.change(requester, &Rights::All, place, Edit::Patch, fields, None);
            return patch.await.map(drop);
        }
        self.count_new(&requester.caller, &fields)?;
        let Err(error) = self.create_at(requester, place, fields, json!({})).await else {
            return Ok(());
        };
        // Another import of the same file may have been faster.
        self.entry(place).await?.map(drop).ok_or(error)
    }
}
