//! What Monster UI asks for before it shows anything.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// An app of Monster UI.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct App<'a> {
    /// Its ID.
    pub id: String,
    /// Its folder.
    pub name: &'a str,
    /// Its label, by language.
    #[cfg_attr(test, schemars(with = "Map<String, Value>"))]
    pub i18n: Value,
    /// Always empty.
    pub tags: Vec<String>,
    /// Whether a reseller can use it in a customer's account.
    pub masqueradable: bool,
    /// Who sees it: `all`, `admins` or `specific`.
    pub allowed_users: &'a str,
    /// The users who see it, if only some do.
    pub users: Vec<Map<String, Value>>,
}

/// The apps that the accounts below do not see.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AppBlacklist {
    /// Their IDs.
    #[serde(default)]
    #[cfg_attr(test, schemars(with = "super::Ids"))]
    pub blacklist: Value,
}

/// Asks for the session of a token.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TokenToCheck {
    /// The `auth_token` of a login.
    pub token: String,
}
