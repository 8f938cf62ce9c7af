//! The state, presets and tests of SIP trunks.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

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
    /// `registered`, `standby`, `up`, `resting`, `registering`, `down`, `missing`, `unusable`,
    /// `unknown` or `disabled`.
    pub state: String,
    /// What is wrong.
    pub why: Option<String>,
    /// The carrier's ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource_id: Option<String>,
    /// Whether it is the account's own emergency gateway.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_for_emergencies: Option<bool>,
    /// Whether a mobile to which an outside caller is sent on gets that caller's number.
    #[serde(default)]
    pub shows_forwarded_caller: bool,
}

impl GatewayState {
    /// Whether the switch has yet to load or register it.
    pub fn is_pending(&self) -> bool {
        matches!(self.state.as_str(), "missing" | "registering")
    }
}

/// An inbound call that was refused.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RefusedCall {
    /// When it last happened, in Unix milliseconds.
    pub at_ms: u64,
    /// The IP address that it came from.
    pub source: String,
    /// The called number.
    pub number: String,
    /// `unknown_number`, `no_did`, `foreign_number`, `ambiguous` or `unknown_source`.
    pub reason: String,
    /// The reason in words, and what to do about it.
    pub why: String,
}

/// A carrier's published settings. They have not been tried against the live service.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TrunkPreset {
    /// What `fipple carrier add --preset` takes.
    pub id: String,
    /// The carrier and its product.
    pub name: String,
    /// Where the carrier publishes them.
    pub source: String,
    /// What else to do.
    pub note: String,
    /// Fields of a gateway.
    pub gateway: Map<String, Value>,
    /// Fields of the carrier.
    pub trunk: Map<String, Value>,
    /// The gateway's fields that differ for each customer, besides the login.
    #[serde(default)]
    pub needs: Vec<String>,
}

/// One step in the test of a trunk.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TrunkTestStep {
    /// The gateway's server; empty for the call, which tries the gateways in turn.
    pub server: String,
    /// `settings`, `dns`, `connection`, `registration` or `call`.
    pub step: String,
    /// `ok`, `failed`, or `skipped` if nothing is known.
    pub result: String,
    /// What happened, with the SIP response if there was one.
    pub detail: String,
}

impl TrunkTestStep {
    /// Whether the step has shown a fault.
    pub fn has_failed(&self) -> bool {
        self.result == "failed"
    }
}
