//! People: a user together with his phones, his mailbox and the callflow with his numbers.
//!
//! A person is no document of its own. `office` finds the documents that belong together,
//! `saving` and `phones` write them, all or nothing by way of `draft`, and `removal` deletes them.
//! `handover` deals with what refers to them, and `addresses` with what sends them email.

mod addresses;
pub(crate) mod colleagues;
pub(super) mod draft;
mod handover;
pub mod list;
mod office;
mod phones;
mod removal;
mod restriction;
mod saving;
pub mod systems;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_model::Document;
use fipple_rest::account::Person;
use handover::Heir;
use office::Office;
pub(crate) use phones::PhoneLogin;
pub use removal::Succession;
pub use saving::{PersonChange, Roster, Saved};
use serde_json::json;

use super::searching::Matches;
use super::types::{Type, USER, type_of_collection};
use super::{Accounts, Page, Query, Rejection, Rights, is_same_name};

fn kind(collection: &str) -> Result<&'static Type, Rejection> {
    type_of_collection(collection).ok_or_else(|| Rejection::Unknown(collection.to_owned()))
}

/// Whether adding somebody would duplicate this person. An extension tells namesakes apart.
pub fn is_duplicate(person: &Person, name: &str, extension: Option<&str>) -> bool {
    extension.is_none_or(|extension| extension.trim() == person.extension)
        && is_same_name(&person.name(), name)
}

/// What follows a comma without being a first name, in lower case and without periods.
const NAME_SUFFIXES: [&str; 18] = [
    "jr", "sr", "ii", "iii", "iv", "md", "phd", "dds", "rn", "cpa", "mba", "esq", "inc", "llc",
    "llp", "ltd", "corp", "gmbh",
];

/// The first and the last name in `Ada Lovelace`, `Martin King, Jr.` or `van Gogh, Vincent`.
/// `Kitchen` has no last name.
pub fn split_name(name: &str) -> (&str, &str) {
    let is_suffix = |text: &str| NAME_SUFFIXES.contains(&&*text.replace('.', "").to_lowercase());
    let split = match name.split_once(',') {
        Some((last, first)) if !first.split(',').map(str::trim).all(is_suffix) => {
            Some((first, last))
        }
        parts => {
            let before_suffix = parts.map_or(name, |(before, _)| before);
            before_suffix.trim_end().rfind(char::is_whitespace).map(|space| name.split_at(space))
        }
    };
    match split.map(|(first, last)| (first.trim(), last.trim())) {
        Some(("", only)) => (only, ""),
        split => split.unwrap_or((name.trim(), "")),
    }
}

impl Accounts {
    /// A page of the people that the caller may see.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn people(
        &self,
        rights: &Rights,
        account: &str,
        query: &Query,
    ) -> Result<Page, Error> {
        let office = Office::read(self, account).await?;
        if query.is_search() {
            let mut matches = Matches::new(query, self.country(account).await?);
            let is_listed = |id: &str| {
                let user = &office.users[id];
                rights.covers(USER, id, user) && query.admits(user)
            };
            let people = office.people(is_listed).into_iter();
            let mut all: BTreeMap<_, _> = people.map(|it| (it.id, json!(it.shown()))).collect();
            all.iter().for_each(|(id, person)| matches.offer(id, Document::of(person).0));
            let (ids, page) = matches.into_page()?;
            let entries = ids.iter().filter_map(|id| all.remove(id.as_str())).collect();
            return Ok(Page { entries, ..page });
        }
        let page = self.list(rights, account, kind("users")?, query).await?;
        let ids: BTreeSet<_> = page.entries.iter().map(|user| Document::of(user).id()).collect();
        let people = office.people(|id| ids.contains(id));
        let entries = people.iter().map(|person| json!(person.shown())).collect();
        Ok(Page { entries, ..page })
    }

    /// A person. Admins also learn which documents name him.
    ///
    /// # Errors
    /// [`Rejection::Unknown`], also if the caller may not see him.
    pub async fn person(&self, rights: &Rights, account: &str, id: &str) -> Result<Person, Error> {
        if matches!(rights, Rights::Own(own) if own != id) {
            return Err(office::unknown(id).into());
        }
        let office = Office::read(self, account).await?;
        let person = office.person(id)?;
        let mut shown = person.shown();
        if *rights == Rights::All {
            shown.named_by =
                Some(self.handover(account, &office, &person, &Heir::default()).await?.mentions);
        }
        Ok(shown)
    }
}
