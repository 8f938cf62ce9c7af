//! A pot, as `fipple_pot.lua` writes it. Amounts are millionths of the currency.

use std::collections::BTreeMap;

use fipple_rates::{Money, Rate};

/// The most that a total may be: Lua counts exactly up to 2^53, and adds totals up.
pub(super) const TOTAL_MAX: u64 = 1 << 50;

/// The lives of one term of a pair.
const TERM_LIVES: u64 = 1_000_000;

/// The pots of an account, by the names of their switches.
pub(super) type Pots = BTreeMap<String, Pot>;

/// One account's money on one switch.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Pot {
    /// How often it was opened, and how often it has changed. The larger pair is the later one.
    pub(super) version: (u64, u64),
    /// The last change of which nodes have a copy.
    pub(super) stored: u64,
    pub(super) paid: u64,
    pub(super) spent: u64,
    pub(super) withdrawn: u64,
    /// What running legs have reserved.
    pub(super) held: u64,
    /// How much more would let a waiting leg go on.
    pub(super) need: u64,
    /// All that has ever come from each other switch, and all that has ever gone there.
    pub(super) taken: BTreeMap<String, u64>,
    pub(super) given: BTreeMap<String, u64>,
    /// The lines about running legs.
    holds: Vec<String>,
    pub(super) bookings: Vec<Booking>,
}

/// Money that has left a pot for good.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Booking {
    /// The UUID of a leg, or the ID of a message or a debit.
    pub(super) id: String,
    pub(super) number: String,
    /// `call`, `lost` for a leg that died with its switch, `sms` or `debit`.
    pub(super) kind: String,
    pub(super) serial: u64,
    pub(super) at_s: u64,
    pub(super) seconds: u64,
    pub(super) amount: u64,
}

fn numbers<const N: usize>(words: &[&str]) -> Option<[u64; N]> {
    let number = |word: &&str| word.parse().ok().filter(|number| *number <= TOTAL_MAX);
    words.iter().map(number).collect::<Option<Vec<u64>>>()?.try_into().ok()
}

impl Pot {
    /// None unless the text is whole and valid. Its words become arguments of commands.
    pub(super) fn read(text: &str) -> Option<Self> {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b" \n_.+*#-".contains(&byte);
        let body =
            text.trim_end().strip_suffix("\nend").filter(|body| body.bytes().all(is_plain))?;
        let mut lines = body.lines();
        let head: Vec<_> = lines.next()?.strip_prefix("pot ")?.split(' ').collect();
        let [life, serial, stored, paid, spent, withdrawn, held, need] = numbers(&head)?;
        let version = (life, serial);
        let mut pot =
            Self { version, stored, paid, spent, withdrawn, held, need, ..Self::default() };
        for line in lines {
            match line.split(' ').collect::<Vec<_>>()[..] {
                [kind @ ("taken" | "given"), switch, total] => {
                    let totals = if kind == "taken" { &mut pot.taken } else { &mut pot.given };
                    totals.insert(switch.to_owned(), numbers::<1>(&[total])?[0]);
                }
                ["hold", ..] => pot.holds.push(line.to_owned()),
                ["booked", id, number, kind, ref rest @ ..] => {
                    let [id, number, kind] = [id, number, kind].map(str::to_owned);
                    let [serial, at_s, seconds, amount] = numbers(rest)?;
                    pot.bookings.push(Booking { id, number, kind, serial, at_s, seconds, amount });
                }
                _ => return None,
            }
        }
        Some(pot)
    }

    /// The text of a copy. It has no bookings, because the ledger has them.
    pub(super) fn text(&self) -> String {
        let Self { version: (life, serial), paid, spent, withdrawn, held, .. } = self;
        let head = format!("pot {life} {serial} {serial} {paid} {spent} {withdrawn} {held} 0");
        let totals =
            [("given", &self.given), ("taken", &self.taken)].into_iter().flat_map(|(kind, all)| {
                all.iter().map(move |(switch, total)| format!("{kind} {switch} {total}"))
            });
        let lines = [head].into_iter().chain(totals).chain(self.holds.iter().cloned());
        lines.map(|line| line + "\n").collect::<String>() + "end\n"
    }

    /// The term of a booking's tally, or else of the switch; 0 outside a pair.
    pub(super) fn term_of(&self, booking: &Booking) -> u64 {
        let tallied = self.taken.keys().find_map(|name| {
            let (term, rest) = name.strip_prefix("#leg.")?.split_once('.')?;
            (rest.split_once('.')?.1 == booking.id).then(|| term.parse().ok())?
        });
        tallied.unwrap_or(self.version.0 / TERM_LIVES)
    }

    /// What it has paid for calls, messages and debits, and what running legs may still cost.
    pub(super) fn used(&self) -> u64 {
        self.spent + self.withdrawn + self.held
    }

    pub(super) fn free(&self) -> u64 {
        let gone = self.given.values().sum::<u64>() + self.used();
        (self.paid + self.taken.values().sum::<u64>()).saturating_sub(gone)
    }

    /// Frees what legs have reserved that nobody had answered.
    pub(super) fn release_unanswered(&mut self) {
        let held = |line: &str| {
            let words: Vec<_> = line.split(' ').skip(3).collect();
            let [seconds, _, 0, per_minute, fee, minimum, increment, _] = numbers(&words)? else {
                return None;
            };
            let rate = Rate {
                per_minute: Money(per_minute),
                connection_fee: Money(fee),
                minimum_seconds: minimum.try_into().ok()?,
                increment_seconds: increment.try_into().ok()?,
                free_seconds: 0,
            };
            Some(rate.price(seconds).0)
        };
        for line in std::mem::take(&mut self.holds) {
            match held(&line) {
                Some(amount) => self.held = self.held.saturating_sub(amount),
                None => self.holds.push(line),
            }
        }
    }

    pub(super) fn given_to(&self, switch: &str) -> u64 {
        self.given.get(switch).copied().unwrap_or(0)
    }

    pub(super) fn taken_from(&self, switch: &str) -> u64 {
        self.taken.get(switch).copied().unwrap_or(0)
    }

    pub(super) fn booking(&self, id: &str) -> Option<&Booking> {
        self.bookings.iter().find(|booking| booking.id == id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "pot 2 9 8 1000 100 50 200 0\ngiven fs2 300\ntaken fs2 20\n\
                        hold a-1 +4930123 60 5 6 200 0 60 60 0\n\
                        booked b-2 +4930 call 9 7 30 100\nend\n";

    #[test]
    fn a_copy_has_everything_but_the_bookings() {
        let pot = Pot::read(TEXT).unwrap();
        assert_eq!((pot.free(), pot.booking("b-2").unwrap().seconds), (370, 30));
        let copy = Pot { bookings: Vec::new(), stored: 9, ..pot.clone() };
        assert_eq!(Pot::read(&pot.text()), Some(copy));
    }

    #[test]
    fn a_leg_that_only_rang_costs_nothing() {
        for (answered, held) in [("5 6 200", 200), ("5 0 200", 0)] {
            let mut pot = Pot::read(&TEXT.replace("5 6 200", answered)).unwrap();
            pot.release_unanswered();
            assert_eq!((pot.held, pot.holds.is_empty()), (held, held == 0));
        }
    }

    #[test]
    fn a_damaged_or_hostile_text_is_no_pot() {
        for (part, other) in [
            ("end\n", ""),
            ("1000", "99999999999999999"),
            ("a-1", "a;1"),
            ("given fs2", "given fs 2"),
            ("given", "stolen"),
        ] {
            assert_eq!(Pot::read(&TEXT.replace(part, other)), None, "{other}");
        }
    }

    #[test]
    fn constants_match_the_shared_vectors() {
        crate::vectors::assert_constant("pot", "TERM_LIVES", super::TERM_LIVES);
    }
}
