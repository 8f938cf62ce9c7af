//! A dry run's stand-in for the write.

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_crdt::Error::{InvalidDocument, Taken};
use fipple_crdt::{Claimant, Entry, check_document};
use fipple_model::Fields;
use fipple_store::documents::{SCHEMA, database_of};

use crate::accounts::collections::{refusal, show, without_secrets};
use crate::accounts::{Accounts, Place, Shown};

impl Accounts {
    /// Refuses what the store would, or returns the document as it would be.
    pub(in crate::accounts) async fn rehearse(
        &self,
        place: Place<'_>,
        stored: Option<&Entry>,
        fields: Fields,
    ) -> Result<Shown, Error> {
        let (database, document) = (database_of(place.account), place.id.to_owned());
        if let Err(reason) = check_document(&fields) {
            return Err(refusal(InvalidDocument { database, document, reason }.into(), place));
        }
        let before = stored.map(Entry::fields).unwrap_or_default();
        let had: BTreeSet<_> = SCHEMA.unique_values(&before).collect();
        let new: Vec<_> = SCHEMA.unique_values(&fields).filter(|it| !had.contains(it)).collect();
        for (index, value) in new {
            let holders = self.documents().claimants(index, &database, &value).await?;
            if let Some(Claimant { database, document, .. }) = holders.into_iter().next() {
                let taken = Taken { index: index.to_owned(), value, database, document };
                return Err(refusal(taken.into(), place));
            }
        }
        let revision = stored.map(|entry| entry.revision).unwrap_or_default().to_string();
        Ok(Shown { data: without_secrets(show(place.id, fields)), revision })
    }
}
