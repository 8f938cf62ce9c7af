//! What a restore has done, or would do.

use fipple_rest::operator::{Restored, RestoredDocument};
use serde::Serialize;

/// How many documents of each kind are named.
const EXAMPLES_MAX: usize = 10;
const PROBLEMS_MAX: usize = 1_000;

#[derive(Default, Serialize)]
pub(super) struct Outcome {
    pub(super) new: u64,
    pub(super) changed: u64,
    same: u64,
    skipped: u64,
    /// Some of the changed ones.
    #[serde(skip)]
    examples: Vec<String>,
    notes: Vec<String>,
    refused: Vec<String>,
    #[serde(skip)]
    pub(super) refusals: u64,
    /// These three count only what the cluster lacked.
    pub(super) audio_files: u64,
    pub(super) records: u64,
    pub(super) entries: u64,
    /// CDRs and log entries that are erased, or past their retention period.
    pub(super) expired: u64,
    /// What else could not be restored.
    pub(super) omissions: Vec<String>,
}

impl Outcome {
    pub(super) fn count(&mut self, restored: RestoredDocument) {
        let RestoredDocument { database, document, outcome, error, note } = restored;
        let name = format!("{database} {document}");
        let explained = |why| format!("{name}: {why}");
        self.notes.extend(note.filter(|_| self.notes.len() < PROBLEMS_MAX).map(explained));
        self.refused.extend(error.filter(|_| self.refused.len() < PROBLEMS_MAX).map(explained));
        match outcome {
            Some(Restored::New) => self.new += 1,
            Some(Restored::Changed) => {
                self.changed += 1;
                self.examples.extend((self.examples.len() < EXAMPLES_MAX).then_some(name));
            }
            Some(Restored::Same) => self.same += 1,
            Some(Restored::Skipped) => self.skipped += 1,
            None => self.refusals += 1,
        }
    }

    pub(super) fn documents(&self, verb: &str) -> String {
        let Self { new, changed, same, skipped, .. } = self;
        let mut text = format!(
            "documents: {new} {verb} created, {changed} {verb} set back, {same} have not changed"
        );
        if *skipped > 0 {
            text += &format!(", {skipped} are skipped (nodes, logins, balances, erased data)");
        }
        let lists =
            [("set back", &self.examples), ("note", &self.notes), ("rejected", &self.refused)];
        for (label, names) in lists {
            names.iter().for_each(|name| text += &format!("\n  {label}: {name}"));
        }
        text
    }

    pub(super) fn others(&self) -> String {
        let Self { audio_files, records, entries, .. } = self;
        format!("added: {audio_files} audio and fax files, {records} CDRs, {entries} log entries")
    }
}
