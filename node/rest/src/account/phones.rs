//! Phones, and the servers that they register with.

use serde::{Deserialize, Serialize};
use serde_json::Value;

#[cfg(test)]
const REASONS: [&str; 9] = [
    "disabled",
    "logged_out",
    "never_registered",
    "refused",
    "silent",
    "sip_down",
    "switch_unreachable",
    "unreachable",
    "username_conflict",
];

/// Where a phone is registered, or why it is not.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DeviceStatus {
    /// The device's ID.
    pub device_id: String,
    /// Whether calls reach it.
    pub registered: bool,
    /// Its current or last switch.
    pub switch: Option<String>,
    /// Its current or last address.
    pub address: Option<String>,
    /// Why it is not registered.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("enum" = REASONS)))]
    pub reason: Option<String>,
    /// Comes with `reason`: since when, in Unix milliseconds, or null if that is unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since_ms: Option<Option<u64>>,
}

/// A phone with its account and its registration.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Phone {
    /// The account's ID.
    pub account_id: String,
    /// The account's name.
    pub account: Option<String>,
    /// The account's SIP realm.
    pub realm: Option<String>,
    /// The device's name.
    pub name: Option<String>,
    /// Its SIP username.
    pub username: Option<String>,
    /// Whether it is in service.
    pub enabled: bool,
    /// Its ID.
    pub device_id: String,
    /// Whether calls reach it.
    pub registered: bool,
    /// Its current or last switch.
    pub switch: Option<String>,
    /// Its current or last address.
    pub address: Option<String>,
    /// Why it is not registered.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("enum" = REASONS)))]
    pub reason: Option<String>,
    /// Comes with `reason`: since when, in Unix milliseconds, or null if that is unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since_ms: Option<Option<u64>>,
}

/// The fields next to `data` in a list of [`Phone`]s.
#[derive(Serialize, Deserialize)]
pub struct PhoneListing {
    /// Recent attempts with an unknown username or realm.
    pub refused_logins: Vec<RefusedLogin>,
}

/// A SIP login that matches no phone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RefusedLogin {
    /// The username that was tried.
    pub username: String,
    /// The realm that was tried.
    pub realm: String,
    /// False if no account has the realm.
    pub is_realm_known: bool,
    /// When it was refused, in Unix milliseconds.
    pub at_ms: u64,
    /// Where it came from.
    pub address: String,
}

/// The servers that an account's phones register with.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AccountSwitches {
    /// The main zone comes first.
    pub zones: Vec<ZoneServers>,
    /// The zone of people who are added at this node. Null for the main zone.
    pub default_zone: Option<String>,
    /// The switches that the operator has chosen, the primary first.
    pub preferred: Vec<String>,
}

impl AccountSwitches {
    /// A response's `zones`, with all the fields that the node sent.
    pub fn zones_as_sent(response: &Value) -> &Value {
        &response["zones"]
    }
}

/// The servers for the phones in one zone.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ZoneServers {
    /// The zone's name.
    pub zone: String,
    /// Null if its address is unknown.
    pub primary: Option<PhoneServer>,
    /// Null if there is none.
    pub backup: Option<PhoneServer>,
    /// The registration expiry to enter.
    pub expiry_seconds: u32,
    /// The usernames of phones that were set up by hand before either server joined or moved.
    pub outdated_phones: Vec<String>,
    /// The domain for the SRV records.
    pub domain: String,
    /// Lines for a zone file.
    pub dns_records: Vec<String>,
}

impl ZoneServers {
    /// The addresses of the primary and the backup.
    pub fn addresses(&self) -> [Option<&str>; 2] {
        [&self.primary, &self.backup].map(|server| Some(server.as_ref()?.address.as_str()))
    }
}

/// A switch or a proxy.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PhoneServer {
    /// The switch's name. Null for a proxy.
    pub switch: Option<String>,
    /// `HOST` or `HOST:PORT`.
    pub address: String,
}
