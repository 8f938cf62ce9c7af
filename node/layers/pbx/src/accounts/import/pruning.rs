//! Deletes the configuration that an import no longer has, but never a message or a recording.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_callflow::schema::{Reference, references};
use fipple_crdt::{Edit, Write};
use fipple_model::{Document, Fields, Media, MediaSource};
use fipple_store::documents::{BROWSER_DEVICE, MAILBOX_INDEX, database_of};
use futures_util::future::join_all;

use super::{Imported, Plan};
use crate::accounts::configuration::is_configuration;
use crate::accounts::reviews::Named;
use crate::accounts::types::{MEDIA, TYPES, Type, USER};
use crate::accounts::usage::{is_number, is_ownership};
use crate::accounts::{Accounts, Place, Rejection, Requester, Rights, is_id};

/// How many deletions share a commit. `in_bulk` cannot limit them, because each may use it too.
const DELETIONS_AT_ONCE: usize = 32;

/// A document that may go.
pub(super) struct Deletion {
    pub(super) outcome: Imported,
}

impl Deletion {
    pub(super) fn id(&self) -> &str {
        &self.outcome.id
    }
}

/// The documents that would still refer to a deleted one.
#[derive(Default)]
struct Users {
    names: Named,
    /// Whether one is a phone of that user. Deleting them would disable it, against the import.
    has_phone: bool,
}

fn type_named(name: &str) -> Option<&'static Type> {
    TYPES.iter().find(|kind| kind.name == name)
}

impl Accounts {
    pub(super) async fn plan_deletions(
        &self,
        account: &str,
        unwanted: BTreeSet<String>,
        plan: &mut Plan,
    ) -> Result<(), Error> {
        if unwanted.is_empty() {
            return Ok(());
        }
        if !cfg!(feature = "server") {
            return Err(Error::Usage("this build cannot prune: import on a full member".into()));
        }
        let database = database_of(account);
        // With part of an account, a mailbox would seem empty.
        if !self.documents().keeps_whole(&database) {
            return Err(Rejection::Elsewhere.into());
        }
        let mut doomed = Vec::new();
        for id in unwanted.iter().filter(|id| is_id(id)) {
            let Some(entry) = self.documents().get(&database, id).await? else { continue };
            let fields = entry.fields();
            let outcome = Imported::of(id, &fields, "deleted");
            match self.reason_to_keep(account, id, &fields).await? {
                Some(why) => plan.untouched.push(outcome.because("kept", why)),
                None => doomed.push(outcome),
            }
        }
        let mut users = self.remaining_users(account, &doomed, plan).await?;
        for outcome in doomed {
            let Some(Users { names, has_phone }) = users.remove(&outcome.id) else {
                plan.deletions.push(Deletion { outcome });
                continue;
            };
            let used = format!("still used by {}", names.message().value);
            if has_phone {
                let why = format!("{used}. Delete their phones too, or change `owner_id`");
                plan.untouched.push(outcome.because("refused", why));
            } else {
                plan.deletions.push(Deletion { outcome: outcome.because("deleted", used) });
            }
        }
        Ok(())
    }

    async fn reason_to_keep(
        &self,
        account: &str,
        id: &str,
        fields: &Fields,
    ) -> Result<Option<&'static str>, Error> {
        Ok(match Document(fields).kind() {
            _ if id == account => Some("it is the account itself"),
            _ if !is_configuration(id, fields) => Some("it is not configuration"),
            MEDIA if Media(fields).source() == MediaSource::Recording => {
                Some("it was recorded by phone")
            }
            "vmbox" => {
                let database = database_of(account);
                let messages = self.documents().find(&database, MAILBOX_INDEX, id, None, 1).await?;
                (!messages.is_empty()).then_some("it holds messages")
            }
            _ => None,
        })
    }

    /// What refers to these documents once the import is done, by their IDs.
    async fn remaining_users(
        &self,
        account: &str,
        doomed: &[Imported],
        plan: &Plan,
    ) -> Result<BTreeMap<String, Users>, Error> {
        let ids: BTreeSet<_> = doomed.iter().map(|outcome| outcome.id.as_str()).collect();
        let is_use = |reference: &Reference| {
            reference.has_effect && !is_number(reference) && ids.contains(reference.value.as_str())
        };
        let mut all = BTreeMap::<String, Users>::new();
        let mut add = |kind: &Type, name: &str, found: &[Reference]| {
            for reference in found {
                let users = all.entry(reference.value.clone()).or_default();
                users.names.add(|| name.to_owned());
                users.has_phone |= kind.name == "device" && is_ownership(reference);
            }
        };
        let drafted: BTreeSet<_> = plan.drafts.iter().map(|draft| draft.id()).collect();
        for stored in self.referrers(account, &[], |_, reference| is_use(reference)).await? {
            let id = stored.id.as_str();
            if !ids.contains(id) && !drafted.contains(id) && !id.starts_with(BROWSER_DEVICE) {
                add(stored.kind, &stored.name, &stored.references);
            }
        }
        for draft in &plan.drafts {
            let Some(kind) = type_named(&draft.outcome.kind) else { continue };
            let mut found = references(kind.fields, &draft.fields);
            found.retain(is_use);
            add(kind, &draft.outcome.name, &found);
        }
        Ok(all)
    }

    pub(super) async fn prune_all(
        &self,
        requester: &Requester,
        account: &str,
        deletions: Vec<Deletion>,
    ) -> Vec<Imported> {
        let requester = &requester.unchecked();
        // Users go last, or their phones would first be disabled.
        let (users, others): (Vec<_>, Vec<_>) =
            deletions.into_iter().partition(|deletion| deletion.outcome.kind == USER);
        let mut outcomes = Vec::new();
        for group in others.chunks(DELETIONS_AT_ONCE).chain(users.chunks(DELETIONS_AT_ONCE)) {
            let deletes = group.iter().map(|deletion| self.prune_one(requester, account, deletion));
            outcomes.extend(join_all(deletes).await);
        }
        outcomes
    }

    async fn prune_one(&self, requester: &Requester, account: &str, one: &Deletion) -> Imported {
        let outcome = one.outcome.clone();
        let deleted = async {
            if outcome.kind == USER {
                let browser = format!("{BROWSER_DEVICE}{}", outcome.id);
                self.delete_if_present(requester, account, "device", &browser).await?;
            }
            self.delete_if_present(requester, account, &outcome.kind, &outcome.id).await
        };
        match Box::pin(deleted).await {
            Ok(()) => outcome,
            Err(error) => outcome.because("refused", error),
        }
    }

    async fn delete_if_present(
        &self,
        requester: &Requester,
        account: &str,
        kind: &str,
        id: &str,
    ) -> Result<(), Error> {
        let deleted = match type_named(kind) {
            Some(kind) => {
                let place = Place { account, kind, id };
                Box::pin(self.delete(requester, &Rights::All, place, None)).await.map(drop)
            }
            None => {
                let write = Write::new(database_of(account), id, Edit::Delete);
                let write = Write { requester: Some(requester.describe()), ..write };
                self.documents().write(write).await.map(drop)
            }
        };
        match deleted {
            Err(Error::Rejected(Rejection::Unknown(_)))
            | Err(Error::Documents(fipple_crdt::Error::NotFound { .. })) => Ok(()),
            other => other,
        }
    }
}
