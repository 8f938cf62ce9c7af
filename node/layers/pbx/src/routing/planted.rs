//! Bugs that the simulator plants here, to test its checkers.

use fipple_base::Error;
use fipple_cluster::net::Host;
use fipple_cluster::planted::Planted;
use fipple_model::{Fields, User};
use fipple_store::documents::Documents;
use serde_json::json;

/// The fields that a node writes when a callflow has decided on these.
pub(super) async fn written(
    host: &Host,
    documents: &Documents,
    (database, document): (&str, &str),
    mut fields: Fields,
) -> Result<Fields, Error> {
    const SETTING: &str = "do_not_disturb";
    if host.bugs().has(Planted::TogglesTwice) && fields.contains_key(SETTING) {
        let entry = documents.get(database, document).await?;
        let present = entry.map(|entry| entry.fields()).unwrap_or_default();
        let is_on = User::new(document, &present).settings().is_on_dnd();
        fields.insert(SETTING.to_owned(), json!({ "enabled": !is_on }));
    }
    Ok(fields)
}
