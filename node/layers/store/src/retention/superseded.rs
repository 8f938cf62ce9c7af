//! The CDRs and bookings that a later term of a pair has replaced, and the CDRs that a node wrote
//! for a switch that has since handed over its own.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use serde::{Deserialize, Serialize};

use crate::documents::{CLUSTER_DATABASE, Documents, TYPE_INDEX};
use crate::journal::Kind;

/// The `pvt_type`, and the prefix of the documents' names.
pub const CORRECTION: &str = "correction";

/// Legs that were reported twice, and the term that counts.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Correction {
    pub term: u64,
    pub legs: Vec<String>,
    pub replaced: Replaced,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Replaced {
    /// The term has booked the legs, but has no CDRs of them.
    #[default]
    Bookings,
    All,
    /// Provisional CDRs.
    Guesses,
}

/// The term whose lines count, by leg.
#[derive(Debug, Default)]
pub(super) struct Superseded {
    pub(super) cdrs: BTreeMap<String, u64>,
    bookings: BTreeMap<String, u64>,
    guesses: BTreeSet<String>,
}

/// A CDR has the first three fields, and a booking the others.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Line {
    uuid: String,
    term: u64,
    provisional: bool,
    kind: String,
    id: String,
    revision: u64,
}

impl Superseded {
    pub(super) async fn read(documents: &Documents) -> Result<Self, Error> {
        let mut all = Self::default();
        for entry in documents.find_all(CLUSTER_DATABASE, TYPE_INDEX, CORRECTION).await? {
            // An edge can give its own document any type.
            if entry.document.starts_with(CORRECTION) {
                all.add(serde_json::from_str(&entry.json).unwrap_or_default());
            }
        }
        Ok(all)
    }

    fn add(&mut self, Correction { term, legs, replaced }: Correction) {
        if replaced == Replaced::Guesses {
            return self.guesses.extend(legs);
        }
        let cdrs = (replaced == Replaced::All).then_some(&mut self.cdrs);
        for terms in cdrs.into_iter().chain([&mut self.bookings]) {
            for leg in &legs {
                let known = terms.entry(leg.clone()).or_default();
                *known = term.max(*known);
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.bookings.is_empty() && self.guesses.is_empty()
    }

    pub(super) fn has(&self, line: &str) -> bool {
        if self.is_empty() {
            return false;
        }
        let line: Line = serde_json::from_str(line).unwrap_or_default();
        let (counts, term) = match line.kind == Kind::Booking.name() {
            true => (self.bookings.get(&line.id), line.revision),
            false => (self.cdrs.get(&line.uuid), line.term),
        };
        counts.is_some_and(|counts| term < *counts)
            || line.provisional && self.guesses.contains(&line.uuid)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_cdr_and_the_booking_of_an_earlier_term_are_replaced() {
        let mut all = Superseded::default();
        for (term, leg, replaced) in
            [(4, "a", Replaced::All), (2, "a", Replaced::All), (2, "b", Replaced::Bookings)]
        {
            all.add(Correction { term, legs: vec![leg.into()], replaced });
        }
        for (line, is_replaced) in [
            (r#"{"uuid":"a"}"#, true),
            (r#"{"uuid":"a","term":3}"#, true),
            (r#"{"kind":"booking","id":"a","revision":1}"#, true),
            (r#"{"uuid":"a","term":4}"#, false),
            (r#"{"kind":"booking","id":"a","revision":4}"#, false),
            (r#"{"kind":"story","id":"a"}"#, false),
            (r#"{"uuid":"b"}"#, false),
            (r#"{"kind":"booking","id":"b"}"#, true),
        ] {
            assert_eq!(all.has(line), is_replaced, "{line}");
        }
    }
}
