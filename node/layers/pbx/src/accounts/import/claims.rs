//! Unique values in an import, such as extensions and SIP usernames. One document may take what
//! another gives up, and two may swap.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_crdt::Error::Taken;
use fipple_crdt::{Claimant, Edit, Write};
use fipple_model::Fields;
use fipple_store::documents::SCHEMA;
use serde_json::Value;

use super::draft::Draft;
use super::{Imported, Plan};
use crate::accounts::Accounts;

/// The name of an index, and a value in it.
type Claim = (&'static str, String);

/// What others are waiting for, by the ID of the document that gives it up.
pub(super) type Handovers = BTreeMap<String, Vec<Claim>>;

/// The unique values of a draft.
pub(super) struct Claims {
    all: BTreeSet<Claim>,
    /// Those that the stored document lacks, each with the documents that have it now.
    new: Vec<(Claim, Vec<Claimant>)>,
}

impl Claims {
    pub(super) fn is_contested(&self) -> bool {
        self.new.iter().any(|(_, holders)| !holders.is_empty())
    }
}

/// Refuses each draft whose value stays with another document.
pub(super) fn settle(database: &str, plan: &mut Plan) -> Handovers {
    // A refused draft gives up nothing, which can block others in turn.
    loop {
        let mut conflicts = conflicts(database, plan);
        if conflicts.is_empty() {
            break;
        }
        for (position, draft) in std::mem::take(&mut plan.drafts).into_iter().enumerate() {
            match conflicts.remove(&position) {
                Some(error) => plan.untouched.push(draft.outcome.because("refused", error)),
                None => plan.drafts.push(draft),
            }
        }
    }
    let mut handovers = Handovers::new();
    for (claim, holders) in plan.drafts.iter().flat_map(|draft| &draft.claims.new) {
        for holder in holders {
            handovers.entry(holder.document.clone()).or_default().push(claim.clone());
        }
    }
    handovers
}

/// The errors, by the position of their drafts.
fn conflicts(database: &str, plan: &Plan) -> BTreeMap<usize, Error> {
    let deleted: BTreeSet<_> = plan.deletions.iter().map(|deletion| deletion.id()).collect();
    let drafts: BTreeMap<_, _> = plan.drafts.iter().map(|draft| (draft.id(), draft)).collect();
    let gives_up = |holder: &Claimant, claim: &Claim| {
        let id = holder.document.as_str();
        let drops_it = drafts.get(id).is_some_and(|draft| !draft.claims.all.contains(claim));
        holder.database == database && (drops_it || deleted.contains(id))
    };
    let mut first_claimants = BTreeMap::new();
    let mut conflicts = BTreeMap::new();
    for (position, draft) in plan.drafts.iter().enumerate() {
        for (claim, holders) in &draft.claims.new {
            let first = *first_claimants.entry(claim).or_insert(draft.id());
            let (database, document) = match holders.iter().find(|one| !gives_up(one, claim)) {
                Some(holder) => (holder.database.clone(), holder.document.clone()),
                None if first != draft.id() => (database.to_owned(), first.to_owned()),
                None => continue,
            };
            let (index, value) = claim;
            let taken = Taken { index: (*index).into(), value: value.clone(), database, document };
            conflicts.insert(position, taken.into());
        }
    }
    conflicts
}

/// Takes a unique value out of a document.
fn remove(fields: &mut Fields, (index, value): &Claim) -> Option<()> {
    let index = SCHEMA.indexes.iter().find(|known| known.name == *index)?;
    let (name, parents) = index.path.split_last()?;
    let parent =
        parents.iter().try_fold(fields, |fields, name| fields.get_mut(*name)?.as_object_mut())?;
    match parent.get_mut(*name)? {
        Value::Array(elements) => elements.retain(|element| element != value),
        _ => drop(parent.remove(*name)),
    }
    Some(())
}

impl Accounts {
    pub(super) async fn claims(
        &self,
        database: &str,
        before: &Fields,
        after: &Fields,
    ) -> Result<Claims, Error> {
        let had: BTreeSet<_> = SCHEMA.unique_values(before).collect();
        let all: BTreeSet<_> = SCHEMA.unique_values(after).collect();
        let mut new = Vec::new();
        for (index, value) in all.difference(&had) {
            let holders = self.documents().claimants(index, database, value).await?;
            new.push(((*index, value.clone()), holders));
        }
        Ok(Claims { all, new })
    }

    /// Frees what others need from a document that cannot be written yet itself. If that fails, the
    /// store refuses those others.
    pub(super) async fn release(&self, database: &str, draft: &Draft, handovers: &Handovers) {
        if let Some((present, claims)) = draft.present.as_ref().zip(handovers.get(draft.id())) {
            let mut fields = present.clone();
            for claim in claims {
                remove(&mut fields, claim);
            }
            self.replace_or_warn(database, draft.id(), fields).await;
        }
    }

    /// Writes a draft after [`Self::release`], or else tries to undo that.
    pub(super) async fn write_released(
        &self,
        database: &str,
        draft: Draft,
        handovers: &Handovers,
    ) -> Imported {
        let before = draft.present.clone().filter(|_| handovers.contains_key(draft.id()));
        let outcome = self.write_draft(database, draft).await;
        if let Some(before) = before.filter(|_| outcome.outcome == "refused") {
            self.replace_or_warn(database, &outcome.id, before).await;
        }
        outcome
    }

    async fn replace_or_warn(&self, database: &str, id: &str, fields: Fields) {
        let write = Write::new(database, id, Edit::Replace(fields));
        if let Err(error) = self.documents().write(write).await {
            tracing::warn!(%error, database, id, "an import cannot move a unique value");
        }
    }
}
