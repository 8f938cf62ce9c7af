//! Prints what becomes of the documents while they are imported.

use std::collections::BTreeMap;

use fipple_rest::account::{FieldChange, ImportedDocument};
use fipple_rest::read;
use serde_json::{Value, json};

use crate::Error;
use crate::cli::output::print;
use crate::cli::table::{cell, counted};

/// The most characters of a value in the diff. An image has thousands; `--json` has them all.
const VALUE_MAX: usize = 400;

const JSON_START: &str = "{\n  \"documents\": [";

pub(super) struct Report {
    json: bool,
    is_dry_run: bool,
    shows_diff: bool,
    /// How many documents have had each outcome.
    counts: BTreeMap<String, u64>,
    /// The last line of JSON, which needs a comma if another one follows.
    held: Option<String>,
}

/// Whether an entry of the node's answer has this outcome.
pub(super) fn is(sent: &Value, outcome: &str) -> bool {
    read::<ImportedDocument>(sent).is_ok_and(|document| document.outcome == outcome)
}

impl Report {
    pub(super) fn new(json: bool, is_dry_run: bool, shows_diff: bool) -> Self {
        Self { json, is_dry_run, shows_diff, counts: BTreeMap::new(), held: None }
    }

    pub(super) fn count(&self, outcome: &str) -> u64 {
        self.counts.get(outcome).copied().unwrap_or_default()
    }

    pub(super) fn add(&mut self, sent: &Value) -> Result<(), Error> {
        let document: ImportedDocument = read(sent)?;
        *self.counts.entry(document.outcome.clone()).or_default() += 1;
        if self.json {
            let before = self.held.replace(format!("    {sent}"));
            return print(&before.map_or(JSON_START.to_owned(), |line| line + ","));
        }
        let lines = match &document.note {
            _ if self.shows_diff => diff(&document),
            Some(note) => vec![format!("{}: {note}", cell(&document.id))],
            None => Vec::new(),
        };
        // They quote what a tenant has stored, which a terminal could obey.
        lines.iter().try_for_each(|line| print(&line.replace(char::is_control, "?")))
    }

    /// Ends a report of the refusals that have kept an import from starting.
    pub(super) fn abandon(self, account: &str) -> Result<(), Error> {
        if self.json {
            self.end_json(account, 0)?;
        }
        let refused = counted(self.count("refused"), "document");
        Err(Error::Usage(format!("{refused} rejected, so nothing was changed")))
    }

    pub(super) fn finish(self, account: &str, audio_files: u64) -> Result<(), Error> {
        if self.json {
            self.end_json(account, audio_files)?;
        } else {
            print(&format!("account {account}: {}", self.summary()))?;
            if self.is_dry_run {
                print("This was a dry run: nothing was changed.")?;
            } else if audio_files > 0 {
                print(&format!("audio files and faxes stored: {audio_files}"))?;
            }
        }
        match self.count("refused") {
            0 => Ok(()),
            refused => Err(Error::Usage(format!("{} rejected", counted(refused, "document")))),
        }
    }

    fn summary(&self) -> String {
        let [new, changed, same] = ["new", "changed", "same"].map(|outcome| self.count(outcome));
        let rare = ["deleted", "kept", "skipped"].into_iter().filter(|word| self.count(word) > 0);
        let rare: String = rare.map(|word| format!(", {word}: {}", self.count(word))).collect();
        format!("documents created: {new}, replaced: {changed}, unchanged: {same}{rare}")
    }

    fn end_json(&self, account: &str, audio_files: u64) -> Result<(), Error> {
        let last = self.held.as_deref().unwrap_or(JSON_START);
        let changed = ["new", "changed", "deleted"].iter().any(|outcome| self.count(outcome) > 0);
        print(&format!(
            "{last}\n  ],\n  \"audio_files\": {audio_files},\n  \"changed\": {changed},\n  \
             \"dry_run\": {},\n  \"account_id\": {}\n}}",
            self.is_dry_run,
            json!(account)
        ))
    }
}

/// The lines about a document; none if there is nothing to say.
fn diff(document: &ImportedDocument) -> Vec<String> {
    let ImportedDocument { id, kind, name, outcome, note, changes } = document;
    let mark = match outcome.as_str() {
        "new" => "+",
        "changed" => "~",
        "deleted" => "-",
        "same" if note.is_none() => return Vec::new(),
        "same" => "unchanged",
        other => other,
    };
    let name = if name == id { id.clone() } else { format!("{name} ({id})") };
    let note = note.as_ref().map(|note| format!(": {note}")).unwrap_or_default();
    let fields = changes.iter().map(|FieldChange { path, before, after }| {
        format!("    {path}: {} -> {}", shown(before.as_ref()), shown(after.as_ref()))
    });
    std::iter::once(format!("{mark} {} {name}{note}", cell(kind))).chain(fields).collect()
}

fn shown(value: Option<&Value>) -> String {
    let text = value.map_or_else(|| "none".to_owned(), Value::to_string);
    match text.char_indices().nth(VALUE_MAX) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    }
}
