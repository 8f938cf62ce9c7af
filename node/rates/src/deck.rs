//! A price list, as nodes keep it.

use minicbor::{Decode, Encode};

use crate::{Prefix, Rate};

/// The most entries of a deck, at 16 bytes each: one for each prefix, and one more for each of its
/// announced changes. Lists for North America have 200,000.
pub const DECK_ENTRIES_MAX: usize = 1_000_000;

/// The longest deck once it is unpacked, in bytes: so many entries, each with a price and a name of
/// its own.
const UNPACKED_MAX_BYTES: usize = 128 * 1024 * 1024;

/// The first byte of a stored deck.
const FORMAT: u8 = 1;

/// In place of a price: the prefix is gone, and a shorter one applies.
pub(crate) const CLOSED: u32 = u32::MAX;

/// In place of a price: numbers with the prefix cannot be called.
#[cfg(any(test, feature = "import"))]
pub(crate) const BLOCKED: u32 = u32::MAX - 1;

/// A rate with the name of its destination.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Price {
    /// What a call costs.
    #[n(0)]
    pub rate: Rate,
    /// Such as `Germany Mobile`; may be empty.
    #[n(1)]
    pub name: String,
}

/// What applies to a prefix from some time on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Entry {
    pub(crate) prefix: Prefix,
    /// In Unix seconds; 0 if it applied when it was imported.
    pub(crate) from_s: u32,
    /// A place in the prices, [`CLOSED`] or `BLOCKED`.
    pub(crate) price: u32,
}

/// A price list, with the changes that it announces.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Deck {
    /// Sorted.
    pub(crate) entries: Vec<Entry>,
    pub(crate) prices: Vec<Price>,
}

/// A deck on the disk. Columns compress better than rows.
#[derive(Encode, Decode)]
struct Stored {
    /// Each prefix less the one before.
    #[n(0)]
    steps: Vec<u64>,
    #[n(1)]
    from_s: Vec<u32>,
    #[n(2)]
    places: Vec<u32>,
    #[n(3)]
    prices: Vec<Price>,
}

impl Deck {
    /// The longest prefix of a number that has a price at a time, in Unix seconds, and that price.
    /// The number is in international form, without `+`.
    pub fn find(&self, digits: &str, at_s: u64) -> Option<(Prefix, &Price)> {
        let at_s = u32::try_from(at_s).unwrap_or(u32::MAX);
        let (mut wanted, mut entries) = (Prefix::new(digits)?, &self.entries[..]);
        loop {
            let end = entries.partition_point(|one| (one.prefix, one.from_s) <= (wanted, at_s));
            let nearest;
            (nearest, entries) = (*entries[..end].last()?, &entries[..end]);
            wanted = match nearest {
                Entry { prefix, .. } if prefix != wanted => wanted.common(prefix),
                Entry { price: CLOSED, .. } => wanted.shortened(),
                Entry { price, .. } => return Some((wanted, self.prices.get(price as usize)?)),
            };
        }
    }

    /// About how many bytes it takes in memory.
    pub fn size_bytes(&self) -> usize {
        let names: usize = self.prices.iter().map(|price| price.name.len()).sum();
        size_of_val(&self.entries[..]) + size_of_val(&self.prices[..]) + names
    }

    /// The deck as it is stored.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut last = 0;
        let step = |one: &Entry| one.prefix.0 - std::mem::replace(&mut last, one.prefix.0);
        let stored = Stored {
            steps: self.entries.iter().map(step).collect(),
            from_s: self.entries.iter().map(|one| one.from_s).collect(),
            places: self.entries.iter().map(|one| one.price).collect(),
            prices: self.prices.clone(),
        };
        // Writing to a Vec cannot fail.
        let plain = minicbor::to_vec(stored).unwrap_or_default();
        [vec![FORMAT], miniz_oxide::deflate::compress_to_vec(&plain, 4)].concat()
    }

    /// Reads a stored deck; none if it is damaged, or in a later format.
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let packed = bytes.strip_prefix(&[FORMAT])?;
        let plain = miniz_oxide::inflate::decompress_to_vec_with_limit(packed, UNPACKED_MAX_BYTES);
        let plain = plain.ok()?;
        has_short_columns(&plain).ok().filter(|is_short| *is_short)?;
        let Stored { steps, from_s, places, prices } = minicbor::decode(&plain).ok()?;
        let mut last: u64 = 0;
        let entries = steps.into_iter().zip(from_s).zip(places).map(|((step, from_s), price)| {
            last = last.checked_add(step)?;
            Some(Entry { prefix: Prefix(last), from_s, price })
        });
        let entries: Vec<Entry> = entries.collect::<Option<_>>()?;
        // With an empty prefix, a search would not end.
        let has_digits = entries.first().is_none_or(|first| first.prefix != Prefix::default());
        (has_digits && entries.is_sorted()).then_some(Self { entries, prices })
    }
}

/// Whether no column of a stored deck is longer than a deck can be. One byte there can take eight
/// in memory.
fn has_short_columns(plain: &[u8]) -> Result<bool, minicbor::decode::Error> {
    let mut decoder = minicbor::Decoder::new(plain);
    let Some(columns) = decoder.array()? else { return Ok(false) };
    for _ in 0..columns {
        if decoder.probe().array()?.is_none_or(|length| length > DECK_ENTRIES_MAX as u64) {
            return Ok(false);
        }
        decoder.skip()?;
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;

    use super::*;
    use crate::Money;

    /// By prefix and time.
    type Rows = BTreeMap<(String, u32), u32>;

    fn deck(rows: &Rows) -> Deck {
        let price = |place| {
            let (per_minute, connection_fee) = (Money(place), Money(0));
            let (minimum_seconds, increment_seconds, free_seconds) = (1, 1, 0);
            let rate = Rate {
                per_minute,
                connection_fee,
                minimum_seconds,
                increment_seconds,
                free_seconds,
            };
            Price { rate, name: place.to_string() }
        };
        let entries = rows.iter().map(|((digits, from_s), price)| Entry {
            prefix: Prefix::new(digits).unwrap(),
            from_s: *from_s,
            price: *price,
        });
        Deck { entries: entries.collect(), prices: (0..9).map(price).collect() }
    }

    fn plain_loop(rows: &Rows, number: &str, at_s: u32) -> Option<(String, String)> {
        for length in (1..=number.len()).rev() {
            let mut latest = None;
            for ((digits, from_s), price) in rows {
                if *digits == number[..length] && *from_s <= at_s {
                    latest = Some(*price);
                }
            }
            match latest {
                None | Some(CLOSED) => {}
                Some(BLOCKED) => return None,
                Some(price) => return Some((number[..length].to_owned(), price.to_string())),
            }
        }
        None
    }

    proptest! {
        #[test]
        fn a_deck_finds_what_a_plain_loop_finds(
            rows in btree_map(
                ("[049]{1,5}|9{13,15}", 0..3_u32),
                prop_oneof![4 => 0..9_u32, 2 => Just(CLOSED), 1 => Just(BLOCKED)],
                0..80,
            ),
            numbers in vec(("[0459]{1,15}|9{15}", 0..3_u32), 50),
        ) {
            let deck = Deck::from_bytes(&deck(&rows).to_bytes()).unwrap();
            for (number, at_s) in numbers {
                let found = deck.find(&number, at_s.into());
                let found = found.map(|(prefix, price)| (prefix.to_string(), price.name.clone()));
                prop_assert_eq!(found, plain_loop(&rows, &number, at_s), "{}", number);
            }
        }

        #[test]
        fn no_damage_makes_a_search_panic_or_hang(place in 0..200_usize, byte: u8) {
            let rows = ["4", "49", "4930", "7"].map(|digits| ((digits.to_owned(), 0), CLOSED));
            let stored = deck(&rows.into()).to_bytes();
            let mut plain = miniz_oxide::inflate::decompress_to_vec(&stored[1..]).unwrap();
            let place = place % plain.len();
            plain[place] = byte;
            let damaged = [vec![FORMAT], miniz_oxide::deflate::compress_to_vec(&plain, 1)].concat();
            if let Some(deck) = Deck::from_bytes(&damaged) {
                prop_assert!(deck.find("1", 0).is_none_or(|(prefix, _)| prefix.to_string() == "1"));
                deck.find("4930123", 0);
            }
        }
    }
}
