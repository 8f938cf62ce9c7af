//! Star codes and allowed addresses.

use serde::{Deserialize, Serialize};

/// A feature code.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct StarCode {
    /// What people dial.
    pub code: String,
    /// What it does.
    pub about: String,
    /// Whether this request added it.
    #[cfg_attr(test, schemars(extend("enum" = ["added", "existed"])))]
    pub state: String,
}

/// The private addresses that an account's streams and webhooks may reach.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AllowedAddresses {
    /// IP addresses with their ports.
    pub addresses: Vec<String>,
}
