//! The story of a failure, in five lines at most.

use super::Explanation;
use crate::engine::Place;
use crate::history::{Event, Kind};

/// A message that was sent this shortly before the end may still be on its way, in microseconds.
pub(super) const IN_FLIGHT_US: u64 = 500_000;

/// How many faults in a row, and how many events of the subject, a story names.
const FAULTS: usize = 3;
const EVENTS: usize = 4;

/// The longest text of one event in a story, in bytes.
const TEXT_MAX_BYTES: usize = 90;

impl Explanation {
    /// Each line with its label: the faults, what happened before, the beliefs, what was missing.
    pub(crate) fn story(&self) -> Vec<(String, String)> {
        let lines = [
            ("faults", self.faults()),
            ("before", self.before()),
            ("believed", self.beliefs("")),
            (
                "owners",
                if self.subject.is_empty() { String::new() } else { self.beliefs(&self.subject) },
            ),
            ("missing", self.missing()),
        ];
        let lines = lines.into_iter().filter(|(_, text)| !text.is_empty());
        lines.map(|(label, text)| (label.to_owned(), text)).collect()
    }

    /// The events up to the moment when the rule was broken.
    fn past(&self) -> impl DoubleEndedIterator<Item = &Event> {
        let end = self.events.iter().position(|event| event.kind == Kind::Broken);
        self.events[..end.unwrap_or(self.events.len())].iter()
    }

    /// The faults around the last thing that happened to the subject, and the last of all.
    fn faults(&self) -> String {
        let until_us = self.of_subject().next_back().map_or(u64::MAX, |event| event.at_us);
        let is_fault = |event: &&Event| matches!(event.kind, Kind::Fault | Kind::Disk);
        let all: Vec<_> = self.past().filter(is_fault).collect();
        // The first fault after that may have destroyed its result.
        let end = (all.partition_point(|fault| fault.at_us <= until_us) + 1).min(all.len());
        // A later one may have kept the call from recovering.
        let last = &all[end.max(all.len().saturating_sub(FAULTS))..];
        let shown = [&all[end.saturating_sub(FAULTS)..end], last].concat();
        let mut texts: Vec<_> =
            shown.iter().map(|it| format!("{} {}", time(it), it.text)).collect();
        match all.len() - shown.len() {
            0 if texts.is_empty() => texts.push("none".to_owned()),
            0 => {}
            others => texts.push(format!("{others} more")),
        }
        texts.join("; ")
    }

    fn of_subject(&self) -> impl DoubleEndedIterator<Item = &Event> {
        self.past().filter(|event| {
            let is_own = !self.subject.is_empty() && event.subject == self.subject;
            let is_detail = matches!(event.kind, Kind::Belief | Kind::Answer);
            is_own && !is_detail && event.to.is_none() && !event.is_routine
        })
    }

    /// The last events of the subject, or else the last changes of gates and warnings.
    fn before(&self) -> String {
        let mut last: Vec<_> = self.of_subject().rev().take(EVENTS).collect();
        if last.is_empty() {
            let is_notable = |it: &&Event| it.kind == Kind::Gate || it.name == "warning";
            last = self.past().filter(is_notable).rev().take(EVENTS).collect();
        }
        let prefix = format!("{}: ", self.subject);
        let tell = |event: &Event| {
            format!(
                "{} {}: {}",
                time(event),
                event.machine,
                cut(event.text.trim_start_matches(&prefix))
            )
        };
        last.into_iter().rev().map(tell).collect::<Vec<_>>().join("; ")
    }

    /// The latest belief of each node about a subject. Nodes that agree are named together.
    fn beliefs(&self, subject: &str) -> String {
        let mut groups: Vec<(Vec<String>, &str)> = Vec::new();
        for node in self.machines.iter().filter(|machine| matches!(machine, Place::Node(_))) {
            let is_own =
                |it: &&Event| (it.kind, &it.machine, &*it.subject) == (Kind::Belief, node, subject);
            // The last sample is from the end of the step in which the rule was broken.
            let Some(belief) = self.events.iter().rfind(is_own) else { continue };
            match groups.iter_mut().find(|(_, text)| *text == belief.text) {
                Some((nodes, _)) => nodes.push(node.to_string()),
                None => groups.push((vec![node.to_string()], &belief.text)),
            }
        }
        let tell = |(nodes, text): (Vec<String>, &str)| match nodes.as_slice() {
            [node] => format!("{node} {text}"),
            _ => format!("each of {} {text}", nodes.join(", ")),
        };
        groups.into_iter().map(tell).collect::<Vec<_>>().join("; ")
    }

    /// The last message that never arrived: about the subject, if there is one.
    fn missing(&self) -> String {
        let is_lost = |event: &&Event| {
            event.to.is_some()
                && event.arrived_us.is_none()
                && event.at_us + IN_FLIGHT_US < self.end_us
        };
        let lost: Vec<_> = self.past().filter(is_lost).collect();
        let names_subject = |event: &&&Event| {
            event.subject == self.subject || event.text.split(' ').any(|word| word == self.subject)
        };
        let chosen = match self.subject.as_str() {
            "" => lost.iter().rfind(|event| !event.is_routine).or(lost.last()),
            _ => lost.iter().rfind(names_subject),
        };
        match chosen.and_then(|event| Some((event, event.to?))) {
            Some((event, to)) => {
                let (from, text, count) = (event.machine, cut(&event.text), lost.len());
                format!("{} {from} to {to}: {text} (lost messages in all: {count})", time(event))
            }
            None if lost.is_empty() => "no message was lost".to_owned(),
            None => {
                format!(
                    "no message about {} was lost (lost messages in all: {})",
                    self.subject,
                    lost.len()
                )
            }
        }
    }
}

fn time(event: &Event) -> String {
    format!("{:.2} s", event.at_us as f64 / 1e6)
}

fn cut(text: &str) -> String {
    let start = &text[..text.floor_char_boundary(TEXT_MAX_BYTES)];
    if start.len() < text.len() { format!("{start}…") } else { text.to_owned() }
}
