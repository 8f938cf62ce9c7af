//! The password in the URL of a webhook, as in `https://pbx:PASSWORD@crm.example/calls`. It is
//! stored encrypted beside the URL, which has `(secret)` in its place.

use fipple_model::Webhook;
use fipple_store::documents::HIDDEN;
use serde_json::{Map, Value, json};

use super::{Problems, Rejection};

/// The field with the password, under `secret`.
pub(crate) const URL_PASSWORD: &str = "pvt_url_password";

/// Splits a URL with a password into the part before the password, the password, and the rest from
/// the `@`.
pub(crate) fn split_password(url: &str) -> Option<(&str, &str, &str)> {
    let start = url.find("://")? + "://".len();
    let authority = url[start..].split(['/', '?', '#']).next()?;
    let (login, _) = authority.rsplit_once('@')?;
    let (user, password) = login.split_once(':')?;
    Some((&url[..=start + user.len()], password, &url[start + login.len()..]))
}

/// Hides the password in a webhook. Earlier releases have stored it in the URL.
pub(super) fn hide(webhook: &mut Map<String, Value>) {
    if let Some((before, _, after)) = split_password(Webhook(webhook).uri()) {
        webhook.insert("uri".into(), format!("{before}{HIDDEN}{after}").into());
    }
}

/// Moves the password out of the URL that a client has written.
///
/// # Errors
/// If the URL would send the stored password to another server.
pub(super) fn store(
    before: Option<&Map<String, Value>>,
    after: &mut Map<String, Value>,
) -> Result<(), Rejection> {
    let Some(new) = split_password(Webhook(after).uri()) else {
        after.remove(URL_PASSWORD);
        return Ok(());
    };
    let server = |(before, _, after): (&str, &str, &str)| {
        format!("{before}{}", after.split(['/', '?', '#']).next().unwrap_or_default())
    };
    let old = before.and_then(|before| split_password(Webhook(before).uri()));
    let password = match old.filter(|old| server(*old) == server(new)) {
        _ if new.1 != HIDDEN => new.1,
        Some((_, password, _)) => password,
        None => {
            let why = "write the password again: the URL has another server or username";
            return Err(Rejection::Invalid(Problems::one("uri", "invalid", why)));
        }
    };
    if password != HIDDEN {
        after.insert(URL_PASSWORD.into(), json!({ "secret": password }));
    }
    hide(after);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stored(before: Option<&Value>, uri: &str) -> Result<Value, Rejection> {
        let before = before.and_then(Value::as_object);
        let mut after = before.cloned().unwrap_or_default();
        after.insert("uri".into(), uri.into());
        store(before, &mut after).map(|()| after.into())
    }

    #[test]
    fn the_password_leaves_the_url_and_goes_to_no_other_server() {
        let first = stored(None, "https://pbx:p@ss:1@crm.example/a@b").unwrap();
        let uri = "https://pbx:(secret)@crm.example/a@b";
        assert_eq!(first, json!({ "uri": uri, URL_PASSWORD: { "secret": "p@ss:1" } }));
        let moved = stored(Some(&first), "https://pbx:(secret)@crm.example/new").unwrap();
        assert_eq!(moved[URL_PASSWORD], first[URL_PASSWORD]);
        assert!(stored(Some(&first), "https://pbx:(secret)@thief.example/").is_err());
        assert!(stored(Some(&first), "http://pbx:(secret)@crm.example/").is_err());
        let plain = stored(Some(&first), "https://crm.example:8443/").unwrap();
        assert_eq!(plain, json!({ "uri": "https://crm.example:8443/" }));
    }

    #[test]
    fn a_password_that_an_earlier_release_stored_is_kept() {
        let old = json!({ "uri": "https://pbx:old@crm.example/" });
        let saved = stored(Some(&old), "https://pbx:(secret)@crm.example/").unwrap();
        assert_eq!(saved[URL_PASSWORD]["secret"], "old");
    }
}
