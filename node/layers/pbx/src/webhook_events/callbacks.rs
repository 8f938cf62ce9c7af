//! The callbacks of calls. They share the queue of webhooks, but each names its own server.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use fipple_callflow::application::{Callback, Occasion, Report, Request};
use fipple_cluster::net::{Clock, Locked};
use fipple_control::switch::service::SwitchService;
use fipple_model::Fields;
use fipple_protocol::esl::{Event, names};
use serde_json::json;

use super::{Announcement, LiveCalls};

/// The hook of such events, and the ID of their receiver in each account.
pub const CALLBACKS: &str = "callbacks";

/// Ends the group of a call's transcriptions. No other request waits for that service.
pub const TRANSCRIPTS: &str = " transcripts";

/// How many placed calls can wait to ring, and for how long, in milliseconds. The event for that
/// has no variables, and the end of a call may be missed during a takeover.
const DIALING_MAX: usize = 4_096;
const DIALING_MAX_MS: u64 = 120_000;

impl Announcement {
    /// The requests about a call, or between two numbers that text, arrive in their order.
    pub fn of_callback((id, request): (String, Request)) -> Self {
        let report = Report(&request.fields);
        let account = report.account().to_owned();
        let group = match report.event().and_then(Occasion::of) {
            Some(Occasion::Transcription) => format!("{}{TRANSCRIPTS}", report.call()),
            Some(Occasion::Message | Occasion::MessageStatus) => {
                format!("{} {}", report.from(), report.to())
            }
            _ => report.call().to_owned(),
        };
        let mut event = json!(request);
        event["hook_event"] = CALLBACKS.into();
        Self { account, id, group, switch: String::new(), event }
    }
}

/// The request in an event of the hook [`CALLBACKS`].
pub fn request_in(event: &Fields) -> Request {
    serde_json::from_value(event.clone().into()).unwrap_or_default()
}

/// Reports how far the calls that applications place have come. Their CDRs report the end.
pub(crate) struct StatusCallbacks {
    queue: LiveCalls,
    clock: Arc<dyn Clock>,
    /// By leg, with the time of its start.
    dialing: Mutex<BTreeMap<String, (u64, Callback)>>,
}

impl StatusCallbacks {
    pub(crate) fn new(queue: LiveCalls, clock: Arc<dyn Clock>) -> Self {
        Self { queue, clock, dialing: Mutex::default() }
    }

    fn occasion(&self, event: Event<'_>, now_ms: u64) -> Option<(Occasion, Callback)> {
        let (name, leg) = (event.name()?, event.get(names::UNIQUE_ID)?.text());
        let own = || Callback::read(&event.variable(&Occasion::Initiated.variable(&leg))?.text());
        let mut dialing = self.dialing.locked();
        if name.is("CHANNEL_CREATE") {
            let callback = own()?;
            dialing.retain(|_, (since_ms, _)| now_ms.abs_diff(*since_ms) < DIALING_MAX_MS);
            if dialing.len() < DIALING_MAX {
                dialing.insert(leg.into_owned(), (now_ms, callback.clone()));
            }
            Some((Occasion::Initiated, callback))
        } else if name.is("CHANNEL_ANSWER") {
            dialing.remove(&*leg);
            Some((Occasion::Answered, own()?))
        } else {
            let state = event.get(names::CHANNEL_CALL_STATE)?;
            let rings = state.is("RINGING") || state.is("EARLY");
            Some((Occasion::Ringing, rings.then(|| dialing.remove(&*leg))??.1))
        }
    }
}

impl SwitchService for StatusCallbacks {
    fn witness(&self, switch: &str, event: Event<'_>) {
        let name = event.get("Channel-Name");
        if !name.is_some_and(|name| name.raw().starts_with(b"loopback")) {
            return;
        }
        let now_ms = self.clock.unix_ms();
        let due = self.occasion(event, now_ms).and_then(|(occasion, it)| it.due(occasion, now_ms));
        if let Some(due) = due {
            self.queue.queue(switch, Announcement::of_callback(due));
        }
    }
}
