//! Call timelines, and what accompanies CDRs.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The fields next to `data` in `/v2/records/new`.
#[derive(Serialize, Deserialize)]
pub struct RecordNews {
    /// Set if more CDRs are waiting. The next request passes it back.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seen: Option<u64>,
}

/// The total of expired CDRs with the same time slot, parties and gateway.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct StoredTotal {
    /// The start of a UTC day, or of 15 minutes on a month's first and last day.
    pub at_ms: u64,
    /// The ID of the account that pays.
    pub account: String,
    /// The ID of the account that has the carrier.
    pub seller: String,
    /// The gateway.
    pub name: String,
    /// The currency of price and tax.
    pub currency: String,
    /// The currency of the cost.
    pub cost_currency: String,
    /// False for calls that have only a cost.
    pub has_price: bool,
    /// Calls and seconds, then price, tax and cost in millionths.
    pub amounts: [u64; 5],
    /// The seconds that the price is for.
    #[serde(default)]
    pub charged_seconds: u64,
}

/// The timeline of a call that has ended.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Story {
    /// The call's ID.
    pub call: String,
    /// The account's ID.
    pub account: String,
    /// The switch's name.
    pub switch: String,
    /// How the call ended, in a sentence.
    pub summary: String,
    /// What happened, in order.
    pub moments: Vec<Moment>,
    /// How each party sounded to the others.
    pub sound: Vec<AudioQuality>,
}

impl Story {
    /// The IDs of the devices that took part.
    pub fn devices(&self) -> impl Iterator<Item = &str> {
        self.moments.iter().filter_map(|moment| moment.about.get("device")?.as_str())
    }
}

/// An event in a call. Further fields say what it is about: `leg`, `device`, `module`, `document`,
/// `application`, `keys`, `cause`, `node` and `former_node`.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Moment {
    /// In Unix milliseconds.
    pub at_ms: u64,
    /// What happened, as a keyword.
    #[cfg_attr(test, schemars(extend("enum" = [
        "calls", "step", "keys", "rings", "answers", "no_answer", "unreached", "takeover",
        "fallback", "gap", "refused", "stream", "transfers", "hangs_up", "cut_off", "ends",
        "skipped", "pivot_failed", "warning",
    ])))]
    pub kind: String,
    /// The same as a sentence.
    pub text: String,
    /// The further fields. Only the node has them.
    #[serde(flatten, skip_deserializing)]
    pub about: Map<String, Value>,
}

/// The quality of the audio from one party.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AudioQuality {
    /// The leg's UUID.
    pub leg: String,
    /// The verdict as a sentence.
    pub text: String,
    /// The verdict as a keyword.
    #[cfg_attr(test, schemars(extend("enum" = [
        "clear", "some_gaps", "hard_to_understand", "no_audio", "one_way", "interrupted",
    ])))]
    pub sound: String,
    /// The share of lost or late packets.
    pub lost_percent: Option<f32>,
    /// The jitter.
    pub jitter_ms: Option<u32>,
    /// The switch's MOS estimate, from 1 to 4.5.
    pub mos: Option<f32>,
}
