//! The documents that have changed lately, in all databases.

use std::collections::VecDeque;
use std::sync::MutexGuard;

use fipple_cluster::net::Locked;

use super::{Documents, Inner};

/// How many changes are remembered, at about 100 bytes each. A reader that has missed more rereads
/// everything: a bulk import is that large, daily work is not.
pub(crate) const LATELY_CHANGED: usize = 4_096;

/// The last changes. They are counted from the start of the node.
#[derive(Default)]
pub(super) struct Lately {
    count: u64,
    places: VecDeque<(String, String)>,
}

impl Lately {
    /// Adds a change.
    pub(super) fn note(&mut self, database: &str, document: &str) {
        if self.places.len() == LATELY_CHANGED {
            self.places.pop_front();
        }
        self.places.push_back((database.to_owned(), document.to_owned()));
        self.count += 1;
    }

    /// Makes every reader start again.
    pub(super) fn forget(&mut self) {
        self.places.clear();
        self.count += 1;
    }

    fn since(&self, count: u64) -> Option<Vec<(String, String)>> {
        let missed = usize::try_from(self.count.checked_sub(count)?).ok()?;
        let first = self.places.len().checked_sub(missed)?;
        Some(self.places.range(first..).cloned().collect())
    }
}

impl Documents {
    /// The databases and names of the documents that have changed since an earlier call, and the
    /// number for the next call. `None` instead of the names if there were too many, or if there
    /// was no earlier call.
    pub fn changed_since(&self, count: Option<u64>) -> (u64, Option<Vec<(String, String)>>) {
        let lately = self.inner.lately();
        (lately.count, count.and_then(|count| lately.since(count)))
    }

    /// Whether a database may have changed since the last call with this `count`.
    pub fn has_changed(&self, database: &str, count: &mut Option<u64>) -> bool {
        let (latest, places) = self.changed_since(*count);
        *count = Some(latest);
        places.is_none_or(|places| places.iter().any(|(changed, _)| changed == database))
    }
}

impl Inner {
    pub(super) fn lately(&self) -> MutexGuard<'_, Lately> {
        self.lately.locked()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_has_missed_too_much_starts_again() {
        let mut lately = Lately::default();
        assert_eq!(lately.since(0), Some(Vec::new()));
        for number in 0..LATELY_CHANGED {
            lately.note("a", &number.to_string());
        }
        assert_eq!(lately.since(0).unwrap().len(), LATELY_CHANGED);
        lately.note("a", "last");
        assert_eq!(lately.since(0), None);
        let last = [("a".to_owned(), "last".to_owned())];
        assert_eq!(lately.since(LATELY_CHANGED as u64).unwrap(), last);
        assert_eq!(lately.since(9_999), None, "the number is of another run");
    }
}
