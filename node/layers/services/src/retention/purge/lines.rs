//! Removes expired and erased lines from this node's log.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_cluster::is_dated;
use fipple_store::journal::{OwnDay, Series, day_of, start_of};
use fipple_store::retention::{Book, Rules};
use serde::{Deserialize, Serialize};

use super::progress::Mark;
use super::{Purge, State};

/// After how many days a file is read again anyway. An account may have got another parent.
const RECHECK_DAYS: u32 = 30;

/// The files that have been read, so that a round reads only what is new or due.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Checked {
    /// See [`Rules::version`].
    version: String,
    files: BTreeMap<String, File>,
}

#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
struct File {
    /// How much of it has been read.
    bytes: u64,
    /// The day on which the first of these lines expires.
    due: u32,
    /// Whether expired lines wait for their totals.
    is_waiting: bool,
    /// When a file from an unset clock was first seen. Its age counts from then.
    seen: Option<u32>,
}

impl Purge {
    pub(super) async fn purge_lines(&self, rules: &Rules, state: &mut State) -> Result<(), Error> {
        let is_ordered = state.lines.pending(rules.orders()).iter().any(|order| !order.is_audio());
        if !is_ordered && rules.now_ms.is_none() {
            state.lines = Mark::of(rules.orders());
            return Ok(());
        }
        let (days, Checked { version, files }) = (self.log.own_days().await?, &mut state.checked);
        let names: BTreeSet<_> = days.iter().map(|own| own.name.clone()).collect();
        files.retain(|name, _| names.contains(name));
        if !files.is_empty() && *version != rules.version() {
            files.values_mut().for_each(|file| file.due = 0);
        }
        let mut outcome = Ok(());
        for own in &days {
            // An edge may have dated these lines before its clock was set.
            if !is_ordered && !own.is_copied && !self.is_full_member() {
                continue;
            }
            let known = files.get(&own.name).copied();
            let mut file = known.unwrap_or_default();
            let is_old = own.series != Series::Queue && rules.is_due(rules.earliest_due(own.day));
            let is_due = known.is_some() && rules.is_due(file.due)
                || file.is_waiting && self.may_finish(own);
            if is_ordered || is_due || own.bytes < file.bytes {
                file = File { seen: file.seen, ..File::default() };
            } else if !is_old || known.is_some() && own.bytes == file.bytes {
                continue;
            }
            match self.purge_day(rules, own, file).await {
                Ok(file) => _ = files.insert(own.name.clone(), file),
                Err(error) => outcome = Err(error),
            }
        }
        if !files.is_empty() {
            *version = rules.version();
        }
        outcome.map(|()| state.lines = Mark::of(rules.orders()))
    }

    /// Whether expired charges can go. An edge leaves the totals to those who have its copies.
    fn may_finish(&self, own: &OwnDay) -> bool {
        if self.is_full_member() { self.can_close() } else { own.is_copied }
    }

    /// Reads the rest of a file, and rewrites it if anything has to go.
    async fn purge_day(&self, rules: &Rules, own: &OwnDay, mut file: File) -> Result<File, Error> {
        let today = rules.now_ms.map(day_of);
        let mut day = own.day;
        if !is_dated(start_of(day)) {
            file.seen = file.seen.or(today);
            day = file.seen.unwrap_or(u32::MAX);
        }
        if file.bytes == 0 {
            file.due = today.map_or(0, |today| today.saturating_add(RECHECK_DAYS));
        }
        let (mut books, mut is_changed) = (BTreeSet::new(), own.bytes == 0);
        while file.bytes < own.bytes {
            let (lines, next) = self.log.own_lines(own, file.bytes).await?;
            for line in &lines {
                let fate = rules.fate(line, day);
                is_changed |= fate.rest.as_deref() != Some(line.as_str());
                file.due = file.due.min(fate.due.unwrap_or(u32::MAX));
                books.extend(fate.awaits);
            }
            file.bytes = if next > file.bytes { next } else { own.bytes };
        }
        let closed = self.close_all(&books, own).await;
        file.is_waiting |= closed != books;
        if is_changed || !closed.is_empty() {
            let rules = rules.clone();
            let keep = move |line: &str| {
                let fate = rules.fate(line, day);
                let is_closed = fate.awaits.is_some_and(|book| closed.contains(&book));
                fate.rest.filter(|_| !is_closed).map(String::from)
            };
            self.log.rewrite(own, Box::new(keep)).await?;
            // The next round reads what is left, and whatever was added meanwhile.
            file.bytes = 0;
        }
        Ok(file)
    }

    async fn close_all(&self, books: &BTreeSet<Book>, own: &OwnDay) -> BTreeSet<Book> {
        let mut closed = BTreeSet::new();
        for book in books {
            if !self.may_finish(own) {
                break;
            }
            match if self.is_full_member() { self.close(book, own.day).await } else { Ok(true) } {
                Ok(true) => _ = closed.insert(book.clone()),
                Ok(false) => break,
                Err(error) => {
                    tracing::warn!(%error, "cannot store the totals of expired charges, retrying");
                    if !self.cluster.can_store(self.cluster.local()) {
                        // On a full disk, this is the only room that the totals can get.
                        let _retried = self.log.drop_index(own).await;
                        break;
                    }
                }
            }
        }
        closed
    }
}
