//! Which machine of a pair answers for a leg's record and booking.
//!
//! A leg that is in the partner's copy can come back there. So its record waits until the partner
//! has dropped it, which takes milliseconds, or has said that it took it in a later term. A webhook
//! cannot be recalled, so a machine without a partner waits [`HOLD_MS`] before it assumes that it
//! is the survivor. If it was wrong, the record of the later term is a correction.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// How long a record waits for a partner that does not answer.
pub const HOLD_MS: u64 = 900_000;

/// How many legs are remembered for a partner that stays away: several full switches.
const REMEMBERED_MAX: usize = 20_000;

/// Legs, each with the term in which a machine took it over.
pub type Taken = BTreeMap<String, u64>;

/// What follows from the partner's takeovers.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Overruled {
    /// The legs that this machine has to forget, with any record that it holds.
    pub void: Vec<String>,
    /// The legs whose records it has released already, and the terms that replace them.
    pub corrected: Taken,
}

/// One machine's legs that its partner may have too. What is serialized has to survive a restart;
/// after one, [`Custody::share`] each running leg and each held record.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Custody {
    /// With the term in which this machine has had them.
    #[serde(skip)]
    shared: BTreeMap<String, u64>,
    /// Taken, and not sent back since. The partner can have them only from an earlier term.
    #[serde(skip)]
    unsent: BTreeSet<String>,
    /// What the partner has yet to hear of.
    taken: Taken,
    /// Released without the partner's consent.
    released: BTreeMap<String, u64>,
}

impl Custody {
    /// Call it before a leg goes to the partner. False if it is shared already.
    pub fn share(&mut self, leg: &str, term: u64) -> bool {
        self.unsent.remove(leg);
        self.shared.insert(leg.to_owned(), term).is_none()
    }

    /// Whether a leg's booking has to wait.
    pub fn is_shared(&self, leg: &str) -> bool {
        self.shared.contains_key(leg)
    }

    /// Call it before the legs are restored in a new term.
    pub fn take(&mut self, legs: impl IntoIterator<Item = String>, term: u64) {
        self.unsent.clear();
        for leg in legs {
            self.share(&leg, term);
            self.unsent.insert(leg.clone());
            self.taken.insert(leg, term);
        }
        forget_oldest(&mut self.taken);
    }

    /// Call it after a restart, when all that is left has been shared again. A leg that was taken
    /// and then lost has no record here, so it must not void the partner's.
    pub fn give_up_lost(&mut self) {
        self.taken
            .retain(|leg, _| self.shared.contains_key(leg) || self.released.contains_key(leg));
    }

    /// What the partner has to get before anything else, and after each takeover.
    pub fn taken(&self) -> &Taken {
        &self.taken
    }

    /// The partner has heard of the takeovers up to this term.
    pub fn told(&mut self, term: u64) {
        self.taken.retain(|_, taken_in| *taken_in > term);
    }

    /// Takes the partner's [`Custody::taken`]. A switch of an earlier term has to be dead by now.
    pub fn overrule(&mut self, taken: &Taken) -> Overruled {
        let is_later = |leg: &String, own: &mut u64| taken.get(leg).is_some_and(|it| it > own);
        let void = self.shared.extract_if(.., is_later).map(|(leg, _)| leg).collect();
        let corrected = self.released.extract_if(.., is_later);
        let corrected = corrected.filter_map(|(leg, _)| Some((leg.clone(), *taken.get(&leg)?)));
        Overruled { void, corrected: corrected.collect() }
    }

    /// Both machines have the same copy. Returns the legs that are no longer shared.
    pub fn agree(&mut self, is_in_copy: impl Fn(&str) -> bool) -> Vec<String> {
        self.released.retain(|leg, _| is_in_copy(leg));
        self.shared.extract_if(.., |leg, _| !is_in_copy(leg)).map(|(leg, _)| leg).collect()
    }

    /// Whether the record of a leg that has ended so long ago may go to the nodes, and its booking
    /// be made.
    pub fn release(&mut self, leg: &str, waited_ms: u64) -> bool {
        let Some(&term) = self.shared.get(leg) else { return true };
        // The machine that has taken a leg has the later term, and need not wait.
        let is_own = self.unsent.contains(leg) && self.taken.get(leg) == Some(&term);
        if waited_ms < HOLD_MS && !is_own {
            return false;
        }
        self.shared.remove(leg);
        self.released.insert(leg.to_owned(), term);
        forget_oldest(&mut self.released);
        true
    }
}

fn forget_oldest(legs: &mut BTreeMap<String, u64>) {
    while legs.len() > REMEMBERED_MAX {
        let oldest = legs.values().min().copied();
        legs.retain(|_, term| Some(*term) != oldest);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sharing(legs: &[&str]) -> Custody {
        let mut custody = Custody::default();
        legs.iter().for_each(|leg| _ = custody.share(leg, 1));
        custody
    }

    #[test]
    fn a_record_waits_until_the_partner_has_dropped_its_leg() {
        let mut custody = sharing(&["a", "b"]);
        assert!(!custody.release("a", 0) && custody.release("never shared", 0));
        assert_eq!(custody.agree(|leg| leg == "b"), ["a"]);
        assert!(custody.release("a", 0) && !custody.release("b", 0));
    }

    #[test]
    fn a_later_term_voids_what_is_held_and_corrects_what_was_released() {
        let (mut old, mut new) = (sharing(&["held", "late", "missed"]), Custody::default());
        new.take(["held", "late"].map(String::from), 2);
        assert!(new.release("held", 0) && old.release("late", HOLD_MS));
        let corrected = Taken::from([("late".into(), 2)]);
        assert_eq!(old.overrule(new.taken()), Overruled { void: vec!["held".into()], corrected });
        assert_eq!(old.agree(|_| false), ["missed"]);
    }

    #[test]
    fn a_taken_leg_waits_again_once_it_is_sent() {
        let mut custody = Custody::default();
        custody.take(["sent", "unsent"].map(String::from), 2);
        custody.share("sent", 2);
        assert!(!custody.release("sent", 0) && custody.release("unsent", 0));
    }

    #[test]
    fn a_taken_leg_that_a_restart_has_lost_voids_nothing() {
        let mut custody = Custody::default();
        custody.take(["held", "lost", "released"].map(String::from), 2);
        custody.release("released", 0);
        custody.shared.clear();
        custody.share("held", 2);
        custody.give_up_lost();
        assert!(custody.taken().keys().eq(["held", "released"]));
    }

    #[test]
    fn a_leg_that_was_taken_back_stays() {
        let mut custody = sharing(&["a"]);
        custody.take(["a".to_owned()], 3);
        assert_eq!(custody.overrule(&Taken::from([("a".into(), 2)])), Overruled::default());
    }
}
