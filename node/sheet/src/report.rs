//! What an import has to ask, and what it leaves out.

use std::collections::{BTreeMap, BTreeSet};

use fipple_message::{Message, message};

/// Nobody answers more at once. The others come with the next attempt.
pub const QUESTIONS_MAX: usize = 20;

/// How many rows a note names.
const NAMED_MAX: usize = 10;

/// The same if people go through the rows by hand: as many as a list of people can have.
const ALL_NAMED_MAX: usize = 1_000;

/// Doubts that refuse a file. The importer reads on with a guess, so that the user gets all of them
/// at once.
#[derive(Debug, Default)]
pub struct Questions {
    topics: BTreeSet<String>,
    new: Vec<Message>,
}

impl Questions {
    /// Only the first question on a topic is kept.
    pub fn raise(&mut self, topic: &str, question: impl FnOnce() -> Message) {
        if self.topics.len() < QUESTIONS_MAX && self.topics.insert(topic.to_owned()) {
            self.new.push(question());
        }
    }

    /// Those since the last call.
    pub fn take(&mut self) -> Vec<Message> {
        std::mem::take(&mut self.new)
    }
}

/// The rows that are not imported whole, by the reason.
#[derive(Debug, Default)]
pub struct Omissions {
    by_reason: BTreeMap<&'static str, (usize, Vec<String>)>,
    names_all: bool,
}

impl Omissions {
    /// Those whose notes name every row, and not only the first ones.
    pub fn naming_all() -> Self {
        Self { names_all: true, ..Self::default() }
    }

    /// `what` is a sentence without its period.
    pub fn add(&mut self, what: &'static str, row: &str) {
        let (count, rows) = self.by_reason.entry(what).or_default();
        *count += 1;
        let most = if self.names_all { ALL_NAMED_MAX } else { NAMED_MAX };
        rows.extend((*count <= most).then(|| row.to_owned()));
    }

    /// One for each reason.
    pub fn notes(self) -> impl Iterator<Item = Message> {
        self.by_reason.into_iter().map(|(what, (count, rows))| {
            let more = if count > rows.len() { ", …" } else { "" };
            message!("{0}: {1} (rows {2}{3}).", Message::from(what), count, rows.join(", "), more)
        })
    }
}
