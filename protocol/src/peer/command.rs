//! What can be asked of a channel, in REST, on the command line and between nodes alike.

use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
#[cfg(test)]
use serde_json::json;

/// A command for one channel. In JSON the field `action` names it:
/// `{"action":"play","file":"..."}`.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("x-variants" = "Command")))]
#[cfg_attr(
    test,
    schemars(example = json!({ "action": "play", "file": "tone_stream://%(500,0,440)" }))
)]
#[serde(tag = "action", rename_all = "snake_case", deny_unknown_fields)]
pub enum ChannelCommand {
    /// Answer the channel.
    #[n(0)]
    Answer,
    /// End it.
    #[n(1)]
    Hangup {
        /// The Q.850 cause by FreeSWITCH's name, `NORMAL_CLEARING` if left out.
        #[n(0)]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cause: Option<String>,
    },
    /// Take it out of whatever it does and let it wait.
    #[n(2)]
    Park,
    /// Play a file or a tone to it.
    #[n(3)]
    Play {
        /// A path on the switch, or any stream it knows: `tone_stream://%(1000,0,440)`.
        #[n(0)]
        file: String,
    },
    /// Send it to an extension of the dialplan.
    #[n(4)]
    Transfer {
        /// The extension.
        #[n(0)]
        extension: String,
        /// The dialplan, `XML` if left out.
        #[n(1)]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        dialplan: Option<String>,
        /// The context, `default` if left out.
        #[n(2)]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        context: Option<String>,
    },
    /// Connect it with another channel, or dial and connect.
    #[n(5)]
    Bridge {
        /// The uuid of a channel of the same switch, or a dial string (`user/1001`).
        #[n(0)]
        to: String,
    },
    /// Set a channel variable.
    #[n(6)]
    Set {
        /// The variable's name.
        #[n(0)]
        name: String,
        /// Its value; an empty one unsets.
        #[n(1)]
        value: String,
    },
    /// Run any dialplan application.
    #[n(7)]
    Execute {
        /// The application's name. The switch hangs up a call that asks for one it does not know.
        #[n(0)]
        application: String,
        /// Its argument.
        #[n(1)]
        #[serde(default)]
        argument: String,
    },
    /// Stop what is played to it. What was asked for behind it comes next.
    #[n(8)]
    Break,
    /// Take another channel away from whom it talks to, and connect this one with it.
    #[n(9)]
    Intercept {
        /// The other channel's uuid, on the same switch.
        #[n(0)]
        of: String,
    },
    /// Let the party on this channel hear music, and the other party nothing.
    #[n(10)]
    Hold,
    /// Let both parties talk again.
    #[n(11)]
    Unhold,
    /// Let nobody hear the party on this channel.
    #[n(12)]
    Mute,
    /// Let the party on this channel be heard again.
    #[n(13)]
    Unmute,
    /// Send DTMF to the party on this channel.
    #[n(14)]
    Dtmf {
        /// The digits: `0` to `9`, `*`, `#`, `A` to `D`, and `W` for a pause of one second.
        #[n(0)]
        #[cfg_attr(test, schemars(pattern("^[0-9*#A-Da-dWw]{1,64}$")))]
        digits: String,
    },
    /// Record both parties until the recording is stopped or the call ends.
    #[n(15)]
    Record {
        /// A path on the switch. Its ending chooses the format: `.wav`.
        #[n(0)]
        file: String,
        /// The longest recording, in seconds.
        #[n(1)]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(test, schemars(range(min = 1)))]
        limit_seconds: Option<u32>,
    },
    /// Stop recording.
    #[n(16)]
    StopRecording {
        /// The path of the recording; all of the channel if left out.
        #[n(0)]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        file: Option<String>,
    },
    /// Ask the party on this channel for digits, and wait for them.
    #[n(17)]
    CollectDigits(#[n(0)] DigitsWanted),
}

/// How to ask for digits, as in a step of a flow.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct DigitsWanted {
    /// What to play first. The first digit stops it.
    #[n(0)]
    pub prompt: String,
    /// The fewest digits that are valid. Default: 1
    #[n(1)]
    #[serde(default = "one")]
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub min: u32,
    /// The most digits. With the last one the command ends.
    #[n(2)]
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub max: u32,
    /// How often to ask. Default: 1
    #[n(3)]
    #[serde(default = "one")]
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub tries: u32,
    /// How long to wait for the next digit, in milliseconds. Default: 5000
    #[n(4)]
    #[serde(default = "five_seconds")]
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub timeout_ms: u32,
    /// The digits that end the input early. Default: "#"
    #[n(5)]
    #[serde(default = "pound")]
    pub terminators: String,
    /// What to play after a wrong input; a short silence if left out.
    #[n(6)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invalid_prompt: Option<String>,
    /// A regular expression that the digits have to match; any digits if left out.
    #[n(7)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pattern: Option<String>,
}

fn one() -> u32 {
    1
}

fn five_seconds() -> u32 {
    5_000
}

fn pound() -> String {
    "#".to_owned()
}

/// A new call.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Originate"))]
#[cfg_attr(test, schemars(example = json!({ "endpoint": "user/1001", "flow": "welcome" })))]
#[serde(deny_unknown_fields)]
pub struct OriginateCommand {
    /// The switch to call from; any attached one if left out.
    #[n(0)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub switch: Option<String>,
    /// The dial string: `user/1001`, `sofia/gateway/carrier/4930...`.
    #[n(1)]
    pub endpoint: String,
    /// The flow that controls the call once it is answered; `park` if left out.
    #[n(2)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flow: Option<String>,
    /// The caller's name that the called party sees.
    #[n(3)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caller_id_name: Option<String>,
    /// The caller's number that the called party sees.
    #[n(4)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caller_id_number: Option<String>,
    /// How long it may ring, in seconds; the switch's own limit (60) if left out.
    #[n(5)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub timeout_seconds: Option<u32>,
    /// The phone of an account that dials a number once it is answered. Only nodes say this.
    #[n(6)]
    #[serde(skip)]
    pub dials: Option<PhoneDials>,
}

/// What a phone dials that a program has rung.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct PhoneDials {
    /// The ID of the account.
    #[n(0)]
    pub account: String,
    /// The ID of the device; empty for a call that an application places.
    #[n(1)]
    pub device: String,
    /// The number.
    #[n(2)]
    pub number: String,
    /// Further channel variables. Nodes of earlier releases ignore them.
    #[n(3)]
    #[cbor(default)]
    pub variables: Vec<(String, String)>,
}

#[cfg(test)]
fipple_schemas::generate!("channel_commands", reads: [ChannelCommand, OriginateCommand]);
