//! Wallboards, queue reports and supervision.

use serde::{Deserialize, Serialize};

/// A queue's wallboard.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct QueueBoard<'a> {
    /// The queue's name.
    pub name: &'a str,
    /// In the order of service.
    pub waiting: Vec<WaitingCaller>,
    /// Those on the roster, and others who have logged in.
    pub agents: Vec<BoardAgent<'a>>,
    /// Today's, as in the report, but without talk times.
    pub figures: BoardFigures,
    /// Use figures instead. Here, the longest wait includes the callers who still wait.
    pub today: LegacyBoardFigures,
    /// The queue's target for answering.
    pub service_level_seconds: u64,
    /// Whether the reader may join its calls.
    pub may_eavesdrop: bool,
    /// The account's primary switch.
    pub home_switch: Option<&'a str>,
    /// The switch that serves the queue at the moment.
    pub switch: Option<&'a str>,
}

/// A caller as agents see them.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
pub struct QueueCaller {
    /// The ID of their leg.
    pub call_id: String,
    /// Their caller ID name.
    pub name: String,
    /// Their caller ID number.
    pub number: String,
    /// How long they have waited or talked.
    pub seconds: u64,
    /// The switch that has their leg.
    pub switch: String,
}

/// A caller who waits.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
pub struct WaitingCaller {
    /// Who it is.
    #[serde(flatten)]
    pub caller: QueueCaller,
    /// Higher priorities are served first.
    pub priority: u8,
    /// Whether they have hung up, and keep their place for a callback.
    pub is_callback: bool,
}

/// An agent on a wallboard.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
pub struct BoardAgent<'a> {
    /// The user's ID.
    pub id: &'a str,
    /// Their name.
    pub name: String,
    /// ready, ringing, talking, wrap_up, dnd, paused or logged_out.
    pub status: &'a str,
    /// Why they have paused.
    pub pause_reason: Option<&'a str>,
    /// Their call from this queue.
    pub call: Option<&'a QueueCaller>,
}

/// The figures on a wallboard.
#[derive(Clone, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
pub struct BoardFigures {
    /// Without talk times.
    #[serde(flatten)]
    pub figures: QueueFigures,
    /// False after 5,000 calls, or if a node does not answer.
    pub is_complete: bool,
}

/// The same for the clients of 0.2.0.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
pub struct LegacyBoardFigures {
    /// The longest wait includes the callers who still wait.
    #[serde(flatten)]
    pub board: BoardFigures,
    /// Abandoned or overflowed.
    pub lost: u64,
}

/// The sums of some queue calls. Each offered call is answered, abandoned, overflowed or a
/// callback.
#[derive(Clone, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct QueueFigures {
    /// In the rows of a report.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// In the rows of a report.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The calls that have entered the queue.
    pub offered: u64,
    /// An agent took the call.
    pub answered: u64,
    /// The caller hung up.
    pub abandoned: u64,
    /// The call went on without an agent.
    pub overflowed: u64,
    /// The caller left to be called back.
    pub callbacks_requested: u64,
    /// Callbacks that were answered. They are not offered again.
    pub callbacks_completed: u64,
    /// Of the answered calls.
    pub average_wait_seconds: Option<u64>,
    /// Of all calls.
    pub longest_wait_seconds: u64,
    /// Of the answered calls and the completed callbacks. Not on wallboards.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub talk_seconds: Option<u64>,
    /// Comes with `talk_seconds`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub average_talk_seconds: Option<Option<u64>>,
    /// The percentage of offered calls that were answered within the queue's service_level_seconds.
    pub service_level: Option<u64>,
}

/// The queue calls of some days.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct QueueReport {
    /// The first day.
    pub from: String,
    /// The last day.
    pub to: String,
    /// Of all rows.
    pub total: QueueFigures,
    /// By queue.
    pub queues: Vec<QueueFigures>,
    /// By agent.
    pub agents: Vec<QueueFigures>,
    /// By the hour of the day.
    pub hours: Vec<QueueFigures>,
    /// By day.
    pub days: Vec<QueueFigures>,
}

/// The call that a supervisor wants to join.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct EavesdropRequest {
    /// An agent's call on the wallboard.
    pub call_id: String,
    /// Default: "listen"
    #[cfg_attr(test, schemars(extend("enum" = EavesdropRequest::MODES)))]
    pub mode: Option<String>,
    /// The supervisor or one of their devices; by default whoever asks.
    pub id: Option<String>,
}

impl EavesdropRequest {
    /// Kazoo's names. With `full`, the caller hears the supervisor too.
    pub const MODES: [&str; 3] = ["listen", "whisper", "full"];
}

/// A supervisor who is joining a call.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Eavesdrop<'a> {
    /// The ID of the caller's leg.
    pub call_id: &'a str,
    /// As requested.
    pub mode: &'a str,
    /// ringing, or changed if the supervisor has this call already.
    pub status: &'a str,
}

#[cfg(test)]
fipple_schemas::generate!(
    "wallboards",
    writes: [Eavesdrop<'_>, QueueBoard<'_>, QueueReport],
    reads: [EavesdropRequest],
);
