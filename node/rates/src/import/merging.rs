//! Puts a list together with the one before it: a price stays until the new one applies.

use std::collections::{BTreeMap, BTreeSet};

use fipple_message::{Message, message};

use super::Options;
use super::list::{Line, List, OPEN};
use crate::deck::{BLOCKED, CLOSED, Entry};
use crate::{DECK_ENTRIES_MAX, Deck, Prefix, Price};

/// The most rows for one prefix if some have an end date: each is compared with all others.
const PERIODS_MAX: usize = 100;

/// The entries of one prefix.
pub(super) fn entries_of(entries: &[Entry], prefix: Prefix) -> &[Entry] {
    let rest = &entries[entries.partition_point(|entry| entry.prefix < prefix)..];
    &rest[..rest.iter().take_while(|entry| entry.prefix == prefix).count()]
}

/// The prefixes of both, each once.
pub(super) fn all_prefixes(some: &[Entry], others: &[Entry]) -> Vec<Prefix> {
    let mut prefixes: Vec<_> = some.iter().chain(others).map(|entry| entry.prefix).collect();
    prefixes.sort();
    prefixes.dedup();
    prefixes
}

pub(super) fn merge(before: &Deck, list: &mut List, options: &Options) -> Result<Deck, Message> {
    let start_s = options.from_s.unwrap_or_default().max(options.now_s);
    let (new, mut builder) = (sorted(list, options.now_s)?, Builder::default());
    let earliest_s = list.lines.iter().map(|line| line.from_s).min().unwrap_or_default();
    for prefix in all_prefixes(&before.entries, &new) {
        let closed;
        let own = match entries_of(&new, prefix) {
            [] if !options.has_only_changes => {
                let from_s = replaced_s(prefix, &before.entries, &new).max(earliest_s);
                closed = [Entry { prefix, from_s, price: CLOSED }];
                &closed[..]
            }
            own => own,
        };
        let first_s = own.first().map_or(u32::MAX, |entry| entry.from_s.max(start_s));
        let old = entries_of(&before.entries, prefix).iter().filter(|old| old.from_s < first_s);
        let old = old.map(|old| (old, old.from_s, &before.prices));
        let own = own.iter().map(|own| (own, own.from_s.max(start_s), &list.prices));
        for (entry, from_s, prices) in old.chain(own) {
            let from_s = if from_s <= options.now_s { 0 } else { from_s };
            builder.add(Entry { from_s, ..*entry }, prices);
        }
    }
    let deck = builder.finish();
    if deck.entries.len() > DECK_ENTRIES_MAX {
        return Err(message!(
            "a list can have {0} prefixes and announced changes",
            DECK_ENTRIES_MAX
        ));
    }
    Ok(deck)
}

/// When the rows apply that take over the numbers of a prefix that is gone: the new longer prefixes
/// that it is split into, and the shorter one that gets the rest.
fn replaced_s(gone: Prefix, old: &[Entry], new: &[Entry]) -> u32 {
    let after = &new[new.partition_point(|entry| entry.prefix < gone)..];
    let longer = &after[..after.partition_point(|entry| entry.prefix.common(gone) == gone)];
    let parts = longer.chunk_by(|one, other| one.prefix == other.prefix).map(|all| &all[0]);
    let parts = parts.filter(|part| entries_of(old, part.prefix).is_empty());
    let shorter = std::iter::successors(Some(gone), |it| (it.0 > 0).then(|| it.shortened()));
    let rest = shorter.skip(1).find_map(|prefix| entries_of(new, prefix).first());
    parts.chain(rest).map(|entry| entry.from_s).max().unwrap_or_default()
}

/// The entries of a list. Refuses a prefix with two prices for the same time.
fn sorted(list: &mut List, now_s: u32) -> Result<Vec<Entry>, Message> {
    let charge =
        |line: &Line| list.prices.get(line.price as usize).map(|it| it.rate).ok_or(line.price);
    // Of two entries for the same time, the later one counts.
    let cost = |line: &Line| charge(line).ok().map(|rate| rate.per_minute);
    list.lines.sort_unstable_by_key(|it| (it.prefix, it.from_s, cost(it), it.sheet, it.row));
    let mut entries = Vec::with_capacity(list.lines.len());
    for lines in list.lines.chunk_by(|one, other| one.prefix == other.prefix) {
        let prefix = lines[0].prefix;
        let current = lines.iter().filter(|line| line.until_s > now_s);
        let mut pairs = current.clone().zip(current.skip(1));
        let clash =
            pairs.find(|(one, other)| one.from_s == other.from_s && charge(one) != charge(other));
        if let Some((one, other)) = clash.filter(|_| !list.takes_highest) {
            let mut both = [one, other];
            both.sort_by_key(|line| (line.sheet, line.row));
            let [first, second] = both.map(|line| list.place(line));
            return Err(message!(
                "rows {0} and {1} have different prices for the prefix {2}: \
                 remove one",
                first,
                second,
                prefix
            ));
        }
        if lines.iter().all(|line| line.until_s == OPEN) {
            entries.extend(lines.iter().map(|it| Entry {
                prefix,
                from_s: it.from_s,
                price: it.price,
            }));
        } else if lines.len() > PERIODS_MAX {
            return Err(message!("the prefix {0} has more than {1} rows", prefix, PERIODS_MAX));
        } else {
            entries.extend(periods(lines));
        }
    }
    Ok(entries)
}

/// At each start or end, the row applies that has begun last and has not ended.
fn periods(lines: &[Line]) -> impl Iterator<Item = Entry> {
    let times: BTreeSet<_> = lines.iter().flat_map(|it| [it.from_s, it.until_s]).collect();
    times.into_iter().filter(|at_s| *at_s != OPEN).map(|from_s| {
        let line = lines.iter().rfind(|line| (line.from_s..line.until_s).contains(&from_s));
        Entry { prefix: lines[0].prefix, from_s, price: line.map_or(CLOSED, |line| line.price) }
    })
}

/// Collects entries in their order, with the prices that they need.
#[derive(Default)]
struct Builder<'a> {
    entries: Vec<(Entry, Option<&'a Price>)>,
}

impl<'a> Builder<'a> {
    /// A later entry replaces one for the same time. One that changes nothing is left out.
    fn add(&mut self, entry: Entry, prices: &'a [Price]) {
        let price = prices.get(entry.price as usize);
        self.entries.pop_if(|(last, _)| (last.prefix, last.from_s) == (entry.prefix, entry.from_s));
        let state = |entry: &Entry, price: Option<&'a Price>| (price, entry.price == BLOCKED);
        let last = self.entries.last().filter(|(last, _)| last.prefix == entry.prefix);
        if last.map_or((None, false), |(last, price)| state(last, *price)) != state(&entry, price) {
            self.entries.push((entry, price));
        }
    }

    fn finish(self) -> Deck {
        let (mut deck, mut places) = (Deck::default(), BTreeMap::new());
        for (entry, price) in self.entries {
            let place = price.map(|price| {
                *places.entry(price).or_insert_with(|| {
                    deck.prices.push(price.clone());
                    deck.prices.len() as u32 - 1
                })
            });
            deck.entries.push(Entry { price: place.unwrap_or(entry.price), ..entry });
        }
        deck
    }
}
