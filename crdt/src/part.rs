//! Parts of databases, for stores that do not keep all documents.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::ops::Bound;
use std::sync::{Arc, Mutex};

use redb::ReadableTable;
use serde_json::{Map, Value};

use crate::change::SignedChange;
use crate::document::Document;
use crate::limits::{BUCKETS, KNOWN_IN_PARTS};
use crate::locked::locked;
use crate::records::{DatabaseState, DocumentState, Tables, bucket, key, names_in};
use crate::schema::values_at;
use crate::{Entry, Error, Store};

/// Some of the documents of a database: all that fit one of these selections.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Part(BTreeSet<Selection>);

/// Selects documents. It is written as the name of one, `front-desk`, or as fields with the values
/// that they must have, `type=device site=west`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Selection {
    /// The document with this name.
    Document(String),
    /// Documents in which each of these fields has this value, or is a list that contains it. Dots
    /// separate the names of fields within fields.
    Fields(BTreeMap<String, String>),
}

impl From<&str> for Selection {
    fn from(text: &str) -> Self {
        let mut fields: Vec<(String, String)> = Vec::new();
        for word in text.split(' ') {
            match (word.split_once('='), fields.last_mut()) {
                (Some((name, value)), _) => fields.push((name.to_owned(), value.to_owned())),
                // A value may consist of several words.
                (None, Some((_, value))) => *value = format!("{value} {word}"),
                (None, None) => return Self::Document(text.to_owned()),
            }
        }
        Self::Fields(fields.into_iter().collect())
    }
}

impl fmt::Display for Selection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Document(name) => f.write_str(name),
            Self::Fields(fields) => {
                let fields = fields.iter().map(|(name, value)| format!("{name}={value}"));
                f.write_str(&fields.collect::<Vec<_>>().join(" "))
            }
        }
    }
}

impl FromIterator<Selection> for Part {
    fn from_iter<I: IntoIterator<Item = Selection>>(selections: I) -> Self {
        Self(selections.into_iter().collect())
    }
}

impl Extend<Selection> for Part {
    fn extend<I: IntoIterator<Item = Selection>>(&mut self, selections: I) {
        self.0.extend(selections);
    }
}

impl Part {
    /// What it consists of.
    pub fn selections(&self) -> impl Iterator<Item = &Selection> {
        self.0.iter()
    }

    /// Whether a document belongs to it by its name, whatever it says.
    pub fn names(&self, document: &str) -> bool {
        self.0.iter().any(|one| matches!(one, Selection::Document(name) if name == document))
    }

    /// Whether a document with these fields belongs to it.
    pub fn has(&self, document: &str, fields: &Map<String, Value>) -> bool {
        self.0.iter().any(|one| match one {
            Selection::Document(name) => name == document,
            Selection::Fields(wanted) => wanted.iter().all(|(name, value)| {
                values_at(&mut name.split('.'), fields).iter().any(|found| found == value)
            }),
        })
    }
}

/// What this store has of the parts that others keep.
#[derive(Default)]
pub(crate) struct Parts(Mutex<VecDeque<Known>>);

struct Known {
    database: String,
    part: Part,
    /// The digest of the database in this state.
    digest: u128,
    content: Arc<PartContent>,
}

/// The documents of a part, deleted ones included.
#[derive(Default)]
pub(crate) struct PartContent {
    /// As for a database that has no others.
    pub(crate) digest: u128,
    pub(crate) buckets: Vec<u64>,
    /// For each document, by its digest, whether it belongs to the part.
    documents: BTreeMap<u128, bool>,
}

impl PartContent {
    pub(crate) fn has(&self, state: &DocumentState) -> bool {
        self.documents.get(&state.digest).copied().unwrap_or_default()
    }
}

impl Parts {
    fn take(&self, database: &str, part: &Part) -> Option<Known> {
        let mut all = locked(&self.0);
        let place = all.iter().position(|one| one.database == database && one.part == *part)?;
        all.remove(place)
    }

    fn keep(&self, known: Known) {
        let mut all = locked(&self.0);
        all.push_back(known);
        let size = |all: &VecDeque<Known>| -> usize {
            all.iter().map(|known| known.content.documents.len()).sum()
        };
        while all.len() > 1 && size(&all) > KNOWN_IN_PARTS {
            all.pop_front();
        }
    }
}

impl Store {
    /// What is here of a part of a database. Only documents that have changed since the last time
    /// are read.
    pub(crate) fn part<T: ReadableTable<&'static [u8], &'static [u8]>>(
        &self,
        tables: &Tables<T>,
        database: &str,
        part: &Part,
    ) -> Result<Arc<PartContent>, Error> {
        let DatabaseState { digest, .. } = tables.database(database)?;
        let known = self.parts().take(database, part);
        let content = match &known {
            Some(known) if known.digest == digest => Arc::clone(&known.content),
            _ => {
                let known = known.map(|known| known.content).unwrap_or_default();
                Arc::new(self.read_part(tables, database, part, &known)?)
            }
        };
        let (database, part) = (database.to_owned(), part.clone());
        self.parts().keep(Known { database, part, digest, content: Arc::clone(&content) });
        Ok(content)
    }

    fn read_part<T: ReadableTable<&'static [u8], &'static [u8]>>(
        &self,
        tables: &Tables<T>,
        database: &str,
        part: &Part,
        known: &PartContent,
    ) -> Result<PartContent, Error> {
        let mut content = PartContent { buckets: vec![0; BUCKETS], ..PartContent::default() };
        let prefix = key(&[database]);
        for row in tables.states.range(&prefix, Bound::Included(&prefix))? {
            let (key, state) = row?;
            let state: DocumentState = tables.states.decode(&key, &state)?;
            let (_, document) = names_in(&key).ok_or_else(|| tables.states.damaged(&key))?;
            if state.digest == 0 {
                continue;
            }
            let belongs = match known.documents.get(&state.digest) {
                Some(belongs) => *belongs,
                None => {
                    part.names(document) || {
                        let fields = self.last_fields(tables, database, document, state)?;
                        part.has(document, &fields)
                    }
                }
            };
            content.documents.insert(state.digest, belongs);
            if belongs {
                content.digest ^= state.digest;
                content.buckets[usize::from(bucket(document))] ^= state.digest as u64;
            }
        }
        Ok(content)
    }

    /// The fields of a document; the last that it had if it was deleted.
    fn last_fields<T: ReadableTable<&'static [u8], &'static [u8]>>(
        &self,
        tables: &Tables<T>,
        database: &str,
        document: &str,
        state: DocumentState,
    ) -> Result<Map<String, Value>, Error> {
        let key = key(&[database, document]);
        if let Some(record) = tables.documents.get(&key)?.filter(|_| state.live) {
            let entry = Entry::read(&record, document);
            return Ok(entry.ok_or_else(|| tables.documents.damaged(&key))?.fields());
        }
        let changes = tables.changes_of(database, document)?.into_iter().map(SignedChange::read);
        let changes = changes.collect::<Result<_, _>>()?;
        Ok(Document::new(changes, Arc::default()).content(self.schema()).fields())
    }
}
