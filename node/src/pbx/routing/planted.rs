//! Bugs that the simulator plants here, to test its checkers.

use serde_json::{Map, Value, json};

use crate::Error;
use crate::cluster::planted::Planted;
use crate::net::Host;
use crate::store::documents::Documents;

/// The fields that a node writes when a callflow has decided on these.
pub(super) async fn written(
    host: &Host,
    documents: &Documents,
    (database, document): (&str, &str),
    mut fields: Map<String, Value>,
) -> Result<Map<String, Value>, Error> {
    const SETTING: &str = "do_not_disturb";
    if host.bugs().has(Planted::TogglesTwice) && fields.contains_key(SETTING) {
        let entry = documents.get(database, document).await?;
        let present = entry.map(|entry| entry.fields()).unwrap_or_default();
        let is_on = present.get(SETTING).is_some_and(|one| one["enabled"] == true);
        fields.insert(SETTING.to_owned(), json!({ "enabled": !is_on }));
    }
    Ok(fields)
}
