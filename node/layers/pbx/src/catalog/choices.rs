//! What operators have decided about the use of switches: which are drained, and which an account
//! prefers. Both are in the cluster's database, which every member keeps and no tenant can write.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_crdt::{Edit, Write};
use fipple_store::documents::{CLUSTER_DATABASE, Documents, TYPE_INDEX};
use serde_json::{Value, json};

/// The `pvt_type` of the document that says that a switch is drained, and what its ID begins with.
const DRAINED: &str = "drained_switch";
pub const DRAINED_PREFIX: &str = "drained.";

/// The same for the document that names an account's switches.
const PREFERRED: &str = "preferred_switches";
const PREFERRED_PREFIX: &str = "preferred.";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Choices {
    pub(super) drained: BTreeSet<String>,
    /// The names of switches, by account.
    pub(super) preferred: BTreeMap<String, Vec<String>>,
}

impl Choices {
    pub(super) async fn read(documents: &Documents) -> Result<Self, Error> {
        let found = documents.find_all(CLUSTER_DATABASE, TYPE_INDEX, PREFERRED).await?;
        let preferred = found.iter().filter_map(|entry| {
            let account = entry.document.strip_prefix(PREFERRED_PREFIX)?.to_owned();
            Some((account, serde_json::from_value(entry.fields().remove("switches")?).ok()?))
        });
        let preferred = preferred.collect();
        Ok(Self { preferred, drained: drained_switches(documents).await? })
    }

    /// The switches that an operator has put first for an account.
    pub fn preferred_by(&self, account: &str) -> &[String] {
        self.preferred.get(account).map_or(&[], Vec::as_slice)
    }
}

/// The names of the switches that get no new phones and calls.
pub async fn drained_switches(documents: &Documents) -> Result<BTreeSet<String>, Error> {
    let found = documents.find_all(CLUSTER_DATABASE, TYPE_INDEX, DRAINED).await?;
    let names = found.iter().filter_map(|entry| entry.document.strip_prefix(DRAINED_PREFIX));
    Ok(names.map(str::to_owned).collect())
}

/// Drains a switch, or ends that. Repeating it changes nothing.
pub async fn drain(documents: &Documents, switch: &str, drains: bool) -> Result<(), Error> {
    let fields = drains.then(|| json!({ TYPE_INDEX: DRAINED }));
    put_or_delete(documents, format!("{DRAINED_PREFIX}{switch}"), fields).await
}

/// Puts these switches first for an account. An empty list restores the default order.
pub async fn prefer(
    documents: &Documents,
    account: &str,
    switches: &[String],
) -> Result<(), Error> {
    let fields =
        (!switches.is_empty()).then(|| json!({ TYPE_INDEX: PREFERRED, "switches": switches }));
    put_or_delete(documents, format!("{PREFERRED_PREFIX}{account}"), fields).await
}

async fn put_or_delete(
    documents: &Documents,
    id: String,
    fields: Option<Value>,
) -> Result<(), Error> {
    if let Some(fields) = fields {
        return documents.put(CLUSTER_DATABASE, &id, fields).await;
    }
    match documents.write(Write::new(CLUSTER_DATABASE, id, Edit::Delete)).await {
        Err(Error::Documents(fipple_crdt::Error::NotFound { .. })) => Ok(()),
        written => written.map(drop),
    }
}
