//! Authenticates the switches that ask about phones.

use axum::http::HeaderMap;
use axum::http::header::AUTHORIZATION;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_control::calls::Calls;
use fipple_pbx::directory_lookups::Lookups;
use fipple_pbx::provisioning::Provisioning;

use super::http::admin_key::KeyDigest;

/// The phones, and the switches that may ask about them.
pub struct Phones {
    pub lookups: Lookups,
    pub provisioning: Provisioning,
    calls: Calls,
}

impl Phones {
    pub fn new(lookups: Lookups, provisioning: Provisioning, calls: Calls) -> Self {
        Self { lookups, provisioning, calls }
    }

    /// The switch that sent these headers, if its credentials are right. The password is that of
    /// its Event Socket: anyone who knows it controls the switch anyway.
    pub fn switch(&self, headers: &HeaderMap) -> Option<String> {
        let credentials = headers.get(AUTHORIZATION)?.to_str().ok()?.strip_prefix("Basic ")?;
        let credentials = String::from_utf8(STANDARD.decode(credentials).ok()?).ok()?;
        let (name, given) = credentials.split_once(':')?;
        let password = self.calls.password_of(name)?;
        (KeyDigest::of(given.as_bytes()) == KeyDigest::of(password.as_bytes())).then(|| name.into())
    }
}
