//! Follows new call records, in the order in which each node stores them.

use std::collections::BTreeMap;
use std::io;

use fipple_cluster::net::BoxStorage;
use minicbor::{Decode, Encode};

use super::day_file::{LINE_MAX_BYTES, line_at, next_line, read_places};
use super::days::Days;
use super::head::Head;
use super::search::{ANSWER_BYTES, PAGE_MAX, mark_of};

/// How much of a file is read at once: some 400 records. Other work waits for the disk meanwhile.
const PART_BYTES: usize = 256 * 1024;

/// How close to the first new record the search in a file comes before it reads on, in bytes.
const NEAR_BYTES: u64 = 4 * 1024;

/// What to look for in order to follow new records.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct News {
    /// Only this account's records.
    #[n(0)]
    pub account: Option<String>,
    /// Only records that were stored after this time, in Unix milliseconds.
    #[n(1)]
    pub after_ms: u64,
}

/// New records on a node, in the order in which it has stored them.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub struct Heard {
    /// The records as lines of JSON.
    #[n(0)]
    pub lines: Vec<String>,
    /// There may be more that were stored after this time.
    #[n(1)]
    pub(super) until_ms: u64,
}

impl Heard {
    /// Whether the node may have had more records than fit.
    pub(super) fn is_full(&self) -> bool {
        let bytes: usize = self.lines.iter().map(String::len).sum();
        self.lines.len() >= PAGE_MAX as usize || bytes + LINE_MAX_BYTES > ANSWER_BYTES
    }
}

/// A search for new records that is under way.
pub(super) struct Listening {
    news: News,
    mark: String,
    /// Records with higher numbers are left for the next search.
    until_ms: u64,
    /// The days that are left, the first last. None at the start.
    days: Option<Vec<u32>>,
    /// Where that day goes on; none before it is begun.
    place: Option<u64>,
    generation: u64,
    found: BTreeMap<u64, String>,
}

impl Listening {
    pub(super) fn new(news: News) -> Self {
        let mark = mark_of(news.account.as_ref());
        Self {
            news,
            mark,
            until_ms: 0,
            days: None,
            place: None,
            generation: 0,
            found: BTreeMap::new(),
        }
    }

    /// Reads the next part. Returns what was found once that is all.
    pub(super) fn step(&mut self, days: &mut Days) -> io::Result<Option<Heard>> {
        let Self { news, mark, until_ms, place, found, .. } = self;
        let left = match &mut self.days {
            Some(left) => left,
            unknown => {
                *until_ms = days.close_numbers();
                unknown.insert(days.changed_after(news.after_ms)?.into_iter().rev().collect())
            }
        };
        let Some(day) = left.last() else { return Ok(Some(self.end())) };
        if days.has_moved(*day, &mut self.generation)? {
            *place = None;
        }
        let file = days.open(*day)?;
        let start = place.map_or_else(|| place_before(&file, news.after_ms), Ok)?;
        let mut is_done = false;
        let next = read_places(&file, start, PART_BYTES, |_, line| {
            let Some(Head { number, .. }) = Head::read(line) else { return };
            if number > *until_ms {
                is_done = true;
            } else if number > news.after_ms && line.contains(mark.as_str()) {
                found.insert(number, line.to_owned());
                if found.len() > PAGE_MAX as usize {
                    *until_ms = found.pop_last().map_or(0, |(first_left, _)| first_left - 1);
                }
            }
        })?;
        *place = Some(next).filter(|next| !is_done && *next > start);
        if place.is_none() {
            left.pop();
        }
        Ok(None)
    }

    fn end(&mut self) -> Heard {
        let (mut lines, mut bytes) = (Vec::new(), 0);
        for (number, line) in std::mem::take(&mut self.found) {
            bytes += line.len();
            if bytes > ANSWER_BYTES {
                return Heard { lines, until_ms: number - 1 };
            }
            lines.push(line);
        }
        Heard { lines, until_ms: self.until_ms }
    }
}

/// A place in a file shortly before the first record with a higher number. The numbers rise from
/// line to line, so a reader that is a day behind costs no more than one that keeps up.
fn place_before(file: &BoxStorage, number: u64) -> io::Result<u64> {
    let (mut low, mut high) = (0, file.len()?);
    while high - low > NEAR_BYTES {
        let middle = low + (high - low) / 2;
        let next = next_line(file, middle)?;
        let is_old = next < high
            && Head::read(&line_at(file, next)?).is_some_and(|head| head.number <= number);
        if is_old { low = next } else { high = middle }
    }
    Ok(low)
}
