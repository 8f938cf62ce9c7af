//! Channels, commands and traces.

use serde::{Deserialize, Serialize};

/// One leg of a call.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Channel<'a> {
    /// Its UUID.
    pub uuid: &'a str,
    /// The name of its switch.
    pub switch: &'a str,
    /// The UUID of the call's first channel.
    pub call: &'a str,
    /// The ID of the node that controls the call.
    pub owner: Option<String>,
    /// As the switch sees it.
    #[cfg_attr(test, schemars(extend("enum" = ["inbound", "outbound"])))]
    pub direction: &'a str,
    /// Its call state, such as `ringing` or `active`; `unreachable` if no node reaches its switch.
    pub state: &'a str,
    /// The caller's name.
    pub caller_id_name: &'a str,
    /// The caller's number.
    pub caller_id_number: &'a str,
    /// The dialed number.
    pub destination_number: &'a str,
    /// Unix time, by the switch's clock.
    pub created_at_ms: u64,
    /// Null until it is answered.
    pub answered_at_ms: Option<u64>,
    /// The UUID of the other leg.
    pub bridged_to: Option<&'a str>,
    /// The application that is running on it.
    pub application: Option<&'a str>,
    /// Whether it is waiting for commands.
    pub parked: bool,
    /// The flow that its owner runs.
    pub flow: Option<&'a str>,
    /// How many steps of the flow are done.
    pub done: u32,
    /// Rises when another node takes over.
    pub epoch: u64,
    /// The ID of its account.
    pub account: Option<&'a str>,
    /// The ID of the device that calls.
    pub device: Option<&'a str>,
}

/// The outcome of a channel command.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CommandResult {
    /// The channel's UUID.
    pub uuid: String,
    /// The switch's reply; empty if repeated.
    pub result: String,
    /// Whether the command had already run with this key, and did not run now.
    pub repeated: bool,
}

/// A call that was started.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct StartedCall {
    /// The UUID of the call's first channel.
    pub uuid: String,
    /// Whether the call had already been started with this key. It may still be ringing.
    pub repeated: bool,
}

/// Something that a node decided, sent or received about a call.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TraceEntry<'a> {
    /// Unix time, by the node's clock.
    pub at_ms: u64,
    /// The node's ID.
    pub node: String,
    /// The call's epoch, if the entry belongs to one.
    pub epoch: Option<u64>,
    /// `appointment`, `epoch`, `owner`, `step`, `command`, `event`, `gate`, `lease` or others.
    pub kind: &'a str,
    /// A description, which names nodes by ID.
    pub text: &'a str,
}
