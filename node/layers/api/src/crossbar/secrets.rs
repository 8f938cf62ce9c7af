//! The PINs and SIP passwords that Kazoo shows an account's admins. Its programs check a PIN before
//! they save it, and people type the passwords into their phones.

use fipple_pbx::accounts::{Caller, Place, Rights};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::Failure;
use fipple_store::documents::{HIDDEN, database_of};
use serde_json::{Map, Value};

/// Where they are, by the kind of document.
const SHOWN: [(&str, &str); 4] = [
    ("device", "/sip/password"),
    ("menu", "/record_pin"),
    ("user", "/hotdesk/pin"),
    ("vmbox", "/pin"),
];

/// The secrets of a document that the client may see, each with its place. Neither the console nor
/// scripts with the admin key need them.
async fn secrets(
    request: &AccountRequest,
    place: Place<'_>,
) -> Result<Vec<(String, Value)>, Failure> {
    let is_trunk = place.kind.collection == "connectivity";
    let own = SHOWN.iter().filter(|(kind, _)| *kind == place.kind.name);
    let mut pointers: Vec<_> = own.map(|(_, pointer)| (*pointer).to_owned()).collect();
    let is_admin =
        matches!(request.caller()?, Caller::Member(_)) && *request.rights()? == Rights::All;
    let is_admin = is_admin && !request.caller()?.is_limited();
    if !is_admin || request.token().is_none() || pointers.is_empty() && !is_trunk {
        return Ok(Vec::new());
    }
    let stored = Value::Object(request.state.accounts.stored(&Rights::All, place).await?);
    let servers = stored["servers"].as_array().filter(|_| is_trunk).map_or(0, Vec::len);
    pointers.extend((0..servers).map(|server| format!("/servers/{server}/auth/auth_password")));
    let (database, mut secrets) = (database_of(place.account), Vec::new());
    for pointer in pointers {
        if let Some(sealed) = stored.pointer(&pointer)
            && let Some(secret) = request.state.documents.open_secret(&database, sealed).await?
        {
            secrets.push((pointer, secret));
        }
    }
    Ok(secrets)
}

/// Puts them into a document that the client gets.
pub(super) async fn reveal(
    request: &AccountRequest,
    place: Place<'_>,
    document: &mut Value,
) -> Result<(), Failure> {
    for (pointer, secret) in secrets(request, place).await? {
        if let Some(hidden) = document.pointer_mut(&pointer) {
            *hidden = secret;
        }
    }
    Ok(())
}

/// Hides those that the client sends back unchanged, so that they count as no change.
pub(crate) async fn hide_unchanged(
    request: &AccountRequest,
    place: Place<'_>,
    fields: Map<String, Value>,
) -> Result<Map<String, Value>, Failure> {
    let mut document = Value::Object(fields);
    for (pointer, secret) in secrets(request, place).await? {
        if let Some(sent) = document.pointer_mut(&pointer).filter(|sent| **sent == secret) {
            *sent = HIDDEN.into();
        }
    }
    Ok(if let Value::Object(fields) = document { fields } else { Map::new() })
}
