//! What people see before a list is stored.

use std::cmp::{Ordering, Reverse};

use serde::Serialize;

use super::Options;
use super::amounts::is_in_cents;
use super::columns::Meaning;
use super::merging::{all_prefixes, entries_of};
use super::rows::List;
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
    pub(super) fn new(list: List, before: &Deck, after: &Deck, options: &Options) -> Self {
        let columns = list.columns.headings.iter().zip(&list.columns.meanings);
        let columns = columns.filter(|(heading, _)| !heading.is_empty());
        let column = |(heading, meaning): (&String, &Meaning)| Column {
            heading: heading.clone(),
            meaning: meaning.word(),
        };
        let mut preview = Self {
            columns: columns.map(column).collect(),
            notes: notes(&list),
            samples: samples(&list),
            announced: after.entries.iter().filter(|entry| entry.from_s > options.now_s).count(),
            currency: list.currency,
            ..Self::default()
        };
        let mut increases = Vec::new();
        for prefix in all_prefixes(&before.entries, &after.entries) {
            let (old, new) = (last_price(before, prefix), last_price(after, prefix));
            preview.prefixes += usize::from(new.is_some());
            match (old, new) {
                (None, None) => {}
                (None, Some(_)) => preview.new += 1,
                (Some(_), None) => preview.gone += 1,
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
        preview
    }
}

fn last_price(deck: &Deck, prefix: Prefix) -> Option<&Price> {
    deck.prices.get(entries_of(&deck.entries, prefix).last()?.price as usize)
}

fn samples(list: &List) -> Vec<Sample> {
    let spread = list.lines.iter().step_by(list.lines.len().div_ceil(SHOWN).max(1));
    let samples = spread.filter_map(|line| {
        let Price { rate, name } = list.prices.get(line.price as usize)?.clone();
        let from_ms = Some(u64::from(list.start_s(line)) * 1_000).filter(|from_ms| *from_ms > 0);
        Some(Sample { row: line.row, prefix: line.prefix.to_string(), name, rate, from_ms })
    });
    samples.collect()
}

fn notes(list: &List) -> Vec<String> {
    let (columns, mut notes) = (&list.columns, Vec::new());
    if columns.all(Meaning::Price).count() > 1 {
        notes.push("Each row has several prices. The highest one applies.".to_owned());
    }
    let of_money = columns.all(Meaning::Price).chain(columns.all(Meaning::Fee));
    for heading in of_money.map(|at| &columns.headings[at]).filter(|one| is_in_cents(one)) {
        notes.push(format!("The amounts in {heading} are in hundredths."));
    }
    if columns.has(Meaning::Date) {
        notes.push("Dates and times are in UTC.".to_owned());
    }
    if list.remarks > 0 {
        notes.push(format!("Rows with only a remark are left out: {}.", list.remarks));
    }
    notes
}
