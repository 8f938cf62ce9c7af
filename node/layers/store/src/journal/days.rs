//! The entries of a series on this node's disk: a file of lines for each day, and its index.
//!
//! Everything here waits for the disk, so it runs on the log's thread. Steps that could take long
//! do a part of the work and say whether more is left, so that nothing else waits for long.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use fipple_cluster::net::{BoxStorage, Clock, Disk, Host};
use fipple_cluster::planted::{Bugs, Planted};
use serde_json::{Map, Value};

use super::audit::Audits;
use super::calendar::day_of;
use super::day_file::{self, Backwards};
use super::head::{Head, Identity, PROVISIONAL};
use super::index::{DayIndex, Row};
use super::listing::Listing;
use super::lookup::Lookup;
use super::series::Series;
use super::terms::{self, CallTerms};

/// Days without an index whose entries are kept in memory to recognize duplicates: 40 bytes for
/// each. Nearly all entries are about today or yesterday.
const KNOWN_DAYS: usize = 3;

/// Indexes that are open at a time. Each takes a megabyte and an open file.
const OPEN_INDEXES: usize = 8;

/// How much is added to an index at once, in bytes: some 100 lines, which take 20 ms.
const INDEXED_BYTES: usize = 64 * 1024;

/// How much is copied to another node at once, in bytes. A message between nodes can have a
/// megabyte.
pub(super) const COPIED_BYTES: usize = 512 * 1024;

/// How much of the latest day is copied again after a start. What a node had stored last before it
/// was killed may have no copy, and live events have no other source.
const COPIED_AGAIN_BYTES: u64 = 256 * 1024;

/// All files of a series.
pub(super) struct Days {
    pub(super) series: Series,
    pub(super) audits: Audits,
    pub(super) disk: Arc<dyn Disk>,
    clock: Arc<dyn Clock>,
    call_terms: CallTerms,
    /// Whether this node keeps indexes. Edges have small files, and read through them.
    has_indexes: bool,
    /// None until it has been read.
    listing: Option<Listing>,
    /// By day, for days without an index.
    known: BTreeMap<u32, Known>,
    /// The one that was used last comes last.
    indexes: VecDeque<(u32, DayIndex)>,
    /// How long the lines of each day were when its index covered them, so that nobody has to open
    /// it to find that out.
    indexed: BTreeMap<u32, u64>,
    /// The number of the latest entry.
    last_number: u64,
    /// The same for each day that got entries since this node was started.
    newest: BTreeMap<u32, u64>,
    started_ms: u64,
    /// Whether a file has been found damaged since the log last asked.
    pub(super) has_new_damage: bool,
    bugs: Bugs,
}

/// What an index is needed for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Access {
    Read,
    Write,
}

/// The entries of one day, with the mark of each.
struct Known {
    marks: BTreeMap<Identity, u64>,
    reader: Backwards,
}

/// Entries as they are on the disk.
#[derive(Debug, Default)]
pub(super) struct Appended {
    /// Where the first of them starts.
    pub(super) start: u64,
    pub(super) lines: Vec<String>,
    /// How many of them were not there before.
    pub(super) added: usize,
}

/// Entries that may have no copy on another node.
pub(super) struct Uncopied {
    day: u32,
    start: u64,
    next: u64,
    pub(super) lines: Vec<String>,
}

impl Days {
    pub(super) fn new(host: &Host, series: Series, call_terms: CallTerms) -> Self {
        Self {
            series,
            audits: Audits::new(host, series),
            disk: host.disk.clone(),
            clock: host.clock.clone(),
            call_terms,
            has_indexes: false,
            listing: None,
            known: BTreeMap::new(),
            indexes: VecDeque::new(),
            indexed: BTreeMap::new(),
            last_number: 0,
            newest: BTreeMap::new(),
            started_ms: host.clock.unix_ms(),
            has_new_damage: false,
            bugs: host.bugs(),
        }
    }

    /// From now on keeps an index of each day.
    pub(super) fn keep_indexes(&mut self) {
        self.has_indexes = true;
    }

    fn listing(&mut self) -> io::Result<&mut Listing> {
        if self.listing.is_none() {
            let today = day_of(self.clock.unix_ms());
            self.listing = Some(Listing::load(&*self.disk, self.series, today)?);
        }
        Ok(self.listing.get_or_insert_default())
    }

    /// Changes the listing in memory if the disk accepts the change.
    fn change_listing(&mut self, change: impl FnOnce(&mut Listing)) -> io::Result<()> {
        let before = self.listing()?.clone();
        let mut listing = before.clone();
        change(&mut listing);
        if listing != before {
            listing.save(&*self.disk, self.series)?;
            self.listing = Some(listing);
        }
        Ok(())
    }

    pub(super) fn open(&self, day: u32) -> io::Result<BoxStorage> {
        self.disk.open_storage(&self.series.lines(day))
    }

    /// All days that have entries, the first first.
    pub(super) fn all(&mut self) -> io::Result<Vec<u32>> {
        Ok(self.listing()?.days.iter().copied().collect())
    }

    /// The latest day up to `last` that has entries.
    pub(super) fn latest(&mut self, last: u32) -> io::Result<Option<u32>> {
        Ok(self.listing()?.days.range(..=last).next_back().copied())
    }

    /// The days that may have entries with a higher number.
    pub(super) fn changed_after(&mut self, number: u64) -> io::Result<Vec<u32>> {
        let (is_older, newest) = (number < self.started_ms, self.newest.clone());
        let has_new =
            |day: &u32| is_older || newest.get(day).is_some_and(|latest| *latest > number);
        Ok(self.listing()?.days.iter().copied().filter(has_new).collect())
    }

    /// The number of the latest call record, or the present. Later ones get higher numbers.
    pub(super) fn close_numbers(&mut self) -> u64 {
        self.last_number = self.clock.unix_ms().max(self.last_number);
        self.last_number
    }

    /// Gives all later entries higher numbers than this one.
    pub(super) fn number_above(&mut self, number: u64) {
        self.last_number = self.last_number.max(number);
    }

    /// A reader for a day's entries.
    pub(super) fn reader(&self, day: u32) -> io::Result<Backwards> {
        Ok(Backwards::new(self.open(day)?.len()?))
    }

    /// Reads a part of a day's entries, the last first.
    pub(super) fn read_part(
        &self,
        day: u32,
        reader: &mut Backwards,
        take: impl FnMut(&str),
    ) -> io::Result<()> {
        reader.read_part(&self.open(day)?, take)
    }

    /// Does a part of what is needed to find a day's entries and to recognize duplicates: adds
    /// lines to the index or, without one, reads them. Returns whether that was the last part.
    pub(super) fn learn(&mut self, day: u32) -> io::Result<bool> {
        let has_entries = self.listing()?.days.contains(&day);
        if self.has_indexes {
            let length = if has_entries { self.open(day)?.len()? } else { 0 };
            if let Some(is_done) = self.add_to_index(day, length)? {
                return Ok(is_done);
            }
        }
        if !self.known.contains_key(&day) {
            let reader = if has_entries { self.reader(day)? } else { Backwards::new(0) };
            if self.known.len() >= KNOWN_DAYS {
                self.known.pop_first();
            }
            self.known.insert(day, Known { marks: BTreeMap::new(), reader });
        }
        let Some(mut known) = self.known.remove(&day) else { return Ok(true) };
        let (mut last_number, mut read) = (self.last_number, Ok(()));
        if !known.reader.is_done() {
            read = self.read_part(day, &mut known.reader, |line| {
                let Some(head) = Head::read(line) else { return };
                last_number = last_number.max(head.number);
                let mark = known.marks.entry(head.identity).or_default();
                *mark = head.mark.max(*mark);
            });
        }
        self.last_number = last_number;
        let is_done = known.reader.is_done();
        self.known.insert(day, known);
        read.map(|()| is_done)
    }

    /// Adds the next lines of a day to its index. Returns whether they were the last; none if the
    /// index cannot be used.
    fn add_to_index(&mut self, day: u32, length: u64) -> io::Result<Option<bool>> {
        if self.indexed.get(&day) == Some(&length) {
            return Ok(Some(true));
        }
        let Some(done) = self.with_index(day, |index| Ok(index.done())) else { return Ok(None) };
        if done > length {
            self.rewritten(day)?;
            return Ok(Some(false));
        }
        if done == length {
            self.indexed.insert(day, length);
            return Ok(Some(true));
        }
        let mut rows = Vec::new();
        let next = day_file::read_places(&self.open(day)?, done, INDEXED_BYTES, |place, line| {
            let Some(head) = Head::read(line) else { return };
            self.last_number = self.last_number.max(head.number);
            let words = terms::of(self.series, &head, line, self.call_terms);
            rows.push(Row { place, head, words });
        })?;
        if self.bugs.has(Planted::IndexAhead) {
            self.use_index(day, Access::Write, |index| index.note_early(next));
        }
        let added = self.use_index(day, Access::Write, |index| index.add(&rows, next));
        Ok(added.map(|()| next == length))
    }

    /// Reads the index of a day. None if the node has no usable one: then entries are
    /// found by reading all lines.
    pub(super) fn with_index<T>(
        &mut self,
        day: u32,
        work: impl FnOnce(&mut DayIndex) -> io::Result<T>,
    ) -> Option<T> {
        self.use_index(day, Access::Read, work)
    }

    /// Takes an index out of those that are open, or opens it.
    fn take_index(&mut self, day: u32, access: Access) -> io::Result<DayIndex> {
        let position = self.indexes.iter().position(|(open, _)| *open == day);
        let open = position.and_then(|position| self.indexes.remove(position));
        let fits = |index: &DayIndex| access == Access::Read || index.is_writable();
        if let Some(index) = open.map(|(_, index)| index).filter(fits) {
            return Ok(index);
        }
        let file = || self.disk.open_storage(&self.series.index(day));
        match access {
            Access::Read => DayIndex::open_to_read(file()?).or_else(|_| DayIndex::open(file()?)),
            Access::Write => DayIndex::open(file()?),
        }
    }

    /// Keeps an index open. That of the latest day stays, however many a search needs.
    fn put_index(&mut self, day: u32, index: DayIndex) {
        if self.indexes.len() >= OPEN_INDEXES {
            let latest = self.indexes.iter().map(|(open, _)| *open).max();
            let unused = self.indexes.iter().position(|(open, _)| Some(*open) != latest);
            self.indexes.remove(unused.unwrap_or_default());
        }
        self.indexes.push_back((day, index));
    }

    fn use_index<T>(
        &mut self,
        day: u32,
        access: Access,
        work: impl FnOnce(&mut DayIndex) -> io::Result<T>,
    ) -> Option<T> {
        if !self.has_indexes {
            return None;
        }
        // redb trusts the structure of its file, and panics where a disk has changed it.
        let done = catch_unwind(AssertUnwindSafe(|| {
            let mut index = self.take_index(day, access)?;
            let done = work(&mut index)?;
            self.put_index(day, index);
            Ok::<_, io::Error>(done)
        }));
        let problem = match done {
            Ok(Ok(done)) => return Some(done),
            Ok(Err(error)) => error.to_string(),
            Err(_panic) => "its structure makes no sense".to_owned(),
        };
        let file = self.series.index(day);
        tracing::warn!(file, problem, "rebuilding an unusable log index");
        if let Err(error) = self.discard_index(day) {
            // Lists take longer without indexes, but nothing is missing.
            tracing::error!(file, %error, "the log has no indexes until the disk recovers");
            self.has_indexes = false;
            self.indexes.clear();
        }
        None
    }

    /// Empties the index of a day. It is rebuilt from the lines.
    fn discard_index(&mut self, day: u32) -> io::Result<()> {
        self.indexes.retain(|(open, _)| *open != day);
        self.indexed.remove(&day);
        let file = self.disk.open_storage(&self.series.index(day))?;
        file.set_len(0)?;
        file.sync_data()
    }

    /// Forgets all that was derived from a day's file, because lines have moved or are gone.
    pub(super) fn rewritten(&mut self, day: u32) -> io::Result<()> {
        self.known.remove(&day);
        if self.has_indexes {
            self.discard_index(day)?;
        }
        self.audits.forget(day)?;
        self.change_listing(|listing| {
            listing.uncopied.entry(day).and_modify(|start| *start = 0);
        })
    }

    /// Does something with the index of a day if it covers all lines.
    pub(super) fn with_complete_index<T>(
        &mut self,
        day: u32,
        work: impl FnOnce(&mut DayIndex) -> io::Result<T>,
    ) -> io::Result<Option<T>> {
        let length = self.open(day)?.len()?;
        let is_complete = self.with_index(day, |index| Ok(index.done() == length));
        Ok(if is_complete == Some(true) { self.with_index(day, work) } else { None })
    }

    /// Does something with the index of a day, which is first completed or, if it turns out to be
    /// damaged, rebuilt. None if this node has no indexes.
    pub(super) fn with_rebuilt_index<T>(
        &mut self,
        day: u32,
        mut work: impl FnMut(&mut DayIndex) -> io::Result<T>,
    ) -> io::Result<Option<T>> {
        while !self.learn(day)? {}
        if let Some(done) = self.with_complete_index(day, &mut work)? {
            return Ok(Some(done));
        }
        while !self.learn(day)? {}
        self.with_complete_index(day, work)
    }

    /// The marks of a day's entries, if they have been read into memory.
    pub(super) fn known_marks(&self, day: u32) -> Option<&BTreeMap<Identity, u64>> {
        self.known.get(&day).map(|known| &known.marks)
    }

    /// Stores the entries of a day, except those that are there already. They are on the disk when
    /// this returns.
    pub(super) fn append(
        &mut self,
        day: u32,
        entries: Vec<Map<String, Value>>,
    ) -> io::Result<Appended> {
        while !self.learn(day)? {}
        let mut new_lines = Vec::new();
        let mut added = BTreeMap::new();
        let mut appended = Appended { start: u64::MAX, lines: Vec::new(), added: 0 };
        let mut number = self.last_number;
        for mut entry in entries {
            let mut line = Value::Object(entry.clone()).to_string();
            let Some(head) = Head::read(&line).filter(|_| line.len() < day_file::ENTRY_MAX_BYTES)
            else {
                tracing::error!(
                    length = line.len(),
                    "an entry of the log is malformed or too long"
                );
                continue;
            };
            if added.get(&head.identity).is_some_and(|mark| *mark >= head.known_from) {
                continue;
            }
            if let Lookup::Found { mark, stored } = self.look_up_patiently(day, &head.identity)?
                && mark >= head.known_from
            {
                let (place, line) = stored.unwrap_or((0, line));
                appended.start = appended.start.min(place);
                appended.lines.push(line);
                continue;
            }
            let (own_number, unit) = match self.series {
                Series::Calls => ("stored_at_ms", 1),
                Series::Log | Series::Queue => ("number", 1_000),
            };
            // Copies keep the number that the first node has given them, except of call records.
            if self.series == Series::Calls || head.number == 0 {
                number = (self.clock.unix_ms() * unit).max(number + 1);
                entry.insert(own_number.to_owned(), number.into());
                line = Value::Object(entry).to_string();
            }
            new_lines.push(line.clone());
            appended.lines.push(line);
            added.insert(head.identity, head.mark);
        }
        if added.is_empty() {
            return Ok(appended);
        }
        appended.added = added.len();
        self.add_day(day)?;
        let start = day_file::append(&self.open(day)?, &new_lines)?;
        appended.start = appended.start.min(start);
        self.last_number = number;
        self.newest.insert(day, number);
        if let Some(known) = self.known.get_mut(&day) {
            known.marks.extend(added);
        }
        while !self.learn(day)? {}
        Ok(appended)
    }

    /// Creates the files of a day, if possible from those that are no longer needed: the data
    /// directory has no way to delete files.
    fn add_day(&mut self, day: u32) -> io::Result<()> {
        if self.listing()?.days.contains(&day) {
            return Ok(());
        }
        let expired = self.listing()?.expired.last().copied();
        self.change_listing(|listing| {
            listing.days.insert(day);
            listing.expired.pop();
        })?;
        if let Some(expired) = expired.filter(|expired| *expired != day) {
            // If this fails, opening the file creates it.
            let _ = self.disk.rename(&self.series.lines(expired), &self.series.lines(day));
            if self.has_indexes && !self.indexes.iter().any(|(open, _)| *open == day) {
                let _ = self.disk.rename(&self.series.index(expired), &self.series.index(day));
            }
        }
        Ok(())
    }

    /// Whether a leg has a record, on whatever day it ended.
    pub(super) fn knows_leg(
        &mut self,
        uuid: &str,
        created_at_ms: u64,
        ended_at_ms: u64,
    ) -> io::Result<bool> {
        // The switch's clock may have been set back during the leg.
        let created_at_ms = created_at_ms.min(ended_at_ms);
        // The end of a leg that was lost is only known roughly.
        let days = day_of(created_at_ms)..=day_of(ended_at_ms).saturating_add(1);
        let days: Vec<_> = self.listing()?.days.range(days).copied().collect();
        let identity = md5::compute(uuid).0;
        for day in days {
            while !self.learn(day)? {}
            if let Lookup::Found { mark, .. } = self.look_up_patiently(day, &identity)?
                && (mark >= created_at_ms || mark == PROVISIONAL)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Deletes the entries of all days before `first`.
    pub(super) fn expire(&mut self, first: u32) -> io::Result<()> {
        let old: Vec<_> = self.listing()?.days.range(..first).copied().collect();
        old.into_iter().try_for_each(|day| self.remove(day))
    }

    /// Deletes a day's entries. This needs no free space.
    pub(super) fn remove(&mut self, day: u32) -> io::Result<()> {
        let file = self.open(day)?;
        file.set_len(0)?;
        file.sync_data()?;
        self.rewritten(day)?;
        self.newest.remove(&day);
        self.change_listing(|listing| {
            listing.uncopied.remove(&day);
            if listing.days.remove(&day) {
                listing.expired.push(day);
            }
        })
    }

    pub(super) fn is_copied(&mut self, day: u32) -> io::Result<bool> {
        Ok(!self.listing()?.uncopied.contains_key(&day))
    }

    /// Whether a reader's places in a day's file are stale. Updates what it has `seen`.
    pub(super) fn has_moved(&mut self, day: u32, seen: &mut u64) -> io::Result<bool> {
        let generation = self.audits.of(day)?.generation;
        Ok(std::mem::replace(seen, generation) != generation)
    }

    /// Notes that a day's entries from `start` on may have no copy on another node.
    pub(super) fn mark_uncopied(&mut self, day: u32, start: u64) -> io::Result<()> {
        self.change_listing(|listing| {
            let first = listing.uncopied.entry(day).or_insert(start);
            *first = start.min(*first);
        })
    }

    /// Notes that the latest entries may have no copy, because the node was killed before it could
    /// make one.
    pub(super) fn mark_latest_uncopied(&mut self) -> io::Result<()> {
        let Some(day) = self.latest(u32::MAX)? else { return Ok(()) };
        let length = self.open(day)?.len()?;
        self.mark_uncopied(day, length.saturating_sub(COPIED_AGAIN_BYTES))
    }

    /// The next entries that may have no copy.
    pub(super) fn uncopied(&mut self) -> io::Result<Option<Uncopied>> {
        while let Some((&day, &start)) = self.listing()?.uncopied.last_key_value() {
            let file = self.open(day)?;
            if start < file.len()? {
                let (lines, next) = day_file::read_from(&file, start, COPIED_BYTES)?;
                return Ok(Some(Uncopied { day, start, next, lines }));
            }
            self.change_listing(|listing| {
                listing.uncopied.remove(&day);
            })?;
        }
        Ok(None)
    }

    /// Notes that these entries have a copy now.
    pub(super) fn copied(&mut self, copied: &Uncopied) -> io::Result<()> {
        self.change_listing(|listing| {
            if let Some(start) = listing.uncopied.get_mut(&copied.day)
                && *start == copied.start
            {
                *start = copied.next;
            }
        })
    }
}
