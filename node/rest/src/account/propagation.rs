//! Whether an account's changes have reached its nodes and switches.

use serde::{Deserialize, Serialize};

/// How long to wait for changes.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PropagationWait {
    /// In seconds; 30 by default.
    #[cfg_attr(test, schemars(range(min = 1, max = PropagationWait::TIMEOUT_MAX_SECONDS)))]
    pub timeout: Option<u32>,
}

impl PropagationWait {
    /// Enough for another node to attach to a switch.
    pub const TIMEOUT_DEFAULT_SECONDS: u32 = 30;

    /// Reverse proxies typically end a request after this long.
    pub const TIMEOUT_MAX_SECONDS: u32 = 60;
}

/// How far the changes from before the request have come.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Propagation {
    /// Whether they are in force on all of these switches, and on all of these nodes that are up.
    /// It is false if the timeout came first.
    pub confirmed: bool,
    /// The switches that serve the account.
    pub switches: Vec<PropagationTarget>,
    /// The nodes that keep the account.
    pub nodes: Vec<PropagationTarget>,
}

/// A switch or a node.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PropagationTarget {
    /// Its name.
    pub name: String,
    /// `no_answer`: the node, or the one attached to the switch, is silent or runs an older
    /// release. `down`: the node is down, or no node is attached to the switch.
    #[cfg_attr(test, schemars(extend("enum" = ["confirmed", "pending", "no_answer", "down"])))]
    pub state: String,
    /// What is not up to date while it is `pending`: `documents`, `phones`, `trunks`,
    /// `emergency_routes`, `queues` or `feature_keys`.
    pub pending: Vec<String>,
}

#[cfg(test)]
fipple_schemas::generate!("propagation", writes: [Propagation], reads: [PropagationWait]);
