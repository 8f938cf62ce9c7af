//! Completes an event about a leg with what only the account's documents know.

use serde_json::Value;

use crate::store::documents::{Documents, database_of};

/// Adds the user of the leg's phone, and the addresses that the switch has not reported. A node
/// that lacks the documents leaves them out: the event itself matters more.
pub(crate) async fn add_parties(documents: &Documents, account: &str, event: &mut Value) {
    let database = database_of(account);
    let field = async |document: &str, name: &str| {
        let entry = documents.get(&database, document).await.ok()??;
        entry.fields().get(name)?.as_str().map(str::to_owned)
    };
    let device = event["authorizing_id"].as_str().filter(|id| !id.is_empty()).map(str::to_owned);
    if let Some(device) = &device
        && let Some(user) = field(device, "owner_id").await
    {
        event["owner_id"] = user.into();
    }
    let Some(realm) = field(account, "realm").await else { return };
    // The switch calls a phone by the name in its registration, which tells people nothing.
    let is_called_phone = event["call_direction"] == "outbound" && device.is_some();
    for (address, number) in
        [("from", "caller_id_number"), ("to", "callee_id_number"), ("request", "callee_id_number")]
    {
        if is_called_phone || event[address].as_str().is_none_or(str::is_empty) {
            let number = event[number].as_str().unwrap_or_default();
            event[address] = format!("{number}@{realm}").into();
        }
    }
}
