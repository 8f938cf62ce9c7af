//! Who may log in to the web console.

use serde::{Deserialize, Serialize};

/// Someone who may log in and do everything.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Operator {
    /// The login name.
    pub name: String,
}

/// A one-time code that creates an operator.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Invitation {
    /// The link is the console's address, `#` and this code.
    pub code: String,
    /// How long the code works.
    pub valid_minutes: u64,
    /// The console's public address, if it has one.
    pub https_url: Option<String>,
}
