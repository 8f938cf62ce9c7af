//! A dry run's stand-in for the write. It remembers its documents, so that the later writes of a
//! request are judged as if the earlier ones were stored.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_crdt::Error::{InvalidDocument, Taken};
use fipple_crdt::{Claimant, Entry, check_document};
use fipple_model::{Document, Fields};
use fipple_store::documents::{SCHEMA, database_of};

use super::Scrutiny;
use crate::accounts::collections::{refusal, show, without_secrets};
use crate::accounts::effects::{MAC_INDEX, mac_of};
use crate::accounts::{Accounts, Place, Shown};

/// The name of an index, and a value that only one document can have in it.
type Claim = (&'static str, String);

/// The documents that a dry run has created. The request's own limits bound it.
#[derive(Debug, Default)]
pub(in crate::accounts) struct Rehearsed {
    documents: BTreeMap<String, Created>,
    holders: BTreeMap<Claim, String>,
    counts: BTreeMap<&'static str, usize>,
}

#[derive(Debug)]
struct Created {
    kind: &'static str,
    name: String,
    claims: Vec<Claim>,
}

impl Rehearsed {
    fn add(&mut self, place: Place<'_>, fields: &Fields) {
        let mac = mac_of(fields).map(|mac| (MAC_INDEX, mac));
        let claims: Vec<_> = SCHEMA.unique_values(fields).chain(mac).collect();
        self.holders.extend(claims.iter().map(|claim| (claim.clone(), place.id.to_owned())));
        *self.counts.entry(place.kind.name).or_default() += 1;
        let name = Document(fields).name().to_owned();
        self.documents.insert(place.id.to_owned(), Created { kind: place.kind.name, name, claims });
    }

    pub(in crate::accounts) fn remove(&mut self, id: &str) {
        let Some(Created { kind, claims, .. }) = self.documents.remove(id) else { return };
        claims.iter().for_each(|claim| drop(self.holders.remove(claim)));
        self.counts.entry(kind).and_modify(|count| *count -= 1);
    }

    pub(in crate::accounts) fn has(&self, id: &str) -> bool {
        self.documents.contains_key(id)
    }

    pub(in crate::accounts) fn count(&self, kind: &str) -> usize {
        self.counts.get(kind).copied().unwrap_or_default()
    }

    /// The name of the document that has this value.
    pub(in crate::accounts) fn name_with(&self, claim: &Claim) -> Option<String> {
        Some(self.documents.get(self.holders.get(claim)?)?.name.clone())
    }
}

impl Accounts {
    /// Refuses what the store would, or returns the document as it would be.
    pub(in crate::accounts) async fn rehearse(
        &self,
        scrutiny: &Scrutiny,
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
        for claim in new {
            let earlier = scrutiny.rehearsed().holders.get(&claim).cloned();
            let (index, value) = claim;
            let holders = self.documents().claimants(index, &database, &value).await?;
            let holders = holders.into_iter().map(|it: Claimant| (it.database, it.document));
            let earlier = earlier.map(|document| (database.clone(), document));
            if let Some((database, document)) = holders.chain(earlier).next() {
                let taken = Taken { index: index.to_owned(), value, database, document };
                return Err(refusal(taken.into(), place));
            }
        }
        if stored.is_none() {
            scrutiny.rehearsed().add(place, &fields);
        }
        let revision = stored.map(|entry| entry.revision).unwrap_or_default().to_string();
        Ok(Shown { data: without_secrets(show(place.id, fields)), revision })
    }
}
