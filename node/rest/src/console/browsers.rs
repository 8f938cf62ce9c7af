//! The phone in a browser: its login, and its BLF.

use std::collections::BTreeMap;

use serde::Serialize;

/// What a browser logs in with.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BrowserLogin {
    /// The account's SIP realm.
    pub realm: String,
    /// The SIP username.
    pub username: String,
    /// The SIP password.
    pub password: String,
    /// How long the login is valid.
    pub expires_in_s: u64,
    /// What a visitor can call.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub numbers: Vec<String>,
}

/// A browser's SIP login, and where to use it.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "BrowserLogin"))]
pub struct BrowserConnection {
    /// The login.
    #[serde(flatten)]
    pub login: BrowserLogin,
    /// Where it can connect, in the order that the zone's other phones use.
    pub websockets: Vec<String>,
    /// The primary switch did not answer: ask again later.
    pub lacks_primary: bool,
}

/// Who is on a call, and the parked calls.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Presence<'a> {
    /// `ringing` or `talking`, by the IDs of users.
    pub busy: BTreeMap<&'a str, &'a str>,
    /// The parked calls.
    pub parked: Vec<ParkedCall<'a>>,
}

/// A parked call.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
pub struct ParkedCall<'a> {
    /// The slot that retrieves it.
    pub slot: String,
    /// The caller's name.
    pub name: Option<&'a str>,
    /// The caller's number.
    pub number: Option<&'a str>,
}

#[cfg(test)]
fipple_schemas::generate!("browsers", writes: [BrowserConnection, Presence<'_>]);
