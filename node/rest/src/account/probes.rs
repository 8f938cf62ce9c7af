//! Probes and their results.

use fipple_rates::Money;
use serde::{Deserialize, Serialize};

/// Scheduled test calls. See docs/operator/probes.md.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Probe {
    /// The probe's ID.
    pub id: String,
    /// Empty for a probe between switches.
    pub account_id: String,
    /// Its name.
    pub name: String,
    /// Whether it makes calls.
    pub enabled: bool,
    /// The calling switch, or `*` for each.
    pub from: String,
    /// A number. Between switches: a switch, or `*` for each.
    pub to: String,
    /// A carrier's ID; empty to route it like any other call.
    pub through: String,
    /// The interval between calls.
    pub every_minutes: u64,
    /// A call that exceeds one of these has failed.
    pub limits: ProbeLimits,
    /// The state of each path.
    pub paths: Vec<ProbePath>,
}

/// The fields next to `data` in a list of [`Probe`]s.
#[derive(Serialize, Deserialize)]
pub struct ProbeListing {
    /// The mean uptime of all paths.
    pub uptime_percent: Option<f64>,
}

/// The thresholds for a good test call.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ProbeLimits {
    /// Round-trip delay.
    pub delay_ms: u32,
    /// Audio loss.
    pub lost_percent: u32,
    /// Attenuation.
    pub quieter_db: u32,
    /// Post-dial delay.
    pub ring_ms: u32,
}

/// A number or a pair of switches that a probe tests.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ProbePath {
    /// Its name, such as `chicago~denver`.
    pub path: String,
    /// Null for a path to a number.
    pub switches: Option<[String; 2]>,
    /// It takes two failures in a row to go down.
    #[cfg_attr(test, schemars(extend("enum" = ["up", "down", "paused", "unknown"])))]
    pub state: String,
    /// The latest call.
    pub last: Option<ProbeResult>,
    /// The share of good calls in 90 days.
    pub uptime_percent: Option<f64>,
    /// The totals for each UTC day.
    pub days: Vec<ProbePeriod>,
}

/// One test call.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ProbeResult {
    /// When it began, in Unix milliseconds.
    pub at_ms: u64,
    /// The same in Gregorian seconds.
    pub created: u64,
    /// The calling switch.
    pub from: String,
    /// How it went.
    #[cfg_attr(test, schemars(extend("enum" = ["good", "failed", "not_tried"])))]
    pub verdict: String,
    /// Why it failed or was not tried.
    pub reason: String,
    /// The hangup cause, if it was not answered or ended early.
    pub cause: Option<String>,
    /// The post-dial delay.
    pub ring_ms: Option<u32>,
    /// The time to answer.
    pub answer_ms: Option<u32>,
    /// The negotiated codec.
    pub codec: Option<String>,
    /// The round-trip delay. Null if the signal did not come back.
    pub delay_ms: Option<u32>,
    /// How much of the signal was lost.
    pub lost_percent: Option<u32>,
    /// The level of the returned signal, relative to the one sent.
    pub level_db: Option<i32>,
}

/// The test calls in an hour or a day.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ProbePeriod {
    /// In Unix milliseconds.
    pub start_ms: u64,
    /// The number of scheduled calls.
    pub calls: u64,
    /// How many of them were good.
    pub good_calls: u64,
    /// The mean round-trip delay.
    pub delay_ms: Option<u64>,
    /// The longest round-trip delay.
    pub longest_delay_ms: Option<u64>,
    /// The mean loss.
    pub lost_percent: Option<f64>,
}

/// What a probe would cost in 30 days.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ProbeCost {
    /// The number of calls.
    pub calls: u64,
    /// The duration of each.
    pub seconds: u64,
    /// Null without a rate deck.
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub amount: Option<Money>,
    /// Such as `EUR`.
    pub currency: Option<String>,
}
