//! Who waited in which queue, and what came of it.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_store::journal::Search;

use super::compat::without_events;
use super::{Call, History};
use crate::records::{Event, EventKind, LegKind, Page, Record};

/// One caller's stay in one queue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wait {
    /// The queue's ID.
    pub queue: String,
    /// Its name and service level at that time. Records of earlier releases have neither.
    pub queue_name: String,
    pub service_level_seconds: Option<u64>,
    pub entered_at_ms: u64,
    pub wait_ms: u64,
    pub end: WaitEnd,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum WaitEnd {
    Answered(Talk),
    #[default]
    Abandoned,
    /// The queue was full or unstaffed, the wait too long, or somebody transferred the caller.
    Overflowed,
    CallbackRequested,
    /// No new stay, but the conversation that an earlier one has asked for.
    CalledBack(Talk),
}

/// A conversation with an agent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Talk {
    /// The ID of a user, or of a phone that has none.
    pub agent: String,
    pub agent_name: String,
    pub ms: u64,
}

impl Wait {
    pub fn talk(&self) -> Option<&Talk> {
        match &self.end {
            WaitEnd::Answered(talk) | WaitEnd::CalledBack(talk) => Some(talk),
            _ => None,
        }
    }
}

impl History<'_> {
    /// The waits of a page of legs. Talk times need whole calls, which take much longer to read.
    ///
    /// # Errors
    /// As for [`History::call`].
    pub async fn waits(self, search: Search, has_talk_times: bool) -> Result<Page<Wait>, Error> {
        let account = search.account.clone();
        let mut page = self.0.page(search).await?;
        let legs = page.records.clone();
        // Only its call tells a phone that has given up from one that has transferred somebody.
        let may_consult = |leg: &Record| {
            leg.kind() != LegKind::Pstn
                && waits_of(leg, None).last().is_some_and(|wait| wait.talk().is_none())
        };
        page.records.retain(|leg| has_talk_times || may_consult(leg));
        let calls = self.complete(account.as_deref(), &mut page).await?;
        let by_leg: BTreeMap<_, _> = calls
            .iter()
            .flat_map(|call| call.legs.iter().map(move |it| (&it.uuid, call)))
            .collect();
        let paired = legs.iter().map(|leg| (leg, by_leg.get(&leg.uuid).copied()));
        let ended = paired.filter(|(_, call)| call.is_none_or(Call::has_caller));
        let records = ended.flat_map(|(leg, call)| waits_of(leg, call)).collect();
        Ok(Page { records, next: page.next, unanswered: page.unanswered })
    }
}

/// The waits of one leg. Without its call, they lack the talk time.
fn waits_of(leg: &Record, call: Option<&Call>) -> Vec<Wait> {
    let mut events = leg.events.iter().filter(|event| !event.queue.is_empty()).peekable();
    if events.peek().is_none() {
        return Vec::from_iter(without_events(leg, call));
    }
    let is_replaced =
        leg.hangup_cause == "ATTENDED_TRANSFER" || call.is_some_and(|it| it.is_consultation(leg));
    let talk = |event: &Event, agent_leg: &str| Talk {
        agent: event.user.clone(),
        agent_name: event.agent_name.clone(),
        ms: call.map_or(0, |call| call.talk_ms_of(agent_leg)),
    };
    let mut waits = Vec::new();
    while let Some(entry) = events.next() {
        let exit = match entry.kind {
            EventKind::CalledBack => Some(entry),
            _ => events.next_if(|event| event.kind != EventKind::Queued),
        };
        let end = match exit.map(|event| (event.kind, event)) {
            Some((EventKind::Dequeued, event)) => WaitEnd::Answered(talk(event, &event.leg)),
            Some((EventKind::CalledBack, event)) => WaitEnd::CalledBack(talk(event, &leg.uuid)),
            Some((EventKind::CallbackRequested, _)) => WaitEnd::CallbackRequested,
            // The party that a phone has transferred waits in its place.
            _ if is_replaced && events.peek().is_none() => continue,
            Some(_) => WaitEnd::Overflowed,
            None => WaitEnd::Abandoned,
        };
        let wait_ms = exit.map_or(leg.ended_at_ms, |it| it.at_ms).saturating_sub(entry.at_ms);
        waits.push(Wait {
            queue: entry.queue.clone(),
            queue_name: entry.queue_name.clone(),
            service_level_seconds: entry.service_level_seconds,
            entered_at_ms: entry.at_ms,
            wait_ms,
            end,
        });
    }
    waits
}

impl Call {
    /// Whether it was in one of these queues, or is their callback.
    pub fn was_in(&self, queues: &[String]) -> bool {
        let mut waits = self.legs.iter().flat_map(|leg| waits_of(leg, None));
        waits.any(|wait| queues.contains(&wait.queue))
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
