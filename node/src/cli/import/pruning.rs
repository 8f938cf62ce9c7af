//! `fipple import --prune`: finds the configuration that a file lacks.

use std::collections::BTreeSet;

use fipple_model::Document;
use serde_json::Value;

use crate::Error;
use crate::cli::account_file::AccountFile;
use crate::cli::carriers::emergency_switches;
use crate::cli::client::{Client, segment};

/// The IDs to delete. The node decides which of them it keeps all the same.
pub(super) async fn surplus(client: &Client, file: &mut AccountFile) -> Result<Vec<String>, Error> {
    if !file.is_whole_account() {
        let why = "--prune needs a file from `fipple export` that has the account's own document";
        return Err(Error::Usage(why.to_owned()));
    }
    let mut ids = configured(client, &file.id).await?;
    for line in file.documents()? {
        ids.remove(&id_in(line?.as_bytes()));
    }
    if let Some((switch, trunk)) = emergency_switches(client, &file.id, &ids).await?.first() {
        let message = format!(
            "the file lacks the trunk {trunk}, which takes the emergency calls of switch {switch}. \
             Nothing was changed. Import without --prune, and choose another trunk first:  fipple \
             switch set {switch} --emergency-gateway CARRIER"
        );
        return Err(Error::Answer { status: 409, code: "in_use".to_owned(), message });
    }
    Ok(Vec::from_iter(ids))
}

/// The IDs of an account's configuration.
async fn configured(client: &Client, account: &str) -> Result<BTreeSet<String>, Error> {
    let mut export = Vec::new();
    let path = format!("/v2/accounts/{}/export?config_only=true", segment(account));
    match client.download(&path, &mut export).await {
        // The import creates it.
        Err(Error::Answer { status: 404, .. }) => {}
        downloaded => downloaded?,
    }
    Ok(export.split(|byte| *byte == b'\n').map(id_in).filter(|id| !id.is_empty()).collect())
}

/// Empty if the line is no document.
fn id_in(line: &[u8]) -> String {
    let line: Value = serde_json::from_slice(line).unwrap_or_default();
    Document::of(&line).id().to_owned()
}
