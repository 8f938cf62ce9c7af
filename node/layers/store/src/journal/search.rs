//! Finds entries on this node's disk, and merges what several nodes have found.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;
use std::{fmt, io};

use minicbor::{Decode, Encode};

use super::calendar::{day_of, start_of};
use super::day_file::{Backwards, PART_BYTES};
use super::days::Days;
use super::entry::Kind;
use super::head::Head;
use super::index::{EVERYBODY, Spot, scope_of};
use super::series::Series;
use super::terms::{self, CallTerms, Term};

/// How many entries one answer can have: about 700 KB of call records.
pub const PAGE_MAX: u32 = 1_000;

/// How many bytes of entries one answer can have. A message between nodes can have a megabyte.
pub(super) const ANSWER_BYTES: usize = 768 * 1024;

/// How many bytes are read for one page without an index, apart from the last day. An account with
/// few calls would otherwise keep the disk busy for seconds. The page is shorter then, and the next
/// one goes on.
const SCANNED_BYTES: u64 = 64 * 1024 * 1024;

/// How many lines are read at once by way of an index, which takes some 10 ms.
const LINES_PER_STEP: usize = 1_000;

/// How many rows of words with the same beginning are sorted. If a day has more, all its entries
/// are read instead.
const BEGINNINGS_MAX: usize = 100_000;

/// The place of an entry in lists, which are sorted by time.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Key {
    /// When it happened, in Unix milliseconds. Of a leg, when it ended.
    #[n(0)]
    pub at_ms: u64,
    /// The entry's ID, or the leg's UUID.
    #[n(1)]
    pub id: String,
}

impl Key {
    /// The place after every entry.
    pub fn end() -> Self {
        Self { at_ms: u64::MAX, id: String::new() }
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.at_ms, self.id)
    }
}

impl FromStr for Key {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (at_ms, id) = text.split_once('-').ok_or(())?;
        Ok(Self { at_ms: at_ms.parse().map_err(|_| ())?, id: id.to_owned() })
    }
}

/// What to look for. Lists start with what happened last.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Search {
    /// Only this account's entries.
    #[n(0)]
    pub account: Option<String>,
    /// Only the first leg of each call.
    #[n(1)]
    pub calls_only: bool,
    /// Only entries of this time or later, in Unix milliseconds.
    #[n(2)]
    pub since_ms: u64,
    /// Only entries after this one in the list.
    #[n(3)]
    pub before: Key,
    /// At most so many.
    #[n(4)]
    pub limit: u32,
    /// Entries of this kind; none for call records. Releases that know only call records ignore
    /// this and the following fields, so the asking node filters their results again.
    #[n(5)]
    pub kind: Option<String>,
    /// Only entries that have a word of each of these lists. The first should be the rarest.
    #[n(6)]
    #[cbor(default)]
    pub terms: Vec<Vec<Term>>,
    /// The account whose turn it takes, if that one looks among the entries of all.
    #[n(7)]
    pub asker: Option<String>,
    /// Asks only full members, which have copies of the edges' entries. For searches that repeat:
    /// an edge has no index, and would read the whole day each time.
    #[cbor(skip)]
    pub spares_edges: bool,
}

impl Search {
    /// Everything of an account, or of all.
    pub fn all(account: Option<String>) -> Self {
        Self {
            account,
            calls_only: false,
            since_ms: 0,
            before: Key::end(),
            limit: PAGE_MAX,
            kind: None,
            terms: Vec::new(),
            asker: None,
            spares_edges: false,
        }
    }

    pub(super) fn series(&self) -> Series {
        if self.kind.is_some() { Series::Log } else { Series::Calls }
    }

    /// Whether a line is looked for.
    fn fits(&self, line: &str, call_terms: CallTerms) -> Option<Key> {
        let mut head = Head::read(line)?;
        // A customer and its resellers each have such an entry for the same leg.
        if self.account.is_none() && [Kind::Booking.name(), Kind::Tax.name()].contains(&&*head.kind)
        {
            head.key.id = format!("{}!{}", head.key.id, head.account);
        }
        let words = || terms::of(self.series(), &head, line, call_terms);
        let is_wanted = self.account.as_ref().is_none_or(|account| *account == head.account)
            && self.kind.as_deref().unwrap_or_default() == head.kind
            && head.key.at_ms >= self.since_ms
            && head.key < self.before
            && (head.is_call || !self.calls_only)
            && (self.terms.is_empty() || terms::fit(&self.terms, &words()));
        is_wanted.then_some(head.key)
    }
}

/// What a node has found.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub struct Found {
    /// The entries as lines of JSON.
    #[n(0)]
    pub lines: Vec<String>,
    /// How far down the list it has looked; none if that was all.
    #[n(1)]
    pub floor: Option<Key>,
}

/// Finds the entries of an account by its text, which is faster than reading each line. Quotes in
/// other texts are escaped, so nobody can imitate it.
pub(super) fn mark_of(account: Option<&String>) -> String {
    account
        .map(|account| format!("\"account\":{}", serde_json::Value::from(account.as_str())))
        .unwrap_or_default()
}

/// A search that is under way.
pub(super) struct Scan {
    search: Search,
    /// Texts that a line has if it fits: looking for them is faster than parsing it.
    marks: [String; 2],
    /// The day that is being searched.
    day: Option<u32>,
    generation: u64,
    /// Where its index goes on; none if the day is read without one.
    cursor: Option<Spot>,
    reader: Backwards,
    read_bytes: u64,
    found: BTreeMap<Key, String>,
    call_terms: CallTerms,
}

impl Scan {
    pub(super) fn new(search: Search, call_terms: CallTerms) -> Self {
        let search = Search { limit: search.limit.clamp(1, PAGE_MAX), ..search };
        let kind = search.kind.as_deref().filter(|kind| !kind.is_empty());
        let kind = kind.map(|kind| format!("\"kind\":{}", serde_json::Value::from(kind)));
        let marks = [mark_of(search.account.as_ref()), kind.unwrap_or_default()];
        Self {
            search,
            marks,
            day: None,
            generation: 0,
            cursor: None,
            reader: Backwards::new(0),
            read_bytes: 0,
            found: BTreeMap::new(),
            call_terms,
        }
    }

    /// Does the next part. Returns what was found once that is all.
    pub(super) fn step(&mut self, days: &mut Days) -> io::Result<Option<Found>> {
        if self.reader.is_done() && self.cursor.is_none() {
            let is_full = self.found.len() >= self.search.limit as usize;
            if is_full || self.read_bytes >= SCANNED_BYTES {
                return Ok(Some(self.end(self.day.map(start_of))));
            }
            let last = match self.day {
                Some(day) => day.checked_sub(1),
                None => {
                    let Key { at_ms, id } = &self.search.before;
                    Some(day_of(at_ms.saturating_sub(u64::from(id.is_empty()))))
                }
            };
            let next = last.map(|last| days.latest(last)).transpose()?.flatten();
            let Some(next) = next.filter(|next| *next >= day_of(self.search.since_ms)) else {
                return Ok(Some(self.end(None)));
            };
            self.day = Some(next);
            days.has_moved(next, &mut self.generation)?;
            // Entries of the same millisecond are sorted by their IDs, not by their places.
            let end = (self.search.before.at_ms.saturating_add(1), 0);
            self.cursor = days.with_complete_index(next, |_| Ok(end))?;
            if self.cursor.is_none() {
                self.reader = days.reader(next)?;
            }
        }
        let Some(day) = self.day else { return Ok(None) };
        if days.has_moved(day, &mut self.generation)? {
            (self.cursor, self.reader) = (None, days.reader(day)?);
        }
        if let Some(cursor) = self.cursor {
            self.cursor = self.search_index(days, day, cursor)?;
        } else if !self.reader.is_done() {
            let mut lines = Vec::new();
            days.read_part(day, &mut self.reader, |line| {
                if self.marks.iter().all(|mark| line.contains(mark)) {
                    lines.push(line.to_owned());
                }
            })?;
            lines.into_iter().for_each(|line| self.take(line));
            self.read_bytes += PART_BYTES;
        }
        Ok(None)
    }

    /// Searches a part of a day by way of its index. Returns where to go on, if there is more.
    fn search_index(
        &mut self,
        days: &mut Days,
        day: u32,
        cursor: Spot,
    ) -> io::Result<Option<Spot>> {
        let search = &self.search;
        let scope = search.account.as_ref().map_or(EVERYBODY, |account| scope_of(account));
        let everything = match &search.kind {
            Some(kind) => terms::of_kind(kind),
            None if search.calls_only => terms::CALLS.to_owned(),
            None => terms::LEGS.to_owned(),
        };
        // Only the words of call records are found among those of all accounts.
        let rarest =
            search.terms.first().filter(|_| search.account.is_some() || search.kind.is_none());
        let wanted = rarest.cloned().unwrap_or_else(|| vec![Term::whole(&*everything)]);
        let limit = (search.limit as usize * 2).clamp(100, LINES_PER_STEP);
        let spots = days.with_complete_index(day, |index| {
            let (mut spots, mut floor) = (BTreeSet::new(), (0, 0));
            for term in &wanted {
                let mut own = if term.is_beginning {
                    index.beginning_with((scope, &term.text), BEGINNINGS_MAX)?
                } else {
                    index.before((scope, &term.text), cursor, limit)?
                };
                if term.is_beginning && own.len() >= BEGINNINGS_MAX {
                    own = index.before((scope, &everything), cursor, limit)?;
                }
                if own.len() == limit && !term.is_beginning {
                    floor = floor.max(own.last().copied().unwrap_or_default());
                }
                spots.extend(own.into_iter().filter(|spot| *spot < cursor).map(Reverse));
            }
            Ok((spots, floor))
        })?;
        let Some((spots, floor)) = spots else {
            // The index has just been found damaged. Without it, the day is read from its end.
            self.reader = days.reader(day)?;
            return Ok(None);
        };
        let file = days.open(day)?;
        for (count, Reverse(spot)) in spots.into_iter().enumerate() {
            if spot < floor || count >= LINES_PER_STEP {
                return Ok(Some((spot.0, spot.1 + 1)));
            }
            let is_full = self.found.len() >= self.search.limit as usize;
            let oldest_ms = self.found.first_key_value().map_or(0, |(key, _)| key.at_ms);
            if spot.0 < self.search.since_ms || (is_full && spot.0 < oldest_ms) {
                return Ok(None);
            }
            if let Some((head, line)) = days.indexed_line(day, &file, spot.1)?
                && let Some(is_latest) = days.is_latest(day, &file, spot.1, &head)?
            {
                if is_latest {
                    self.take(line);
                }
            } else {
                // The damage has cost the day its index.
                self.reader = Backwards::new(file.len()?);
                return Ok(None);
            }
        }
        Ok(Some(floor).filter(|floor| *floor > (0, 0)))
    }

    /// Adds a line to what was found, if it belongs there. Only the last entries are kept.
    fn take(&mut self, line: String) {
        if let Some(key) = self.search.fits(&line, self.call_terms) {
            // Without an index, as after a rewrite, earlier revisions are read too.
            let mark = |line: &str| Head::read(line).map(|head| head.mark);
            if self.found.get(&key).is_none_or(|known| mark(known) <= mark(&line)) {
                self.found.insert(key, line);
            }
            if self.found.len() > self.search.limit as usize {
                self.found.pop_first();
            }
        }
    }

    fn end(&mut self, reached_ms: Option<u64>) -> Found {
        let found = std::mem::take(&mut self.found);
        let is_full = found.len() >= self.search.limit as usize;
        let (mut lines, mut bytes, mut last) = (Vec::new(), 0, None);
        for (key, line) in found.into_iter().rev() {
            bytes += line.len();
            if bytes > ANSWER_BYTES {
                return Found { lines, floor: last };
            }
            lines.push(line);
            last = Some(key);
        }
        let reached = reached_ms.map(|at_ms| Key { at_ms, id: String::new() });
        Found { lines, floor: if is_full { last } else { reached } }
    }
}

/// Merges what several nodes have found: the lines, and the place where the next page starts.
pub(super) fn merge(
    search: &Search,
    parts: Vec<Found>,
    call_terms: CallTerms,
) -> (Vec<String>, Option<Key>) {
    // Below this, a node may have more entries that belong in between.
    let floor = parts.iter().filter_map(|part| part.floor.clone()).max();
    let mut entries: BTreeMap<Key, (u64, String)> = BTreeMap::new();
    for line in parts.into_iter().flat_map(|part| part.lines) {
        // Older nodes do not look for words.
        let Some(key) = search.fits(&line, call_terms) else { continue };
        let mark = Head::read(&line).map_or(0, |head| head.mark);
        // Copies of an entry have the same key. The latest revision counts.
        let found = entries.entry(key).or_default();
        if found.1.is_empty() || found.0 < mark {
            *found = (mark, line);
        }
    }
    let is_complete =
        |(key, _): &(Key, (u64, String))| floor.as_ref().is_none_or(|floor| key >= floor);
    let mut entries: Vec<_> = entries.into_iter().rev().take_while(is_complete).collect();
    let limit = search.limit.clamp(1, PAGE_MAX) as usize;
    let is_cut = entries.len() > limit;
    entries.truncate(limit);
    let next = if is_cut { entries.last().map(|(key, _)| key.clone()) } else { floor };
    (entries.into_iter().map(|(_, (_, line))| line).collect(), next)
}
