//! A leg's waits in queues, as `fipple_queue.lua` notes them.

use fipple_model::{CdrVariables, Queue};

use super::facts::{Event, EventKind};
use super::names::name_of;
use super::{Numbers, Record};

/// The outcome of a wait that continues on another leg or switch.
const MOVED: &str = "moved";

/// The variable has a word for each wait: `queue:entered[:left:outcome[:agent:leg]]`, with times in
/// Unix milliseconds. An attended transfer copies variables, so its name ends like the leg's UUID.
fn waits<'a>(variables: CdrVariables<'a>, uuid: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    let end = uuid.get(uuid.len().saturating_sub(8)..).unwrap_or_default();
    variables.named(&format!("fipple_waits_{end}")).split_whitespace()
}

/// Whether the leg's last wait has continued on another leg, whose CDR has all of it.
pub(super) fn has_moved(variables: CdrVariables<'_>, uuid: &str) -> bool {
    waits(variables, uuid).last().is_some_and(|word| word.split(':').nth(3) == Some(MOVED))
}

pub(super) fn events(variables: CdrVariables<'_>, record: &Record) -> Vec<Event> {
    let callback = callback(variables, &record.account).or_else(|| failure(variables, record));
    waits(variables, &record.uuid).flat_map(wait).chain(callback).collect()
}

/// See `give_up` in `fipple_breakout.lua`.
fn failure(variables: CdrVariables<'_>, record: &Record) -> Option<Event> {
    let event =
        Event { at_ms: record.created_at_ms, kind: EventKind::CallbackFailed, ..Event::default() };
    (!variables.named("fipple_unreached").is_empty()).then_some(event)
}

/// The agent's leg of a callback has `queue agent customer time` once the customer has answered.
fn callback(variables: CdrVariables<'_>, account: &str) -> Option<Event> {
    let words: Vec<_> = variables.named("fipple_serves").split(' ').collect();
    let [queue, agent, _, at_ms] = words[..] else { return None };
    let event = Event {
        at_ms: at_ms.parse().ok()?,
        kind: EventKind::CalledBack,
        queue: queue.strip_prefix(account)?.strip_prefix('-')?.into(),
        user: agent.into(),
        ..Event::default()
    };
    (!variables.named("fipple_breakout").is_empty()).then_some(event)
}

/// Copies what reports need from the configuration, so that later changes leave them as they are.
pub(super) async fn keep_settings(record: &mut Record, accounts: &dyn Numbers) {
    for event in record.events.iter_mut().filter(|event| !event.queue.is_empty()) {
        if matches!(event.kind, EventKind::Queued | EventKind::CalledBack)
            && let Some(queue) = accounts.document(&record.account, &event.queue).await
        {
            event.queue_name = name_of(&queue);
            event.service_level_seconds = Some(Queue(&queue).service_level_seconds());
        }
        if !event.user.is_empty()
            && let Some(agent) = accounts.document(&record.account, &event.user).await
        {
            event.agent_name = name_of(&agent);
        }
    }
}

fn wait(word: &str) -> Vec<Event> {
    let parts: Vec<_> = word.split(':').collect();
    let part = |index: usize| parts.get(index).copied().unwrap_or_default();
    let event = |kind, time: usize| {
        let (at_ms, queue) = (part(time).parse().ok()?, part(0).to_owned());
        Some(Event { at_ms, kind, queue, ..Event::default() })
    };
    let end = match part(3) {
        MOVED => return Vec::new(),
        "answered" => event(EventKind::Dequeued, 2).map(|event| Event {
            user: part(4).into(),
            leg: part(5).into(),
            ..event
        }),
        "callback" => event(EventKind::CallbackRequested, 2),
        _ => event(EventKind::Overflowed, 2),
    };
    event(EventKind::Queued, 1)
        .map(|start| [start].into_iter().chain(end).collect())
        .unwrap_or_default()
}
