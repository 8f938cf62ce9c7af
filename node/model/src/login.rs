//! The documents behind REST logins.

use serde_json::Value;

use crate::fields::at;
use crate::{List, Read, view};

view! {
    /// A user, an API key, or the account that they log in to.
    pub struct Principal {
        /// When it was last enabled again, in Unix seconds. Earlier sessions have ended.
        enabled_at_s: u64 = "pvt_enabled_at";
        /// What is stored of a user's password.
        login: Option<&'a Value> = "pvt_login";
        /// The password's digests, separated by spaces. Only exports have them unsealed.
        digests: Option<&'a str> = "pvt_login.secret";
        /// The API key, unless it is sealed.
        api_key: Option<&'a str> = "api_key";
    }

    /// The code with which an operator creates a login.
    pub struct Invitation {
        /// The code's digest.
        digest: &'a str = "digest";
        /// When it expires, in Unix milliseconds.
        expires_ms: u64 = "expires_ms";
    }

    /// A reseller's branding.
    pub struct Whitelabel {
        /// The domain of its login page.
        domain: &'a str = "domain";
    }
}

impl<'a> Principal<'a> {
    /// Whether it is enabled. A blank or malformed flag keeps phones working, but refuses logins.
    pub fn allows_logins(self) -> bool {
        self.0.get("enabled").is_none_or(|flag| bool::read(flag) == Some(true))
    }

    /// The fingerprints by which a login finds it.
    pub fn prints(self) -> List<'a, &'a str> {
        at(self.0, "pvt_prints").or_else(|| at(self.0, "pvt_key_prints")).unwrap_or_default()
    }
}
