//! Decides which money goes from pot to pot. Nodes that see the same pots decide the same.

use std::collections::BTreeMap;

use super::books::{AboutSwitch, Books};
use super::pot::{Pot, Pots};

/// Money that one pot is to give to another.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Move {
    pub(super) from: String,
    pub(super) to: String,
    pub(super) amount: u64,
}

/// What a pot lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Want {
    /// A call is of no use with less. It gets half of each giver's money if that is more, so that
    /// it does not ask again at once.
    AtLeast(u64),
    /// Any part of it helps.
    UpTo(u64),
}

/// The moves that give pots what they want. The first ones are served first, so that two pots do
/// not swap their last money for ever.
pub(super) fn plan(pots: &Pots, wants: &[(String, Want)]) -> Vec<Move> {
    let mut free: BTreeMap<&String, u64> = pots.iter().map(|(at, pot)| (at, pot.free())).collect();
    let mut moves = Vec::new();
    for (to, want) in wants {
        let mut givers: Vec<_> = free.iter_mut().filter(|(from, _)| **from != to).collect();
        let within_reach: u64 = givers.iter().map(|(_, free)| **free).sum();
        let (mut lack, is_generous) = match *want {
            Want::AtLeast(amount) if amount > within_reach => continue,
            Want::AtLeast(amount) => (amount, true),
            Want::UpTo(amount) => (amount, false),
        };
        givers.sort_by_key(|(_, free)| std::cmp::Reverse(**free));
        for (from, free) in givers {
            if lack == 0 || *free == 0 {
                break;
            }
            let amount = lack.max(if is_generous { *free / 2 } else { 0 }).min(*free);
            (*free, lack) = (*free - amount, lack.saturating_sub(amount));
            moves.push(Move { from: (*from).clone(), to: to.clone(), amount });
        }
        free.remove(to);
    }
    moves
}

/// What the first switch of each zone lacks, if the zone has less than half of its share.
pub(super) fn shares(pots: &Pots, zones: &[(Vec<String>, u64)]) -> Vec<(String, Want)> {
    let all: u64 = pots.values().map(Pot::free).sum();
    let lacking = zones.iter().filter_map(|(switches, percent)| {
        let has: u64 = switches.iter().filter_map(|switch| pots.get(switch)).map(Pot::free).sum();
        let share = all / 100 * (*percent).min(100);
        let first = switches.iter().find(|switch| pots.contains_key(*switch))?;
        (has < share / 2).then(|| (first.clone(), Want::UpTo(share - has)))
    });
    lacking.collect()
}

/// The moves that divide the free money of these switches equally, once one has less than four
/// fifths of its part. The `seat` gets the payments: unless it has calls too, it keeps nothing.
pub(super) fn divide(pots: &Pots, switches: &[String], seat: Option<&String>) -> Vec<Move> {
    let shares = |at: &String, pot: &Pot| switches.contains(at) || pot.spent + pot.held > 0;
    let pool = || pots.iter().filter(|(at, _)| switches.contains(at) || Some(*at) == seat);
    let sharers = || pool().filter(|(at, pot)| shares(at, pot));
    let all: u64 = pool().map(|(_, pot)| pot.free()).sum();
    let part = all.checked_div(sharers().count() as u64).unwrap_or(0);
    let spare = |at, pot: &Pot| pot.free().saturating_sub(if shares(at, pot) { part } else { 0 });
    let mut givers: Vec<_> = pool().map(|(at, pot)| (at, spare(at, pot))).collect();
    let mut moves = Vec::new();
    for (to, pot) in sharers().filter(|(_, pot)| pot.free() < part / 5 * 4) {
        let mut lack = part - pot.free();
        for (from, spare) in &mut givers {
            let amount = lack.min(*spare);
            (*spare, lack) = (*spare - amount, lack - amount);
            moves.extend((amount > 0).then(|| Move {
                from: (*from).clone(),
                to: to.clone(),
                amount,
            }));
        }
    }
    moves
}

/// The pot of a switch that is written off. It hands everything to its heir, even what others give
/// or pay to it later.
pub(super) fn bequeathed(lost: &AboutSwitch, books: &Books, others: &Pots) -> Pot {
    let mut pot = lost.pot();
    pot.paid = books.paid_to(&lost.switch);
    for (switch, other) in others {
        let total = pot.taken_from(switch).max(other.given_to(&lost.switch));
        pot.taken.insert(switch.clone(), total);
    }
    let total = pot.given_to(&lost.heir) + pot.free();
    pot.given.insert(lost.heir.clone(), total);
    pot
}

/// Whether a pot has given away no more than others have paid or given to it.
pub(super) fn is_solvent(switch: &str, books: &Books, all: &Pots) -> bool {
    let Some(pot) = all.get(switch) else { return true };
    let came: u64 = all.values().map(|other| other.given_to(switch)).sum();
    // It may deny what it gave earlier.
    let denied = all.iter().map(|(to, it)| it.taken_from(switch).saturating_sub(pot.given_to(to)));
    pot.given.values().copied().chain(denied).sum::<u64>() <= books.paid_to(switch) + came
}

#[cfg(test)]
mod tests {
    use fipple_rates::Money;

    use super::super::books::Payment;
    use super::*;

    fn pot(paid: u64, lines: &str) -> Pot {
        Pot::read(&format!("pot 1 1 1 {paid} 0 0 0 0\n{lines}end\n")).unwrap()
    }

    fn pots<const N: usize>(all: [(&str, Pot); N]) -> Pots {
        all.into_iter().map(|(switch, pot)| (switch.to_owned(), pot)).collect()
    }

    fn planned(free: [u64; 3], wants: &[(&str, Want)]) -> Vec<String> {
        let all = pots([0, 1, 2].map(|at| (["a", "b", "c"][at], pot(free[at], ""))));
        let wants: Vec<_> = wants.iter().map(|(to, want)| ((*to).to_owned(), *want)).collect();
        plan(&all, &wants).iter().map(|it| format!("{}>{} {}", it.from, it.to, it.amount)).collect()
    }

    fn books(paid: u64) -> Books {
        let payments = vec![Payment { amount: Money(paid), ..Payment::default() }];
        Books { home: Some("a".into()), payments, ..Books::default() }
    }

    #[test]
    fn a_call_gets_what_it_needs_or_nothing() {
        assert_eq!(planned([0, 100, 40], &[("a", Want::AtLeast(10))]), ["b>a 50"]);
        assert_eq!(planned([0, 100, 40], &[("a", Want::AtLeast(130))]), ["b>a 100", "c>a 30"]);
        assert_eq!(planned([0, 100, 40], &[("a", Want::AtLeast(141))]), [""; 0]);
        assert_eq!(planned([0, 100, 40], &[("a", Want::UpTo(141))]), ["b>a 100", "c>a 40"]);
    }

    #[test]
    fn two_pots_do_not_swap_their_last_money() {
        let both = [("a", Want::AtLeast(30)), ("b", Want::AtLeast(30))];
        assert_eq!(planned([30, 30, 0], &both), ["b>a 30"]);
        let dear = [("a", Want::AtLeast(90)), ("b", Want::AtLeast(30))];
        assert_eq!(planned([30, 30, 0], &dear), ["a>b 30"]);
    }

    #[test]
    fn a_zone_gets_its_share_when_half_of_it_is_gone() {
        let zone = [(vec!["b".to_owned()], 30)];
        let wants = |has| shares(&pots([("a", pot(1_000 - has, "")), ("b", pot(has, ""))]), &zone);
        assert_eq!((wants(100), wants(150)), (vec![("b".into(), Want::UpTo(200))], vec![]));
    }

    #[test]
    fn primary_and_backup_get_equal_parts() {
        let divided = |[a, b, c]: [u64; 3], spent, seat: &str| {
            let third = Pot::read(&format!("pot 1 1 1 {c} {spent} 0 0 0\nend\n")).unwrap();
            let all = pots([("a", pot(a, "")), ("b", pot(b, "")), ("c", third)]);
            let moves = divide(&all, &["a".into(), "b".into()], Some(&seat.to_owned()));
            moves
                .iter()
                .map(|it| format!("{}>{} {}", it.from, it.to, it.amount))
                .collect::<Vec<_>>()
        };
        assert_eq!(divided([100, 0, 500], 0, "a"), ["a>b 50"]);
        assert_eq!(divided([40, 60, 0], 0, "a"), [""; 0]);
        assert_eq!(divided([30, 70, 0], 0, "a"), ["b>a 20"]);
        assert_eq!(divided([0, 0, 100], 0, "c"), ["c>a 50", "c>b 50"]);
        assert_eq!(divided([0, 0, 100], 10, "c"), ["c>a 30", "c>b 30"]);
    }

    #[test]
    fn the_heir_also_gets_what_was_on_its_way() {
        let text = "pot 1 1 1 100 30 0 10 0\ngiven b 20\nend\n".to_owned();
        let lost =
            AboutSwitch { switch: "a".into(), heir: "b".into(), pot: text, ..Default::default() };
        let others = pots([("b", pot(0, "taken a 20\ngiven a 5\n"))]);
        assert_eq!(bequeathed(&lost, &books(100), &others).given_to("b"), 65);
        assert_eq!(bequeathed(&lost, &books(150), &others).given_to("b"), 115);
    }

    #[test]
    fn a_stolen_switch_cannot_give_more_than_it_got() {
        let solvent = |claims: &str, third: &str| {
            let home = pot(100, "given edge 60\n");
            let all = pots([("a", home), ("edge", pot(1_000_000, claims)), ("c", pot(0, third))]);
            is_solvent("edge", &books(100), &all)
        };
        assert!(solvent("given a 60\n", ""));
        assert!(!solvent("given a 61\n", ""));
        assert!(!solvent("given a 60\n", "taken edge 60\n"));
    }
}
