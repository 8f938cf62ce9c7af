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
        /// Whether an API key is as long as Twilio's auth tokens.
        has_twilios_length: bool = "twilio_length";
        /// Its TOTP secret and recovery codes, if logins need them.
        second_factor: Option<&'a Value> = "pvt_second_factor";
        /// What tells one second factor from the next.
        second_factor_stamp: &'a str = "pvt_second_factor.stamp";
        /// The name of a user's [`Role`].
        role_name: &'a str = "pvt_role";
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

/// A job that needs more than an employee's rights, and less than an admin's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Sees all calls, and keeps the contacts and the blocked callers.
    Receptionist,
    /// Sees all calls, and runs the queues.
    Supervisor,
}

impl Role {
    /// Its name in documents and in REST.
    pub fn name(self) -> &'static str {
        match self {
            Self::Receptionist => "receptionist",
            Self::Supervisor => "supervisor",
        }
    }

    /// The role with this name.
    pub fn named(name: &str) -> Option<Self> {
        [Self::Receptionist, Self::Supervisor].into_iter().find(|role| role.name() == name)
    }
}

/// What a limited API key may do. The route table says which routes each one opens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Live events, calls, channels and CDRs. The other scopes include it.
    Events,
    /// Places, controls and ends calls, and fetches recordings.
    Calls,
    /// Reads the configuration, without secrets.
    Read,
}

impl Scope {
    /// Each one, in the order of [`Self::NAMES`].
    pub const ALL: [Self; 3] = [Self::Events, Self::Calls, Self::Read];

    /// Their names in documents and in REST.
    pub const NAMES: [&str; 3] = ["events", "calls", "read"];

    /// Its name in documents and in REST.
    pub fn name(self) -> &'static str {
        Self::NAMES[self as usize]
    }

    /// Whether it opens the routes of another one.
    pub fn includes(self, other: Self) -> bool {
        self == other || other == Self::Events
    }
}

impl<'a> Principal<'a> {
    /// None for an API key with all rights. What this release cannot read opens nothing.
    pub fn scopes(self) -> Option<Vec<Scope>> {
        let written = self.0.get("scopes").filter(|it| !it.is_null())?;
        let has = |scope: &Scope| {
            written.as_array().is_some_and(|all| all.iter().any(|it| it == scope.name()))
        };
        Some(Scope::ALL.into_iter().filter(has).collect())
    }

    /// A user's role, if any.
    pub fn role(self) -> Option<Role> {
        Role::named(self.role_name())
    }

    /// Whether it is enabled. A blank or malformed flag keeps phones working, but refuses logins.
    pub fn allows_logins(self) -> bool {
        self.0.get("enabled").is_none_or(|flag| bool::read(flag) == Some(true))
    }

    /// The fingerprints by which a login finds it.
    pub fn prints(self) -> List<'a, &'a str> {
        at(self.0, "pvt_key_prints").or_else(|| at(self.0, "pvt_prints")).unwrap_or_default()
    }
}
