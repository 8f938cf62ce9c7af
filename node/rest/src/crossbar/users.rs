//! An account's users: their numbers, hot desks and forgotten passwords.

use serde::{Deserialize, Serialize};

/// A user with their numbers.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Contact<'a> {
    /// The full name.
    pub name: String,
    /// The extension.
    pub internal_number: Option<&'a String>,
    /// The DID.
    pub external_number: Option<&'a String>,
}

/// A user who has logged in at a phone.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Hotdesk<'a> {
    /// The ID of the user.
    pub id: &'a str,
    /// The phone's ID.
    pub device_id: &'a str,
    /// The phone's name.
    pub device_name: &'a str,
}

/// What somebody sends who has forgotten the password. They name the account as for a login.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RecoveryRequest {
    /// The name with which they log in.
    pub username: String,
    /// The address of the web interface.
    pub ui_url: String,
    /// The account's name.
    pub account_name: Option<String>,
    /// The account's realm.
    #[serde(alias = "realm")]
    pub account_realm: Option<String>,
    /// A phone number of the account.
    pub phone_number: Option<String>,
}

/// A login with the link from an email.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RecoveryLink {
    /// What follows recovery= in the link.
    pub reset_id: String,
    /// The second factor, if the user has one.
    #[serde(default)]
    pub multi_factor_response: String,
}
