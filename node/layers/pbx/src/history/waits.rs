//! Who waited in which queue, and what came of it.

use super::Call;
use crate::records::{Event, EventKind, LegKind, Record};

/// One caller's stay in one queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    /// The queue's ID.
    pub queue: String,
    pub entered_at_ms: u64,
    pub wait_ms: u64,
    pub end: WaitEnd,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WaitEnd {
    /// `agent` is the ID of a user, or of a phone that has none.
    Answered {
        agent: String,
        talk_ms: u64,
    },
    Abandoned,
    /// The queue was full or unstaffed, the wait too long, or somebody transferred the caller.
    Overflowed,
}

/// The waits of one leg. Without its call, they lack the talk time.
pub fn waits_of(leg: &Record, call: Option<&Call>) -> Vec<Wait> {
    let mut events = leg.events.iter().filter(|event| !event.queue.is_empty()).peekable();
    if events.peek().is_none() {
        return Vec::from_iter(without_events(leg, call));
    }
    let is_replaced =
        leg.hangup_cause == "ATTENDED_TRANSFER" || call.is_some_and(|it| it.is_consultation(leg));
    let mut waits = Vec::new();
    while let Some(entry) = events.next() {
        let exit = events.next_if(|event| event.kind != EventKind::Queued);
        let end = match exit {
            Some(Event { kind: EventKind::Dequeued, leg, user, .. }) => {
                let talk_ms = call.map_or(0, |call| call.talk_ms_of(leg));
                WaitEnd::Answered { agent: user.clone(), talk_ms }
            }
            // The party that a phone has transferred waits in its place.
            _ if is_replaced && events.peek().is_none() => continue,
            Some(_) => WaitEnd::Overflowed,
            None => WaitEnd::Abandoned,
        };
        let wait_ms = exit.map_or(leg.ended_at_ms, |it| it.at_ms).saturating_sub(entry.at_ms);
        waits.push(Wait { queue: entry.queue.clone(), entered_at_ms: entry.at_ms, wait_ms, end });
    }
    waits
}

/// The scripts of earlier releases note only the last queue, and the wait for an answer.
fn without_events(leg: &Record, call: Option<&Call>) -> Option<Wait> {
    let entered_at_ms = leg.answered_at_ms.filter(|_| !leg.queue.is_empty())?;
    let queue = leg.queue.clone();
    let Some(seconds) = leg.queue_wait_seconds else {
        let wait_ms = leg.ended_at_ms.saturating_sub(entered_at_ms);
        return Some(Wait { queue, entered_at_ms, wait_ms, end: WaitEnd::Abandoned });
    };
    let first = call.and_then(|call| {
        let segment = call.segments_of(leg).next()?;
        let other = segment.legs.iter().map(|it| &call.legs[*it]).find(|it| it.uuid != leg.uuid)?;
        let user = other.facts.as_ref().map(|it| &it.user).filter(|it| !it.is_empty());
        Some((user.unwrap_or(&other.device).clone(), segment.ended_at_ms - segment.started_at_ms))
    });
    let (agent, talk_ms) = first.unwrap_or_default();
    let end = WaitEnd::Answered { agent, talk_ms };
    Some(Wait { queue, entered_at_ms, wait_ms: seconds.saturating_mul(1_000), end })
}

impl Call {
    pub fn waits(&self) -> impl Iterator<Item = Wait> {
        self.legs.iter().flat_map(|leg| waits_of(leg, Some(self)))
    }

    /// The first conversation of the party behind a leg, here or at another switch.
    fn talk_ms_of(&self, agent: &str) -> u64 {
        let find = |uuid: Option<&str>| self.legs.iter().find(|leg| Some(&*leg.uuid) == uuid);
        // A leg that picks up from another switch has come in over a link.
        let link = find(Some(agent)).filter(|leg| !leg.is_outbound()).and_then(Record::parent);
        let picker = find(link).and_then(Record::parent);
        let is_behind = |leg: &&Record| {
            [Some(agent), picker].contains(&Some(&leg.uuid))
                || find(leg.parent()).is_some_and(|link| link.parent() == Some(agent))
        };
        let party = self.legs.iter().filter(|leg| leg.kind() != LegKind::Link).find(is_behind);
        let first = party.and_then(|leg| self.segments_of(leg).next());
        first.map_or(0, |segment| segment.ended_at_ms - segment.started_at_ms)
    }
}
