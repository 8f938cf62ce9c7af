//! Puts a list together with the one before it: a price stays until the new one applies.

use std::collections::BTreeMap;

use super::Options;
use super::rows::List;
use crate::deck::{BLOCKED, CLOSED, Entry};
use crate::{DECK_ENTRIES_MAX, Deck, Prefix, Price};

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

pub(super) fn merge(before: &Deck, list: &List, options: &Options) -> Result<Deck, String> {
    let start_s = options.from_s.unwrap_or_default().max(options.now_s);
    let (new, mut builder) = (sorted(list)?, Builder::default());
    for prefix in all_prefixes(&before.entries, &new) {
        let closed = [Entry { prefix, from_s: 0, price: CLOSED }];
        let own = match entries_of(&new, prefix) {
            [] if !options.has_only_changes => &closed[..],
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
        return Err(format!("a list can have {DECK_ENTRIES_MAX} prefixes and announced changes"));
    }
    Ok(deck)
}

/// The entries of a list. Refuses a prefix with two prices for the same time.
fn sorted(list: &List) -> Result<Vec<Entry>, String> {
    let mut lines: Vec<_> = list.lines.iter().map(|line| (list.start_s(line), line)).collect();
    lines.sort_by_key(|(from_s, line)| (line.prefix, *from_s));
    let charge = |price: u32| list.prices.get(price as usize).map(|one| one.rate).ok_or(price);
    for pair in lines.windows(2) {
        if let [(first_s, first), (second_s, second)] = pair
            && (first.prefix, first_s) == (second.prefix, second_s)
            && charge(first.price) != charge(second.price)
        {
            return Err(format!(
                "rows {} and {} have different prices for the prefix {}: remove one",
                first.row, second.row, first.prefix
            ));
        }
    }
    let entries = lines.into_iter();
    Ok(entries
        .map(|(from_s, line)| Entry { prefix: line.prefix, from_s, price: line.price })
        .collect())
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
