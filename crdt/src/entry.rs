//! A document as it is read.

use std::fmt;
use std::str::FromStr;

use serde_json::{Map, Value};
use xxhash_rust::xxh3::xxh3_128;

/// A hash of a document's fields: equal on all nodes if the fields are equal, and 0 if there is no
/// document. Revisions are not ordered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Revision(pub(crate) u128);

impl fmt::Display for Revision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl FromStr for Revision {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        u128::from_str_radix(text, 16).map(Self)
    }
}

/// A document as it is read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Its name within the database.
    pub document: String,
    /// The state that the fields are of.
    pub revision: Revision,
    /// Its fields as a JSON object, in ascending order of their names.
    pub json: String,
}

impl Entry {
    pub(crate) fn new(document: &str, fields: &Map<String, Value>) -> Self {
        // The JSON of a map has no way to fail: its keys are strings and its numbers finite.
        let json = serde_json::to_string(fields).unwrap_or_default();
        Self { document: document.to_owned(), revision: Revision(xxh3_128(json.as_bytes())), json }
    }

    /// The fields, parsed on each call.
    pub fn fields(&self) -> Map<String, Value> {
        serde_json::from_str(&self.json).unwrap_or_default()
    }

    /// What it takes in memory, in bytes.
    pub(crate) fn size_bytes(&self) -> usize {
        self.json.len() + self.document.len() + size_of::<Self>()
    }

    /// The record of it: its revision, then its JSON.
    pub(crate) fn to_record(&self) -> Vec<u8> {
        [&self.revision.0.to_be_bytes(), self.json.as_bytes()].concat()
    }

    pub(crate) fn read(record: &[u8], document: &str) -> Option<Self> {
        let (revision, json) = record.split_first_chunk()?;
        let (document, json) = (document.to_owned(), str::from_utf8(json).ok()?.to_owned());
        Some(Self { document, revision: Revision(u128::from_be_bytes(*revision)), json })
    }
}
