//! Switches, and the status of those that `fipple up` runs.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr};

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A FreeSWITCH, and the nodes that reach it.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Switch {
    /// Its name.
    pub name: String,
    /// Its zone.
    pub zone: String,
    /// The address that the attached node uses, or that any node uses if none is attached. Empty if
    /// only its keeper knows it.
    pub address: String,
    /// The address that the responding node uses; null if it has none, or goes through a keeper.
    #[serde(default)]
    pub own_address: Option<String>,
    /// How it became part of the cluster.
    #[cfg_attr(test, schemars(extend("enum" = ["managed", "added", "configured"])))]
    pub origin: String,
    /// The ID of the node on whose machine a managed switch runs.
    pub home: Option<String>,
    /// Null unless two machines share it. `home` is then the active one.
    #[serde(default)]
    pub pair: Option<SwitchPair>,
    /// Whether the responding node is an edge of another zone, and has no access to it.
    pub is_foreign: bool,
    /// `attached`; `detached` if nodes can reach it but none is attached yet. If no node can reach
    /// it, the reason: `shut_down`, `crashed`, `silent`, `refused`, `not_running`, `unusable`,
    /// `machine_down`, or `unreachable` if no node knows the reason.
    pub state: String,
    /// The ID of the attached node.
    pub attached_to: Option<String>,
    /// How it rejects outdated commands.
    #[cfg_attr(test, schemars(extend("enum" = ["strict", "snippet", "none", null])))]
    pub fence: Option<String>,
    /// When the attached node last noticed a restart, in Unix time.
    pub restarted_at_ms: Option<u64>,
    /// The IDs of the nodes that can reach it.
    pub reachable_from: Vec<String>,
    /// Whether proxies send it no new phones and calls.
    pub is_drained: bool,
    /// The SIP profiles that should be running, and are not.
    pub profiles_down: Vec<String>,
}

impl Switch {
    /// Whether a node controls it.
    pub fn is_attached(&self) -> bool {
        self.state == "attached"
    }
}

/// The machines that share a switch.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SwitchPair {
    /// The address that phones and carriers use.
    pub address: Ipv4Addr,
    /// The ID of the node on the standby machine; null if there is none.
    pub standby: Option<String>,
    /// Whether the standby could take over, as the active machine last reported.
    pub is_ready: bool,
}

/// The outcome of an API command.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SwitchApiResult {
    /// The switch's reply, such as `-ERR ...`.
    pub result: String,
}

/// A switch that was added.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AddedSwitch {
    /// Its name.
    pub name: String,
    /// Its zone.
    pub zone: String,
    /// The address of its Event Socket.
    pub address: String,
    /// What the operator should check.
    pub warnings: Vec<String>,
}

/// A switch that was removed.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RemovedSwitch {
    /// Its name.
    pub name: String,
    /// Whether `fipple up` ran it.
    pub was_managed: bool,
}

/// A switch that `fipple up` runs.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ManagedSwitch {
    /// Its name.
    pub name: String,
    /// All its settings, including defaults.
    #[cfg_attr(
        test,
        schemars(extend("$ref" = "#/components/schemas/SwitchSettings"))
    )]
    pub settings: Value,
    /// Whether it is on the responding node's machine.
    pub is_local: bool,
    /// Null if the node on its machine does not answer. An edge gets only its own.
    pub status: Option<SwitchStatus>,
    /// Whether `status` is still that of earlier settings.
    pub is_applying: bool,
}

impl ManagedSwitch {
    /// The gateways that its settings name for emergency calls.
    pub fn emergency_gateways(&self) -> impl Iterator<Item = &str> {
        let names = ["emergency_gateway", "second_emergency_gateway"];
        names.into_iter().filter_map(|name| self.settings[name].as_str())
    }

    /// Whether it is known to run without a critical problem of its own.
    pub fn is_working(&self) -> bool {
        // It serves at its new address: the phones have yet to follow.
        let is_fatal = |it: &SwitchProblem| it.is_critical && it.key != "switch_moved";
        self.status
            .as_ref()
            .is_some_and(|status| status.version.is_some() && !status.problems.iter().any(is_fatal))
    }
}

/// What a managed switch's keeper reports.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SwitchStatus {
    /// FreeSWITCH's version; null while it does not respond.
    pub version: Option<String>,
    /// Its address outside the NAT.
    pub public_address: Option<Ipv4Addr>,
    /// The first and the last.
    pub rtp_ports: Option<[u16; 2]>,
    /// The running SIP profiles.
    pub profiles: Vec<SipProfile>,
    /// What is wrong with it.
    pub problems: Vec<SwitchProblem>,
    /// Null unless two machines share it.
    #[serde(default)]
    pub pair: Option<PairStatus>,
}

/// A pair, as one of its machines sees it.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PairStatus {
    /// The address that phones and carriers use.
    pub address: Ipv4Addr,
    /// The role of the machine that reports.
    #[cfg_attr(test, schemars(extend("enum" = ["active", "standby"])))]
    pub role: String,
    /// It rises with each takeover.
    pub term: u64,
    /// Whether the standby could take over.
    pub standby: Readiness,
}

/// The state of a pair's standby.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
#[serde(rename_all = "lowercase")]
pub enum Readiness {
    /// It has the calls, phones and trunks.
    Ready,
    /// It is connected, but its copy is old or its FreeSWITCH is not running.
    Lagging,
    /// The machines are not connected.
    Missing,
}

/// The sockets of a SIP profile.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SipProfile {
    /// Who connects to it. Visitors use call buttons.
    #[cfg_attr(
        test,
        schemars(extend("enum" = ["phones", "phones_ipv6", "trunks", "visitors"]))
    )]
    pub profile: String,
    /// The local address.
    pub address: IpAddr,
    /// For UDP and TCP.
    pub sip_port: u16,
    /// For TLS.
    pub tls_port: Option<u16>,
    /// For secure WebSockets.
    pub wss_port: Option<u16>,
}

/// Something that is wrong with a managed switch.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SwitchProblem {
    /// The key of its notice.
    pub key: String,
    /// Whether calls fail.
    pub is_critical: bool,
    /// What is wrong.
    pub title: String,
    /// What people notice.
    pub effect: String,
    /// What to do.
    pub remedy: String,
}

impl fmt::Display for SwitchProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\n  {}\n  {}", self.title, self.effect, self.remedy)
    }
}
