//! Reads the file of a pot, without the node's code.

use std::collections::BTreeMap;

/// The customer's file in a switch's storage folder.
pub(super) const FILE: &str = "fipple_credit/shop";

/// What a leg has reserved.
#[derive(Clone, Debug)]
pub(super) struct Hold {
    pub(super) number: String,
    pub(super) seconds: u64,
    /// In seconds since 1970; 0 if it still rings.
    pub(super) answered: u64,
}

/// A pot. Amounts are millionths.
#[derive(Clone, Debug, Default)]
pub(super) struct Pot {
    pub(super) paid: u64,
    pub(super) spent: u64,
    pub(super) withdrawn: u64,
    pub(super) held: u64,
    pub(super) taken: u64,
    pub(super) given: u64,
    pub(super) holds: BTreeMap<String, Hold>,
}

impl Pot {
    pub(super) fn read(text: &str) -> Self {
        let mut pot = Self::default();
        for line in text.lines() {
            let words: Vec<_> = line.split(' ').collect();
            let number = |at: usize| words.get(at).and_then(|word| word.parse().ok()).unwrap_or(0);
            match words[..] {
                ["pot", ..] => {
                    [pot.paid, pot.spent, pot.withdrawn, pot.held] = [4, 5, 6, 7].map(number)
                }
                ["taken", ..] => pot.taken += number(2),
                ["given", ..] => pot.given += number(2),
                ["hold", leg, called, ..] => {
                    let hold =
                        Hold { number: called.into(), seconds: number(3), answered: number(5) };
                    pot.holds.insert(leg.to_owned(), hold);
                }
                _ => {}
            }
        }
        pot
    }

    pub(super) fn used(&self) -> u64 {
        self.spent + self.withdrawn + self.held
    }

    pub(super) fn free(&self) -> u64 {
        (self.paid + self.taken).saturating_sub(self.given + self.used())
    }
}
