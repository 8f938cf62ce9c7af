//! Who uses a phone, and what lamps on other phones call it.

use fipple_model::{Device, Party, no_fields};

use crate::engine::Fields;
use crate::text::is_plain;

/// The user of a device: the one who is logged in there, or else its owner. Empty if it has none.
pub fn user_of(device: &Fields) -> &str {
    Device::new("", device).user_id().unwrap_or_default()
}

/// The address that lamps on other phones watch, such as `101@acme.example`. Both documents can set
/// it as `presence_id`. Otherwise, it is the phone's own address.
pub fn lamp(device: &Fields, user: Option<&Fields>, realm: &str) -> Option<String> {
    let chosen = presence_id(device, user);
    let name = chosen.or_else(|| Device::new("", device).sip_username())?;
    let is_safe = is_plain(name, "+._-") && is_plain(realm, "._-");
    is_safe.then(|| format!("{name}@{realm}"))
}

/// The `presence_id` of a device, or else of its user, without the realm that it may end with.
pub fn presence_id<'a>(device: &'a Fields, user: Option<&'a Fields>) -> Option<&'a str> {
    Party::of(device, user, no_fields()).presence_id()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_guest_replaces_the_owner_and_a_chosen_name_the_username() {
        let fields = |value: Value| value.as_object().unwrap().clone();
        let own = fields(json!({ "owner_id": "ada", "sip": { "username": "desk1" } }));
        let lent = fields(json!({ "owner_id": "ada", "hotdesk": { "users": { "bob": {} } } }));
        assert_eq!((user_of(&own), user_of(&lent)), ("ada", "bob"));
        assert_eq!(user_of(&fields(json!({ "hotdesk": { "users": {} } }))), "");

        let ada = fields(json!({ "presence_id": "101@old.example" }));
        let address = |user| lamp(&own, user, "acme.example");
        assert_eq!(address(None).as_deref(), Some("desk1@acme.example"));
        assert_eq!(address(Some(&ada)).as_deref(), Some("101@acme.example"));
        let odd = fields(json!({ "presence_id": "1 0;1" }));
        assert_eq!(lamp(&odd, Some(&ada), "acme.example"), None);
    }
}
