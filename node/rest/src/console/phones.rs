//! Desk phones that a node provisions.

use serde::{Deserialize, Serialize};

/// A desk phone that waits to be accepted.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NewPhone {
    /// Its MAC address.
    pub mac_address: String,
    /// Its brand and model.
    pub user_agent: String,
    /// The IP address that it asked from.
    pub address: String,
    /// When it asked first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since_ms: Option<u64>,
    /// The device that has this MAC address. Its phone may have been reset.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub device_id: Option<String>,
}

/// The password for a desk phone's own settings.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AdminPassword {
    /// Null if the phone keeps its own.
    pub password: Option<String>,
}

#[cfg(test)]
fipple_schemas::generate!("desk_phones", writes: [AdminPassword, NewPhone]);
