//! Requests that add, change, move and drain switches.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// A switch that you manage yourself.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(
    test,
    schemars(extend(
        "examples" = [{ "name": "fs2", "address": "127.0.0.1:9", "password": "secret" }]
    ))
)]
#[serde(deny_unknown_fields)]
pub struct NewSwitch {
    /// Its name in the cluster.
    pub name: String,
    /// Its Event Socket, `HOST` or `HOST:PORT`.
    pub address: String,
    /// Default: "ClueCon"
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub password: Option<String>,
    /// By default this node's.
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub zone: Option<String>,
    /// `IP:PORT` for other switches; by default where `external` listens.
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub sip: Option<SocketAddr>,
    /// `IP:PORT` for phones; by default where `internal` listens.
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub sip_internal: Option<SocketAddr>,
}

/// `fipple switch set --help` lists the settings. Values may also be strings, as on the command
/// line.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(
    test,
    schemars(extend("additionalProperties" = {
        "type": ["string", "integer", "boolean", "array", "null"],
        "items": { "type": "string" },
    }))
)]
pub struct SwitchSettings(pub Map<String, Value>);

/// How a switch moves to its standby.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SwitchMove {
    /// Move without testing the standby's ports.
    #[serde(default)]
    pub force: bool,
}

/// The operator's choice of switches for an account.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct PreferredSwitches {
    /// The switches to use first. Empty restores the default order.
    pub preferred: Vec<String>,
}

/// A switch that was drained, or put back in service.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Drain {
    /// Its name.
    pub name: String,
    /// Whether proxies send it no new phones and calls.
    pub is_drained: bool,
}

#[cfg(test)]
fipple_schemas::generate!(
    "switch_changes",
    writes: [Drain],
    reads: [NewSwitch, PreferredSwitches, SwitchMove, SwitchSettings],
);
