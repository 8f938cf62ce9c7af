//! Logins and their sessions.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// What a user sends to log in. One of the three last fields names the account.
#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default)]
pub struct UserLogin {
    /// The MD5 or SHA-1 digest of USERNAME:PASSWORD, in hexadecimal
    pub credentials: String,
    /// The account's name.
    pub account_name: Option<String>,
    /// The account's realm.
    #[serde(alias = "realm")]
    pub account_realm: Option<String>,
    /// A phone number of the account.
    pub phone_number: Option<String>,
}

/// A login with a password. The account's name, realm or a phone number names the account.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "UserLogin", extend("required" = ["credentials"])))]
pub struct PasswordLogin {
    /// Who logs in.
    #[serde(flatten)]
    pub user: UserLogin,
    /// The second factor, if the user has one
    #[serde(default)]
    pub multi_factor_response: String,
}

/// A login with an API key.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct KeyLogin {
    /// The key.
    pub api_key: String,
}

/// Who has logged in. A login's response has the most fields, and the admin key only `method`.
#[derive(Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Session {
    /// `admin_key` for the operator.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub method: Option<&'static str>,
    /// The account's ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub account_id: Option<String>,
    /// The account's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub account_name: Option<String>,
    /// The ID of the user or API key
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owner_id: Option<String>,
    /// Whether it may change the account.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_admin: Option<bool>,
    /// Those of a limited API key
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scopes: Option<Vec<&'static str>>,
    /// When it ends, in Unix seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_at_s: Option<u64>,
    /// The user's language, such as `en-US`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub language: Option<String>,
    /// The account above, if there is one
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reseller_id: Option<String>,
    /// For Kazoo's clients: the same as `is_admin`, since every account can have others below it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_reseller: Option<bool>,
    /// For Kazoo's clients: always false.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_master_account: Option<bool>,
    /// For Kazoo's clients: always empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub apps: Option<Vec<Value>>,
    /// For Kazoo's clients: whether voicemail is transcribed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("type" = "object")))]
    pub capabilities: Option<Value>,
}

#[cfg(test)]
fipple_schemas::generate!("sessions", writes: [Session], reads: [PasswordLogin, KeyLogin]);
