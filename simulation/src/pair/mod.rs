//! Two machines that share a switch's address, and the terms that keep their records and bookings
//! apart.
//!
//! `fipple_protocol::pair` and `fipple_pot.lua` are the real code. Everything around them is a
//! model, so a seed takes a fraction of a second even if a fault lasts a quarter of an hour.

mod books;
mod checks;
mod faults;
mod keeper;
mod losses;
mod machine;
mod phones;
mod pot;
mod replication;
mod switch;
mod vrrp;
mod wire;
mod world;

use std::collections::BTreeMap;

use clap::ValueEnum;
use serde::Serialize;

pub use self::losses::CdrLoss;
use self::world::World;

/// The step of the simulated clock: half the time between two claims.
const TICK_MS: u64 = 50;

/// A bug in what the simulated keeper feeds into the real code, or does with its answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum PairBug {
    /// A machine that gets the address does not ask the router
    NoRouterTest,
    /// A machine that loses the address leaves FreeSWITCH running
    NoKill,
    /// Balances and bookings carry no term, and takeovers are not announced
    NoTerm,
    /// A machine that gets the address waits for the router, although it hears its partner
    NeedsRouter,
    /// After a restart, a machine still claims the legs that it has taken over and lost
    ClaimsLostLegs,
}

/// What to simulate.
#[derive(Clone, Copy, Debug, Default)]
pub struct PairPlan {
    /// Decides the calls and the faults.
    pub seed: u64,
    /// The planted bug.
    pub bug: Option<PairBug>,
    /// Whether to fill [`PairReport::trace`].
    pub is_traced: bool,
}

/// A rule that was broken.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct PairViolation {
    /// The rule.
    pub invariant: &'static str,
    /// How it was broken.
    pub detail: String,
}

/// What a single split has overspent, in seconds of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Overspend {
    /// By how much the spending exceeds all top-ups.
    pub amount: u64,
    /// The balance at the split, and later top-ups.
    pub bound: u64,
    /// The part of that which running calls had reserved.
    pub reserved: u64,
}

/// What happened with one seed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct PairReport {
    /// The seed.
    pub seed: u64,
    /// How many legs were answered.
    pub legs: usize,
    /// How many were lost with a machine's memory, and have no record.
    pub unrecorded: usize,
    /// The same by cause, as far as the rules allow it.
    pub losses: BTreeMap<CdrLoss, usize>,
    /// How many had records of two terms.
    pub corrected: usize,
    /// How often a machine took over from an earlier term.
    pub takeovers: usize,
    /// None unless the only fault was a split.
    pub overspend: Option<Overspend>,
    /// The first violation of each rule.
    pub violations: Vec<PairViolation>,
    /// A line for each event.
    #[serde(skip)]
    pub trace: Vec<String>,
}

/// Plays one seed.
///
/// # Errors
/// If `fipple_pot.lua` fails.
pub fn play_pair(plan: PairPlan) -> mlua::Result<PairReport> {
    World::new(plan)?.play()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn play(seed: u64, bug: Option<PairBug>) -> PairReport {
        play_pair(PairPlan { seed, bug, is_traced: true }).unwrap()
    }

    #[test]
    fn a_pair_keeps_its_rules_and_a_seed_repeats() {
        for seed in 0..8 {
            assert_eq!(play(seed, None).violations, [], "seed {seed}");
        }
        assert_eq!(play(1, None), play(1, None));
    }

    /// One machine takes a leg over during a split, and loses it. The other one has its CDR.
    #[test]
    fn a_leg_that_a_restart_has_lost_keeps_the_partners_record() {
        assert_eq!(play(10531, None).violations, []);
        let report = play(10531, Some(PairBug::ClaimsLostLegs));
        assert_eq!(report.violations[0].invariant, checks::ONE_RECORD);
    }

    #[test]
    fn a_leg_that_both_machines_have_lost_in_turn_has_no_record() {
        let report = play(10845, None);
        assert_eq!(report.violations, []);
        assert!(report.losses.contains_key(&CdrLoss::StandbyFailed));
    }

    #[test]
    fn each_planted_bug_is_found_by_its_checker() {
        // A cut cable shows all three, and other seeds would only cost time.
        let is_short_cut = |seed: &u64| {
            let [fault] = faults::draw(*seed)[..] else { return false };
            fault.kind == faults::Kind::Cut { has_carrier: true } && fault.until_ms < 300_000
        };
        for (bug, invariant) in [
            (PairBug::NoRouterTest, checks::CALLS_SURVIVE),
            (PairBug::NoKill, checks::ONE_SWITCH),
            (PairBug::NoTerm, checks::ONE_RECORD),
        ] {
            let finds =
                |seed| play(seed, Some(bug)).violations.iter().any(|it| it.invariant == invariant);
            assert!((0..400).filter(is_short_cut).any(finds), "{bug:?}");
        }
        let lacks_router = |seed: &u64| !faults::has_router(*seed, &faults::draw(*seed));
        let report = play((0..400).find(lacks_router).unwrap(), Some(PairBug::NeedsRouter));
        assert_eq!(report.violations[0].invariant, checks::SOMEBODY_SERVES);
    }
}
