//! Console sessions, passwords and second factors.

use serde::{Deserialize, Serialize};

/// Who has logged in with this browser.
#[derive(Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BrowserSession<'a> {
    /// Null if nobody has logged in.
    #[cfg_attr(test, schemars(extend("enum" = ["operator", "admin", "user", null])))]
    pub role: Option<&'static str>,
    /// Their name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<&'a str>,
    /// A user's account.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub account_id: Option<&'a str>,
    /// A user's ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owner_id: Option<&'a str>,
    /// A user's role; null if they have none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("enum" = ["receptionist", "supervisor", null])))]
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub user_role: Option<Option<&'static str>>,
    /// How many are left. Null without a second factor.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub recovery_codes: Option<Option<usize>>,
    /// The name of the node that answers.
    pub node: Option<&'a str>,
    /// The console's address, if HTTPS is on.
    pub https_url: Option<String>,
    /// Only on an edge: where operators can log in.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub full_members: Option<Vec<String>>,
}

/// Who asks for a password reset link.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ResetRequest {
    /// A username or an email address.
    pub name: String,
    /// As for a login.
    #[serde(default)]
    pub account: String,
}

/// Confirms a change to your own login.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct PasswordChange {
    /// The password so far.
    pub current_password: String,
    /// The new one.
    #[serde(default)]
    pub password: String,
}

/// A secret for an authenticator app.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TotpSecret {
    /// In base32.
    pub secret: String,
    /// The same as a QR code. Null if it is too long for one.
    pub qr_svg: Option<String>,
}

/// The codes that replace a lost authenticator app.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(title = "NewRecoveryCodes"))]
pub struct RecoveryCodes {
    /// Each works once.
    pub recovery_codes: Vec<String>,
}

/// A person's invitation to the console.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PersonInvitation {
    /// Their console username.
    pub username: String,
    /// It works once.
    pub link: String,
    /// Whether the link is also emailed.
    pub is_sent: bool,
}

#[cfg(test)]
fipple_schemas::generate!(
    "console_logins",
    writes: [BrowserSession<'_>, PersonInvitation, RecoveryCodes, TotpSecret],
    reads: [PasswordChange, ResetRequest],
);
