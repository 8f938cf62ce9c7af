//! The registrations and BLF subscriptions of an account's phones.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A phone that is registered.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Registration<'a> {
    /// The account's name.
    pub account_name: &'a str,
    /// The account's SIP realm.
    pub realm: &'a str,
    /// The same as `realm`.
    pub account_realm: &'a str,
    /// The same as `realm`.
    pub from_host: &'a str,
    /// The same as `realm`.
    pub to_host: &'a str,
    /// The ID of the device.
    pub authorizing_id: &'a str,
    /// Always `device`.
    pub authorizing_type: &'a str,
    /// The ID of the device's user.
    pub owner_id: &'a str,
    /// The SIP username.
    pub username: &'a str,
    /// The same as `username`.
    pub from_user: &'a str,
    /// The same as `username`.
    pub to_user: &'a str,
    /// The Call-ID of the REGISTER.
    pub call_id: &'a str,
    /// The phone's SIP URI.
    pub contact: &'a str,
    /// The address that it has registered from.
    pub contact_ip: &'a str,
    /// The port that it has registered from.
    pub contact_port: &'a str,
    /// The same as `contact_ip`.
    pub network_ip: &'a str,
    /// The same as `contact_port`.
    pub network_port: &'a str,
    /// Now, in seconds since the year 0.
    pub event_timestamp: u64,
    /// Seconds until it has to refresh.
    pub expires: u64,
}

/// The BLF subscriptions of an account's phones.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PresenceSummary {
    /// `from` and `expires` of each, by what it watches, its event and its Call-ID.
    #[cfg_attr(test, schemars(with = "serde_json::Map<String, Value>"))]
    pub subscriptions: Value,
}

fipple_model::words! {
    /// What can be done to a BLF state.
    pub enum PresenceVerb {
        Set = "set",
        Reset = "reset",
    }

    /// What a BLF key can show, as phones name it.
    pub enum DialogState {
        Early = "early",
        Confirmed = "confirmed",
        Terminated = "terminated",
    }
}

/// A change of a BLF state.
#[derive(Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PresenceAction {
    /// What to do.
    #[serde(default, deserialize_with = "super::lenient")]
    #[cfg_attr(test, schemars(!default, extend("enum" = PresenceVerb::WORDS)))]
    pub action: String,
    /// For `set`.
    #[serde(default, deserialize_with = "super::lenient")]
    #[cfg_attr(test, schemars(extend("enum" = DialogState::WORDS)))]
    pub state: String,
}
