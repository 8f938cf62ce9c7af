//! The state of SIP trunks.

use serde::{Deserialize, Serialize};

/// The state of one of a carrier's gateways on one switch.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct GatewayState {
    /// The carrier's name.
    pub carrier: Option<String>,
    /// The gateway's name on the switch.
    pub gateway: String,
    /// `HOST` or `HOST:PORT`.
    pub server: String,
    /// Null if no switch can use it.
    pub switch: Option<String>,
    /// `registered`, `standby`, `up`, `resting`, `registering`, `down`, `missing`, `unusable` or
    /// `disabled`.
    pub state: String,
    /// What is wrong.
    pub why: Option<String>,
    /// The carrier's ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource_id: Option<String>,
    /// Whether it is the account's own emergency gateway.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_for_emergencies: Option<bool>,
}

impl GatewayState {
    /// Whether the switch has yet to load or register it.
    pub fn is_pending(&self) -> bool {
        matches!(self.state.as_str(), "missing" | "registering")
    }
}
