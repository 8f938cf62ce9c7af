//! Renumbering by an import, which can change several callflows at once.

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_crdt::{Edit, Write};
use fipple_model::{Callflow, Document, Fields};
use fipple_store::documents::database_of;

use crate::accounts::types::CALLFLOW;
use crate::accounts::{Accounts, Imported, Requester, is_id};

/// A callflow that an import takes numbers from.
pub(in crate::accounts) struct Renumbered {
    id: String,
    before: Fields,
    after: Fields,
}

impl Accounts {
    /// Retires the extensions that callflows lose, and frees those that others take.
    pub(in crate::accounts) async fn prepare_import(
        &self,
        account: &str,
        documents: &[(String, Fields)],
    ) -> Result<Vec<Renumbered>, Error> {
        let callflows =
            documents.iter().filter(|(id, it)| is_id(id) && Document(it).kind() == CALLFLOW);
        let (callflows, mut found) = (Vec::from_iter(callflows), Vec::new());
        let wanted: BTreeSet<_> =
            callflows.iter().flat_map(|it| Callflow(&it.1).numbers()).collect();
        for (id, after) in callflows {
            let stored = self.documents().get(&database_of(account), id).await.ok().flatten();
            let before = stored.map(|entry| entry.fields()).unwrap_or_default();
            let (kept, lost): (Vec<_>, Vec<_>) =
                Callflow(&before).numbers().partition(|it| Callflow(after).has_number(it));
            if lost.is_empty() {
                continue;
            }
            let renumbering = self.renumbering(account, &before, after).await;
            self.retire_extensions(account, &renumbering).await?;
            if lost.iter().any(|number| wanted.contains(number)) {
                self.set_numbers(account, id, kept).await?;
            }
            found.push(Renumbered { id: id.clone(), before, after: after.clone() });
        }
        Ok(found)
    }

    /// Updates the documents that did not come with the import: those that did are as its author
    /// wants them. If it `is_part` of a larger one, any document may have.
    pub(in crate::accounts) async fn finish_import(
        &self,
        requester: &Requester,
        account: &str,
        callflows: Vec<Renumbered>,
        outcomes: &[Imported],
        is_part: bool,
    ) {
        let stored = outcomes.iter().filter(|one| one.outcome != "refused");
        let stored: BTreeSet<_> = stored.map(|one| one.id.as_str()).collect();
        let mut all = Vec::new();
        for Renumbered { id, before, after } in callflows {
            let had = Callflow(&before).numbers().collect();
            if stored.contains(id.as_str()) {
                all.push(self.renumbering(account, &before, &after).await);
            } else if let Err(error) = self.set_numbers(account, &id, had).await {
                tracing::warn!(%error, account, id, "a refused callflow has lost a number");
            }
        }
        if !is_part {
            self.follow_renumbering(requester, account, &all, &stored).await;
        }
    }

    async fn set_numbers(&self, account: &str, id: &str, numbers: Vec<&str>) -> Result<(), Error> {
        let patch = Edit::Patch(Fields::from_iter([("numbers".to_owned(), numbers.into())]));
        self.documents().write(Write::new(database_of(account), id, patch)).await.map(drop)
    }
}
