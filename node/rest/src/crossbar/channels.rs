//! An account's calls in progress, and those that click-to-call buttons start.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// A leg of one of the account's calls.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AccountChannel<'a> {
    /// The channel's ID.
    pub uuid: &'a str,
    /// Whether it has been answered.
    pub answered: bool,
    /// The ID of the device that calls.
    pub authorizing_id: &'a str,
    /// `device`, or null without one.
    pub authorizing_type: Option<&'a str>,
    /// The ID of that device's user.
    pub owner_id: &'a str,
    /// The caller ID name.
    pub caller_id_name: &'a str,
    /// The caller ID number.
    pub caller_id_number: &'a str,
    /// The dialed number.
    pub destination: &'a str,
    /// As the switch sees it.
    #[cfg_attr(test, schemars(extend("enum" = ["inbound", "outbound"])))]
    pub direction: &'a str,
    /// Seconds since it began.
    pub elapsed_s: u64,
    /// Whether it is on hold.
    pub is_onhold: bool,
    /// The channel that it is bridged to.
    pub other_leg: Option<&'a str>,
    /// Seconds since the year 0.
    pub timestamp: u64,
    /// Its switch.
    pub media_node: &'a str,
}

fipple_model::words! {
    /// What an account can do to its channels.
    pub enum ChannelVerb {
        Break = "break",
        Hangup = "hangup",
        Listen = "listen",
        PauseRecording = "pause_recording",
        ResumeRecording = "resume_recording",
        Stream = "stream",
        Transfer = "transfer",
    }
}

/// A command for a channel.
#[derive(Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ChannelAction {
    /// What to do.
    #[serde(default, deserialize_with = "super::lenient")]
    #[cfg_attr(test, schemars(!default, extend("enum" = ChannelVerb::WORDS)))]
    pub action: String,
    /// Where to transfer it.
    #[serde(default, deserialize_with = "super::lenient")]
    pub target: String,
    /// With `bleg`, the channel that it is bridged to is meant.
    #[serde(default, deserialize_with = "super::lenient")]
    pub leg: String,
    /// The program. docs/developer/agents.md has more fields.
    #[serde(default, deserialize_with = "super::lenient")]
    pub url: String,
}

/// The callers in an account's parking slots.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ParkedCalls {
    /// The `Call-ID` of each caller, by place.
    pub slots: Map<String, Value>,
}

/// The call that a click-to-call button has started.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ClickedCall {
    /// Its ID.
    pub call_id: String,
}

/// A call in a button's history. The journal stores it in this form.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ClickToCallEntry<'a> {
    /// Seconds since the year 0.
    pub timestamp: u64,
    /// The number that was called.
    pub contact: &'a str,
}
