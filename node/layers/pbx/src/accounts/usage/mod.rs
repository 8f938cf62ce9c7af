//! What refers to what in an account, by ID or by number.
//!
//! No index is stored: two sites could not keep one consistent. Everything follows from the merged
//! documents and their declared fields. `dangling` finds references that lead nowhere, and
//! `renumbering` and `importing` keep them in step with a callflow's numbers.

mod dangling;
mod importing;
mod renumbering;

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_base::boxed;
use fipple_callflow::schema::{Field, Kind, Reference, Target, references};
use fipple_callflow::{FORMER_EXTENSION, Numbering};
use fipple_crdt::{Edit, Write};
use fipple_model::{Account, Callflow, Connectivity, Document, Fields, Pbx};
use fipple_rest::account::Usage;
use fipple_store::documents::database_of;

use super::collections::{WRITE_ATTEMPTS, changed_names, refusal};
use super::types::{CALLFLOW, CONTACT, NUMBER, TYPES, Type, USER};
use super::{Accounts, GREGORIAN_S, Place, Rejection, Requester};
use crate::ancestors::trunks_of;
use crate::emergency_numbers::country;

/// A document that refers to something.
pub(super) struct Referrer {
    pub(super) kind: &'static Type,
    pub(super) id: String,
    pub(super) name: String,
    /// Whether it only repeats a PBX's settings, which is where people change it.
    pub(super) is_generated: bool,
    pub(super) references: Vec<Reference>,
}

impl Referrer {
    fn new(kind: &'static Type, id: &str, fields: &Fields, references: Vec<Reference>) -> Self {
        let is_generated = Document(fields).connectivity_id().is_some();
        Self { kind, id: id.to_owned(), name: name_of(id, fields), is_generated, references }
    }

    pub(super) fn place<'a>(&'a self, account: &'a str) -> Place<'a> {
        Place { account, kind: self.kind, id: &self.id }
    }

    fn usage(&self, reference: &Reference) -> Usage {
        Usage {
            collection: self.kind.collection.to_owned(),
            id: self.id.clone(),
            name: self.name.clone(),
            path: reference.path(),
            number: is_number(reference).then(|| reference.value.clone()),
        }
    }
}

/// What people know a document by.
pub(super) fn name_of(id: &str, fields: &Fields) -> String {
    let name = Document(fields).display_name();
    let servers = Connectivity(fields).servers().filter_map(Pbx::display_name);
    let mut names = [name.trim()].into_iter().chain(Callflow(fields).numbers()).chain(servers);
    names.find(|name| !name.is_empty()).unwrap_or(id).to_owned()
}

/// Whether it is a number that one of the account's callflows may have.
pub(super) fn is_number(reference: &Reference) -> bool {
    matches!(reference.target, Target::Number | Target::Extension)
}

/// Whether it says whom its document belongs to.
pub(super) fn is_ownership(reference: &Reference) -> bool {
    reference.segments == ["owner_id"]
}

/// Spares reading rates, recordings and the audit log, of which there are many.
fn can_refer(fields: &[Field]) -> bool {
    fn is_inside(kind: &Kind) -> bool {
        match kind {
            Kind::Step => true,
            Kind::Object(fields) => can_refer(fields),
            Kind::Map(kind) | Kind::List(kind) => is_inside(kind),
            Kind::Either(kinds) => kinds.iter().any(is_inside),
            _ => false,
        }
    }
    fields.iter().any(|it| it.link.or(it.key_link).is_some() || is_inside(&it.kind))
}

impl Accounts {
    /// The documents with references that are wanted, and only those references. A phone book can
    /// be long, so contacts with nothing but outside numbers are read only if they have one of
    /// these `dids`.
    pub(super) async fn referrers(
        &self,
        account: &str,
        dids: &[&str],
        mut is_wanted: impl FnMut(&Fields, &Reference) -> bool,
    ) -> Result<Vec<Referrer>, Error> {
        let mut found = Vec::new();
        for kind in TYPES.iter().filter(|kind| can_refer(kind.fields)) {
            let mut look = |id: &str, fields: &Fields| {
                let mut all = references(kind.fields, fields);
                all.retain(|reference| is_wanted(fields, reference));
                if !all.is_empty() {
                    found.push(Referrer::new(kind, id, fields, all));
                }
            };
            if kind.name != CONTACT {
                self.each(account, kind.name, look).await?;
                continue;
            }
            for id in &self.contacts_dialing_in(account, dids).await? {
                if let Some(contact) = self.entry(Place { account, kind, id }).await? {
                    look(id, &contact.fields());
                }
            }
        }
        Ok(found)
    }

    #[boxed]
    async fn contacts_dialing_in(
        &self,
        account: &str,
        dids: &[&str],
    ) -> Result<BTreeSet<String>, Error> {
        let own = self.account(account).await?.map(|entry| entry.fields()).unwrap_or_default();
        self.contact_numbers().dialing_in(self.documents(), (account, &country(&own)), dids).await
    }

    #[boxed]
    pub(super) async fn numbering(&self, account: &str) -> Result<Numbering, Error> {
        let own = self.account(account).await?.map(|entry| entry.fields()).unwrap_or_default();
        let store = self.documents();
        let database = database_of(account);
        let mut documents = store.without_lost_values(&database, CALLFLOW).await?;
        documents.extend(store.without_lost_values(&database, FORMER_EXTENSION).await?);
        let trunks = trunks_of(self.documents(), Account::new(account, &own)).await?;
        Ok(Numbering::new(country(&own), documents, trunks))
    }

    /// Each reference to a document or its numbers. A user has those of their callflows.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn used_by(&self, place: Place<'_>) -> Result<Vec<Usage>, Error> {
        self.used_by_any(place.account, place.kind, &[place.id.to_owned()]).await
    }

    /// The same for several documents, in one pass. They do not count as each other's users.
    pub(super) async fn used_by_any(
        &self,
        account: &str,
        kind: &'static Type,
        wanted: &[String],
    ) -> Result<Vec<Usage>, Error> {
        let mut ids = BTreeSet::new();
        for id in wanted {
            ids.extend(self.entry(Place { account, kind, id }).await?.map(|_| id.clone()));
        }
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        let (mut numbers, mut found) = (BTreeSet::new(), Vec::new());
        let numbering = self.numbering(account).await?;
        let meant = |written: &str| numbering.split(written).1;
        numbers.extend(ids.iter().filter(|_| kind.name == NUMBER).cloned());
        self.each(account, CALLFLOW, |own, fields| {
            let callflow = Callflow(fields);
            if ids.contains(own)
                || kind.name == USER && callflow.user_id().is_some_and(|it| ids.contains(it))
            {
                numbers.extend(callflow.numbers().map(meant));
            } else if let Some(index) = callflow.numbers().position(|it| ids.contains(&meant(it))) {
                found.push(Usage {
                    collection: "callflows".to_owned(),
                    id: own.to_owned(),
                    name: name_of(own, fields),
                    path: format!("numbers.{index}"),
                    number: callflow.numbers().nth(index).map(meant),
                });
            }
        })
        .await?;
        let is_use = |fields: &Fields, it: &Reference| match is_number(it) {
            true if Document(fields).connectivity_id().is_some() => false,
            true => numbers.contains(&meant(&it.value)),
            false => ids.contains(&it.value),
        };
        let dids = Vec::from_iter(numbers.iter().map(String::as_str));
        let referrers = self.referrers(account, &dids, is_use).await?;
        for one in referrers.iter().filter(|one| !ids.contains(&one.id)) {
            found.extend(one.references.iter().filter(|it| it.has_effect).map(|it| one.usage(it)));
        }
        Ok(found)
    }

    /// Makes a change that follows from another one. It skips the checks and quotas of a client's
    /// write, which could only leave the account half changed.
    pub(super) async fn amend(
        &self,
        requester: &Requester,
        place: Place<'_>,
        change: &(dyn Fn(&mut Fields) + Sync),
    ) -> Result<(), Error> {
        for _ in 0..WRITE_ATTEMPTS {
            let Some(entry) = self.entry(place).await? else { return Ok(()) };
            let mut after = entry.fields();
            change(&mut after);
            let names = changed_names(&entry.fields(), &after);
            if names.is_empty() {
                return Ok(());
            }
            after.insert("pvt_modified".into(), (self.now_ms()? / 1_000 + GREGORIAN_S).into());
            let write = Write::new(database_of(place.account), place.id, Edit::Replace(after));
            let write = Write { expected: Some(entry.revision), ..write };
            match self.write_audited(requester, place, ("patch", names), write).await {
                Err(Error::Documents(fipple_crdt::Error::Changed { .. })) => {}
                written => return written.map_err(|error| refusal(error, place)),
            }
        }
        Err(Rejection::TooManyRequests.into())
    }
}
