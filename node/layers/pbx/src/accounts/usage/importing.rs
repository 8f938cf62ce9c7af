//! Renumbering by an import, which can change several callflows at once.

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_model::{Callflow, Document, Fields};

use crate::accounts::types::CALLFLOW;
use crate::accounts::{Accounts, Imported, Requester};

/// A callflow that an import takes numbers from.
pub(in crate::accounts) struct Renumbered {
    id: String,
    before: Fields,
    after: Fields,
}

impl Accounts {
    /// Retires the extensions that callflows lose. A change has an ID, and the fields before and
    /// after.
    pub(in crate::accounts) async fn prepare_import(
        &self,
        account: &str,
        changes: Vec<(&str, &Fields, &Fields)>,
    ) -> Result<Vec<Renumbered>, Error> {
        let mut found = Vec::new();
        for (id, before, after) in changes {
            let keeps_all = Callflow(before).numbers().all(|one| Callflow(after).has_number(one));
            if Document(after).kind() != CALLFLOW || keeps_all {
                continue;
            }
            let renumbering = self.renumbering(account, before, after).await;
            self.retire_extensions(account, &renumbering).await?;
            found.push(Renumbered { id: id.into(), before: before.clone(), after: after.clone() });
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
            if stored.contains(id.as_str()) {
                all.push(self.renumbering(account, &before, &after).await);
            }
        }
        if !is_part {
            self.follow_renumbering(requester, account, &all, &stored).await;
        }
    }
}
