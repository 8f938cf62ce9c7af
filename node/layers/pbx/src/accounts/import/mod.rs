//! Imports an account from an export, or from Kazoo's CouchDB.
//!
//! An import is planned before anything is written, and a dry run is that plan alone. `draft`
//! prepares each document, `pruning` each deletion, and `claims` checks unique values across both.

mod claims;
mod diff;
mod draft;
mod pruning;
mod reading;

use std::collections::BTreeSet;

use claims::Handovers;
use draft::{Context, Draft};
use fipple_base::{Error, boxed};
use fipple_model::{CouchDocument, Document, Fields};
use fipple_rest::account::{FieldChange, Import};
use fipple_store::documents::database_of;
use pruning::Deletion;
use reading::{is_deleted_in_kazoo, read};
use serde::Serialize;
use serde_json::Value;

use super::checker::Batch;
use super::usage::name_of;
use super::{Accounts, Place, Rejection, Requester, is_id};
use crate::emergency_numbers;

/// What happened to a document in an import.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Imported {
    /// Its id.
    pub id: String,
    /// Its type, such as `device`.
    pub kind: String,
    /// What people know it by.
    pub name: String,
    /// `new`, `changed`, `same`, `deleted`, `kept`, `skipped` or `refused`.
    pub outcome: &'static str,
    /// Why it was refused or kept, or which rules it breaks even though it was imported.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// How a `changed` one differs from what was stored.
    pub changes: Vec<FieldChange>,
}

impl Imported {
    fn of(id: &str, fields: &Fields, outcome: &'static str) -> Self {
        Self {
            id: id.to_owned(),
            kind: Document(fields).kind().to_owned(),
            name: name_of(id, fields),
            outcome,
            note: None,
            changes: Vec::new(),
        }
    }

    fn because(self, outcome: &'static str, why: impl ToString) -> Self {
        Self { outcome, note: Some(why.to_string()), changes: Vec::new(), ..self }
    }
}

/// What an import is going to do.
#[derive(Default)]
struct Plan {
    drafts: Vec<Draft>,
    deletions: Vec<Deletion>,
    /// The documents that it leaves as they are.
    untouched: Vec<Imported>,
}

impl Accounts {
    /// Imports documents from [`Accounts::export`] or from CouchDB, and replaces existing ones.
    /// Returns what happened to each.
    ///
    /// # Errors
    /// If this node cannot write at all.
    pub async fn import(
        &self,
        requester: &Requester,
        account: &str,
        documents: Vec<Value>,
    ) -> Result<Vec<Imported>, Error> {
        self.import_batch(requester, account, documents, false).await
    }

    /// The same. If it `is_part` of a larger import, references do not follow renumbered callflows.
    ///
    /// # Errors
    /// If this node cannot write at all.
    pub async fn import_batch(
        &self,
        requester: &Requester,
        account: &str,
        documents: Vec<Value>,
        is_part: bool,
    ) -> Result<Vec<Imported>, Error> {
        let import = Import { documents, is_part, ..Import::default() };
        self.run_import(requester, account, import).await
    }

    /// The same with deletions, or as a dry run if the requester wants one.
    ///
    /// # Errors
    /// If this node cannot write at all.
    #[boxed]
    pub async fn run_import(
        &self,
        requester: &Requester,
        account: &str,
        import: Import,
    ) -> Result<Vec<Imported>, Error> {
        if !is_id(account) {
            return Err(Rejection::Unknown("such account".into()).into());
        }
        let is_part = import.is_part;
        let mut plan = self.plan_import(requester, account, import).await?;
        let handovers = claims::settle(&database_of(account), &mut plan);
        let Plan { drafts, deletions, untouched } = plan;
        let mut outcomes = if requester.scrutiny.is_dry_run {
            let written = drafts.into_iter().map(|draft| draft.outcome);
            written.chain(deletions.into_iter().map(|deletion| deletion.outcome)).collect()
        } else {
            let changes = drafts.iter().map(Draft::change).collect();
            let renumbered = self.prepare_import(account, changes).await?;
            let outcomes =
                self.write_import(requester, account, drafts, deletions, &handovers).await;
            self.finish_import(requester, account, renumbered, &outcomes, is_part).await;
            self.create_sessions(account).await?;
            let written = outcomes.iter().filter(|one| ["new", "changed"].contains(&one.outcome));
            let names: Vec<_> = written.map(|one| one.id.clone()).collect();
            if !names.is_empty() {
                self.note(requester, Place::of_account(account), "import", names).await;
            }
            outcomes
        };
        outcomes.extend(untouched);
        Ok(outcomes)
    }

    async fn plan_import(
        &self,
        requester: &Requester,
        account: &str,
        Import { documents, is_part, config_only, delete }: Import,
    ) -> Result<Plan, Error> {
        let (deleted, documents): (Vec<_>, Vec<_>) =
            documents.into_iter().partition(is_deleted_in_kazoo);
        let documents: Vec<_> = documents.into_iter().flat_map(read).collect();
        // The account itself may come with these documents.
        let own = documents.iter().find(|(id, _)| id == account);
        let country = match own.map(|(_, fields)| emergency_numbers::country(fields)) {
            Some(country) if !country.is_empty() => country,
            _ => self.country(account).await.unwrap_or_default(),
        };
        let mut unwanted: BTreeSet<_> = delete.into_iter().collect();
        for (id, _) in &documents {
            unwanted.remove(id);
        }
        let batch = (!is_part).then(|| Batch::of(&documents));
        let context = Context {
            scrutiny: &requester.scrutiny,
            batch: batch.as_ref(),
            account,
            country: &country,
            config_only,
        };
        let drafts = documents.into_iter().map(|(id, fields)| self.draft(&context, id, fields));
        let mut plan = Plan::default();
        for draft in self.documents().in_bulk(drafts).await {
            match draft {
                Ok(draft) => plan.drafts.push(draft),
                Err(outcome) => plan.untouched.push(*outcome),
            }
        }
        for document in &deleted {
            let id = CouchDocument::of(document).id().unwrap_or_default();
            plan.untouched.push(Imported::of(id, Document::of(document).0, "skipped"));
        }
        self.plan_deletions(account, unwanted, &mut plan).await?;
        Ok(plan)
    }

    /// Deletes as late as it can, so that a new trunk or callflow is there before the old one goes.
    async fn write_import(
        &self,
        requester: &Requester,
        account: &str,
        drafts: Vec<Draft>,
        deletions: Vec<Deletion>,
        handovers: &Handovers,
    ) -> Vec<Imported> {
        let database = &database_of(account);
        let (waiting, ready): (Vec<_>, Vec<_>) = drafts.into_iter().partition(Draft::waits);
        let writes = ready.into_iter().map(|draft| self.write_draft(database, draft));
        let mut outcomes = self.documents().in_bulk(writes).await;
        let deleted = match cfg!(feature = "server") {
            true => self.prune_all(requester, account, deletions).await,
            false => Vec::new(),
        };
        let releases = waiting.iter().map(|draft| self.release(database, draft, handovers));
        self.documents().in_bulk(releases).await;
        let writes =
            waiting.into_iter().map(|draft| self.write_released(database, draft, handovers));
        outcomes.extend(self.documents().in_bulk(writes).await);
        outcomes.extend(deleted);
        outcomes
    }
}
