//! Completes an event about a leg with what only the account's documents know.

use fipple_model::{Account, CallDirection, Device, HookEvent};
use fipple_store::documents::{Documents, database_of};
use serde_json::Value;

/// Adds the user of the leg's phone, and the addresses that the switch has not reported. A node
/// that lacks the documents leaves them out: the event itself matters more.
pub async fn add_parties(documents: &Documents, account: &str, event: &mut Value) {
    let database = database_of(account);
    let fields = async |id: &str| {
        let entry = documents.get(&database, id).await.ok().flatten();
        entry.map(|entry| entry.fields()).unwrap_or_default()
    };
    if let Some(id) = HookEvent::of(event).device_id() {
        let owner = Device::new(id, &fields(id).await).owner_id().map(Value::from);
        if let Some(owner) = owner {
            event["owner_id"] = owner;
        }
    }
    let settings = fields(account).await;
    let (realm, leg) = (Account::new(account, &settings).realm(), HookEvent::of(event));
    if realm.is_empty() {
        return;
    }
    // The switch calls a phone by the name in its registration, which tells people nothing.
    let is_called_phone =
        leg.direction() == Some(CallDirection::Outbound) && leg.device_id().is_some();
    let address = |reported: Option<&str>, number: &str| match reported {
        Some(address) if !is_called_phone => address.to_owned(),
        _ => format!("{number}@{realm}"),
    };
    let addresses = [
        ("from", address(leg.sip_from(), leg.caller_number())),
        ("to", address(leg.sip_to(), leg.callee_number())),
        ("request", address(leg.sip_request(), leg.callee_number())),
    ];
    for (name, address) in addresses {
        event[name] = address.into();
    }
}
