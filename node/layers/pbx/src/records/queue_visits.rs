//! A leg's waits in queues, as `fipple_queue.lua` notes them.

use fipple_model::CdrVariables;

use super::facts::{Event, EventKind};

/// The variable has a word for each wait: `queue:entered[:left:outcome[:agent:leg]]`, with times in
/// Unix milliseconds. An attended transfer copies variables, so its name ends like the leg's UUID.
pub(super) fn events(variables: CdrVariables<'_>, uuid: &str) -> Vec<Event> {
    let end = uuid.get(uuid.len().saturating_sub(8)..).unwrap_or_default();
    let waits = variables.named(&format!("fipple_waits_{end}")).split_whitespace();
    waits.flat_map(wait).collect()
}

fn wait(word: &str) -> Vec<Event> {
    let parts: Vec<_> = word.split(':').collect();
    let part = |index: usize| parts.get(index).copied().unwrap_or_default();
    let event = |kind, time: usize| {
        let (at_ms, queue) = (part(time).parse().ok()?, part(0).to_owned());
        Some(Event { at_ms, kind, queue, ..Event::default() })
    };
    let end = match part(3) {
        // The caller waits on at another switch, which has the whole wait.
        "moved" => return Vec::new(),
        "answered" => event(EventKind::Dequeued, 2).map(|event| Event {
            user: part(4).into(),
            leg: part(5).into(),
            ..event
        }),
        _ => event(EventKind::Overflowed, 2),
    };
    event(EventKind::Queued, 1)
        .map(|start| [start].into_iter().chain(end).collect())
        .unwrap_or_default()
}
