//! What people see before a list is stored.

use std::cmp::{Ordering, Reverse};

use fipple_message::{Coded, Message, message};
use fipple_sheet::{Layout, SheetState};
use serde::Serialize;

use super::Options;
use super::dates::day;
use super::list::List;
use super::merging::{all_prefixes, entries_of};
use crate::{Deck, Prefix, Price, Rate};

/// How many rows and how many changes are shown.
const SHOWN: usize = 10;

/// How a file was read, and what it changes once all of it applies.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Preview {
    /// Such as `EUR`.
    pub currency: String,
    /// How each column was read.
    pub columns: Vec<Column>,
    /// What the import has decided by itself, in sentences.
    pub notes: Vec<String>,
    /// Some prices from all over the file.
    pub samples: Vec<Sample>,
    /// How many prefixes have a price.
    pub prefixes: usize,
    /// How many of them had none.
    pub new: usize,
    /// How many cost more for a call of three minutes.
    pub dearer: usize,
    /// How many cost less.
    pub cheaper: usize,
    /// How many prefixes lose their price.
    pub gone: usize,
    /// How many changes take effect later.
    pub announced: usize,
    /// The largest increases.
    pub increases: Vec<Change>,
}

/// A column of the file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Column {
    /// As the file has it.
    pub heading: String,
    /// What the import takes it for.
    pub meaning: &'static str,
}

/// A price in the file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Sample {
    /// The number of its row.
    pub row: usize,
    /// Its digits.
    pub prefix: String,
    /// Its destination.
    pub name: String,
    /// What a call costs.
    pub rate: Rate,
    /// The row's date, in Unix milliseconds.
    pub from_ms: Option<u64>,
}

/// A prefix whose price changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Change {
    /// Its digits.
    pub prefix: String,
    /// Its destination.
    pub name: String,
    /// The old rate.
    pub before: Rate,
    /// The new one.
    pub after: Rate,
}

impl Preview {
    pub(super) fn new(
        list: List,
        layout: &Layout,
        before: &Deck,
        after: &Deck,
        options: &Options,
    ) -> Coded<Self> {
        let first = layout.sheets.iter().filter(|sheet| sheet.state == SheetState::Read).take(1);
        let columns = first.flat_map(|sheet| &sheet.columns);
        let Coded { value: notes, mut codes } =
            list.notes.iter().cloned().collect::<Coded<Vec<_>>>();
        let mut preview = Self {
            columns: columns
                .map(|it| Column { heading: it.heading.clone(), meaning: it.meaning })
                .collect(),
            samples: samples(&list),
            announced: after.entries.iter().filter(|entry| entry.from_s > options.now_s).count(),
            currency: list.currency,
            notes,
            ..Self::default()
        };
        let mut increases = Vec::new();
        for prefix in all_prefixes(&before.entries, &after.entries) {
            let (old, new) = (last_price(before, prefix), last_price(after, prefix));
            preview.prefixes += usize::from(new.is_some());
            match (old, new) {
                (None, None) => {}
                (None, Some(_)) => preview.new += 1,
                (Some(_), None) => {
                    preview.gone += 1;
                    let is_shown = preview.gone <= SHOWN;
                    preview.notes.extend(
                        is_shown
                            .then(|| removal(after, prefix, options.now_s).into_part(&mut codes)),
                    );
                }
                (Some(old), Some(new)) => {
                    let [was, is] = [old, new].map(|price| price.rate.typical_price().0);
                    match is.cmp(&was) {
                        Ordering::Less => preview.cheaper += 1,
                        Ordering::Equal => {}
                        Ordering::Greater => increases.push((Reverse(is - was), prefix, old, new)),
                    }
                }
            }
        }
        preview.dearer = increases.len();
        increases.sort_unstable();
        preview.increases.extend(increases.into_iter().take(SHOWN).map(|(_, prefix, old, new)| {
            let (prefix, name) = (prefix.to_string(), new.name.clone());
            Change { prefix, name, before: old.rate, after: new.rate }
        }));
        Coded { value: preview, codes }
    }
}

fn last_price(deck: &Deck, prefix: Prefix) -> Option<&Price> {
    deck.prices.get(entries_of(&deck.entries, prefix).last()?.price as usize)
}

fn samples(list: &List) -> Vec<Sample> {
    let spread = list.lines.iter().step_by(list.lines.len().div_ceil(SHOWN).max(1));
    let samples = spread.filter_map(|line| {
        let Price { rate, name } = list.prices.get(line.price as usize)?.clone();
        let from_ms = Some(u64::from(line.from_s) * 1_000).filter(|from_ms| *from_ms > 0);
        Some(Sample {
            row: line.row as usize,
            prefix: line.prefix.to_string(),
            name,
            rate,
            from_ms,
        })
    });
    samples.collect()
}

/// When a prefix goes, and what its numbers cost then.
fn removal(after: &Deck, prefix: Prefix, now_s: u32) -> Message {
    let at_s = entries_of(&after.entries, prefix).last().map_or(0, |it| it.from_s).max(now_s);
    match after.find(&prefix.to_string(), at_s.into()) {
        Some((shorter, price)) => message!(
            "{0} goes on {1}. Numbers without a longer prefix then cost {2}, as {3} does.",
            prefix,
            day(at_s),
            price.rate.per_minute,
            shorter
        ),
        None => {
            message!(
                "{0} goes on {1}. Numbers without a longer prefix then have no price.",
                prefix,
                day(at_s)
            )
        }
    }
}
