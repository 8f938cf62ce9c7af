//! The one filter for erased and expired lines. Every write and every read passes it.

use std::sync::Arc;

use fipple_cluster::net::Locked;

use super::Log;
use super::copies::{Fields, read_fields};

/// Knows what must not be kept. The log itself knows neither accounts nor callers.
pub trait Sieve: Send + Sync {
    /// False while [`Sieve::sift`] would change nothing.
    fn is_active(&self) -> bool;

    /// What is left of a line. An anonymized line keeps its identity and its mark.
    fn sift(&self, line: String) -> Option<String>;

    /// Whether this node is about to delete a line, if only because of its own `record_days`.
    fn is_outdated(&self, line: &str) -> bool;
}

impl Log {
    pub(crate) fn sift_by(&self, sieve: Arc<dyn Sieve>) {
        *self.inner.sieve.locked() = Some(sieve);
    }

    fn sieve(&self) -> Option<Arc<dyn Sieve>> {
        self.inner.sieve.locked().clone()
    }

    /// See [`Sieve::sift`].
    pub(crate) fn sift_all(&self, lines: impl IntoIterator<Item = String>) -> Vec<String> {
        match self.sieve().filter(|sieve| sieve.is_active()) {
            Some(sieve) => lines.into_iter().filter_map(|line| sieve.sift(line)).collect(),
            None => lines.into_iter().collect(),
        }
    }

    pub(super) fn sift_fields(&self, entries: Vec<Fields>) -> Vec<Fields> {
        if !self.sieve().is_some_and(|sieve| sieve.is_active()) {
            return entries;
        }
        let lines = entries.into_iter().map(|fields| serde_json::Value::Object(fields).to_string());
        read_fields(&self.sift_all(lines)).collect()
    }

    /// See [`Sieve::is_outdated`].
    pub fn is_outdated(&self, line: &str) -> bool {
        self.sieve().is_some_and(|sieve| sieve.is_outdated(line))
    }
}
