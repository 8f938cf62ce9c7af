//! The waits in CDRs that scripts before 0.2.0 have written. This can go when those have expired.

use super::Call;
use super::waits::{Talk, Wait, WaitEnd};
use crate::records::Record;

/// The scripts of earlier releases note only the last queue, and the wait for an answer.
pub(super) fn without_events(leg: &Record, call: Option<&Call>) -> Option<Wait> {
    let entered_at_ms = leg.answered_at_ms.filter(|_| !leg.queue.is_empty())?;
    let wait = Wait { queue: leg.queue.clone(), entered_at_ms, ..Wait::default() };
    let Some(seconds) = leg.queue_wait_seconds else {
        let wait_ms = leg.ended_at_ms.saturating_sub(entered_at_ms);
        return Some(Wait { wait_ms, end: WaitEnd::Abandoned, ..wait });
    };
    let first = call.and_then(|call| {
        let segment = call.segments_of(leg).next()?;
        let other = segment.legs.iter().map(|it| &call.legs[*it]).find(|it| it.uuid != leg.uuid)?;
        let user = other.facts.as_ref().map(|it| &it.user).filter(|it| !it.is_empty());
        Some((user.unwrap_or(&other.device).clone(), segment.ended_at_ms - segment.started_at_ms))
    });
    let (agent, ms) = first.unwrap_or_default();
    let end = WaitEnd::Answered(Talk { agent, ms, ..Talk::default() });
    Some(Wait { wait_ms: seconds.saturating_mul(1_000), end, ..wait })
}
