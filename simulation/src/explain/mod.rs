//! Explains a run to people: in a few lines, or as a page for the browser.

mod story;

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::checkers::Violation;
use crate::engine::{NodeIds, Place};
use crate::history::{Event, Kind, uuids};
use crate::run::Report;

/// How much of a UUID is shown.
const SHORT_UUID_BYTES: usize = 8;

/// The history of a run, with short names for nodes and legs.
#[derive(Default)]
pub struct Explanation {
    machines: Vec<Place>,
    events: Vec<Event>,
    violation: Option<Violation>,
    /// The leg, document or text message that the broken rule names; empty for none.
    subject: String,
    end_us: u64,
}

impl Explanation {
    pub(crate) fn new(
        mut events: Vec<Event>,
        (node_ids, nodes, switches): (&NodeIds, usize, usize),
        violation: Option<&Violation>,
        end_us: u64,
    ) -> Self {
        for event in &mut events {
            event.text = shortened(&event.text, node_ids);
            event.subject = shortened(&event.subject, node_ids);
        }
        tie_responses_to_requests(&mut events);
        let violation =
            violation.map(|it| Violation { what: shortened(&it.what, node_ids), ..it.clone() });
        let what = violation.as_ref().map_or("", |violation| &violation.what);
        let is_subject =
            |word: &&str| !word.is_empty() && events.iter().any(|it| it.subject == *word);
        let subject = what.split(|letter: char| !letter.is_alphanumeric()).find(is_subject);
        let subject = subject.unwrap_or_default().to_owned();
        let nodes = (0..nodes).map(Place::Node);
        let machines = nodes.chain((0..switches).map(Place::Switch));
        let machines = [Place::Client].into_iter().chain(machines).collect();
        Self { machines, events, violation, subject, end_us }
    }

    /// One page of HTML that needs no other files.
    pub fn page(&self, report: &Report) -> String {
        let result = match &self.violation {
            Some(violation) => format!("breaks the rule “{}”", violation.invariant),
            None => "breaks no rule".to_owned(),
        };
        let title = format!("Seed {} {result}", report.seed);
        self.named_page(&title, &report.callers.to_string(), &[])
    }

    /// The same below any `summary`, with other `names` for the machines.
    pub(crate) fn named_page(
        &self,
        title: &str,
        summary: &str,
        names: &[(Place, String)],
    ) -> String {
        let mut run = json!({
            "machines": self.machines,
            "violation": self.violation,
            "subject": self.subject,
            "story": if self.events.is_empty() { Vec::new() } else { self.story() },
            "end_us": self.end_us,
            "in_flight_us": story::IN_FLIGHT_US,
            "events": self.events,
        });
        if !names.is_empty() {
            rename(
                &mut run,
                &names.iter().map(|(place, name)| (place.to_string(), name)).collect(),
            );
        }
        run["title"] = title.into();
        run["summary"] = summary.into();
        // No text of an event can end the script element then.
        let run = run.to_string().replace('<', "\\u003c");
        include_str!("page.html")
            .replace("/* style */", include_str!("page.css"))
            .replace("/* script */", include_str!("page.js"))
            .replace("\"run as JSON\"", &run)
    }
}

/// Replaces whole words in all texts.
fn rename(value: &mut Value, names: &BTreeMap<String, &String>) {
    match value {
        Value::String(text) => {
            let is_end = |letter: char| !letter.is_alphanumeric();
            let words = text.split_inclusive(is_end).map(|part| {
                let word = part.trim_end_matches(is_end);
                names.get(word).map_or(part.to_owned(), |name| part.replacen(word, name, 1))
            });
            *text = words.collect();
        }
        Value::Array(values) => values.iter_mut().for_each(|value| rename(value, names)),
        Value::Object(fields) => fields.values_mut().for_each(|value| rename(value, names)),
        _ => {}
    }
}

/// Gives each response the subject of its request, so that a search for a call finds both.
fn tie_responses_to_requests(events: &mut [Event]) {
    let mut subjects: BTreeMap<(Place, Place, String), String> = BTreeMap::new();
    for event in events.iter_mut().filter(|event| event.kind == Kind::Message) {
        let (Some(to), Some(id)) = (event.to, event.text.split([' ', ':']).nth(1)) else {
            continue;
        };
        if event.name == "request" {
            subjects.insert((event.machine, to, id.to_owned()), event.subject.clone());
        } else if event.name == "response"
            && let Some(subject) = subjects.remove(&(to, event.machine, id.to_owned()))
            && event.subject.is_empty()
        {
            event.subject = subject;
        }
    }
}

/// A text with the names of nodes for their IDs, and with the first digits of each UUID.
fn shortened(text: &str, node_ids: &NodeIds) -> String {
    let mut short = text.to_owned();
    for uuid in uuids(text) {
        short = short.replace(uuid, &uuid[..SHORT_UUID_BYTES]);
    }
    for (id, &node) in node_ids.iter().filter(|(id, _)| text.contains(*id)) {
        short = short.replace(id, &Place::Node(node).to_string());
    }
    short
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_is_about_the_call_of_its_request() {
        let message = |from, to, text: &str, subject| {
            let name = text.split(' ').next().unwrap();
            let event = Event::new(Kind::Message, Place::Node(from), name, text.to_owned());
            Event { to: Some(Place::Node(to)), ..event.about(subject) }
        };
        let mut events = [
            message(0, 1, "request 7: you own a", "a"),
            message(0, 2, "request 7: you own b", "b"),
            message(2, 0, "response 7: done", ""),
            message(1, 0, "response 7: done", ""),
            message(1, 0, "response 8: done", ""),
        ];
        tie_responses_to_requests(&mut events);
        assert_eq!(events.map(|event| event.subject), ["a", "b", "b", "a", ""]);
    }
}
