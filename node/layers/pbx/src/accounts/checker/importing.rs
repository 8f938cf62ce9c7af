//! Checks imported documents, which can refer to others that are not stored yet.

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_callflow::schema::Finding;
use fipple_model::{Callflow, Fields};

use super::{Scrutiny, findings};
use crate::accounts::{Accounts, Place};

/// The IDs and numbers that an import brings.
pub(in crate::accounts) struct Batch(BTreeSet<String>);

impl Batch {
    pub(in crate::accounts) fn of(documents: &[(String, Fields)]) -> Self {
        let all = documents.iter().flat_map(|(id, it)| Callflow(it).numbers().chain([id.as_str()]));
        Self(all.map(str::to_owned).collect())
    }
}

impl Accounts {
    /// Without a `batch`, any document may still come, so references are left to the notice.
    pub(in crate::accounts) async fn judge_import(
        &self,
        scrutiny: &Scrutiny,
        place: Place<'_>,
        (before, after): (Option<&Fields>, &Fields),
        batch: Option<&Batch>,
    ) -> Result<(), Error> {
        let had = match before.filter(|_| scrutiny.is_strict) {
            Some(before) => self.import_findings(place, before, batch).await?,
            None => Vec::new(),
        };
        Ok(scrutiny.judge(self.import_findings(place, after, batch).await?, &had)?)
    }

    async fn import_findings(
        &self,
        place: Place<'_>,
        fields: &Fields,
        batch: Option<&Batch>,
    ) -> Result<Vec<Finding>, Error> {
        let mut found = match batch {
            Some(_) => self.own_findings(place, fields).await?,
            None => findings(place.kind.fields, fields),
        };
        let arrives = |name: &str| batch.is_some_and(|Batch(all)| all.contains(name));
        found.retain(|it| it.rule != "dangling" || !arrives(&it.cause));
        Ok(found.into_iter().map(|it| it.below(place.id)).collect())
    }
}
