//! How much money a switch may lose with its disk: what no two nodes can have had a copy of.

use std::ops::{Range, RangeInclusive};
use std::time::Duration;

use fipple_emulator::Time;

use super::pots::Pot;
use super::shop::Price;
use crate::engine::Place;
use crate::scenario::{Fault, Scenario, TimedFault};

/// How long a change takes to reach two nodes, in milliseconds.
const COPIED_MS: u64 = 1_000;

/// How long a cluster takes to settle after a fault, in milliseconds.
const SETTLED_MS: u64 = 12_000;

/// A step of the simulation, with the default network.
pub(super) const STEP: Duration = Duration::from_millis(5);

/// A fault that takes changes of a pot with it.
pub(super) struct Loss {
    pub(super) switch: usize,
    /// When changes may be lost. It ends with the beginning of the fault.
    pub(super) window: Range<Time>,
    /// How far a power cut sets the file back, in milliseconds; none if the file is gone.
    pub(super) lost_ms: Option<u64>,
    /// Whether nothing else was wrong, so that nodes could keep their copies.
    pub(super) is_alone: bool,
}

/// When a fault and its aftermath last, in milliseconds.
fn span(timed: &TimedFault) -> Range<u64> {
    timed.at_ms..timed.at_ms + timed.for_ms + SETTLED_MS
}

/// Whether a fault in this time can keep the money in one switch's pot from a call on a switch.
pub(super) fn is_out_of_reach(
    faults: &[TimedFault],
    time: &Range<Time>,
    pot: usize,
    call: usize,
) -> bool {
    let overlaps =
        |span: Range<u64>| span.end * 1_000 >= time.start.0 && span.start * 1_000 <= time.end.0;
    faults.iter().any(|timed| {
        timed.fault.places().into_iter().any(|place| match place {
            Place::Switch(_) if pot == call && is_of_links(&timed.fault) => false,
            Place::Switch(at) => [pot, call].contains(&at) && overlaps(unconfirmed(timed, faults)),
            // A switch spends its own pot alone. Any two nodes can be needed to move money.
            Place::Node(_) => pot != call && overlaps(span(timed)),
            Place::Client => false,
        })
    })
}

/// Whether a fault leaves the switches that it names running.
fn is_of_links(fault: &Fault) -> bool {
    use Fault::{BadLink, CutOneWay, KillKeeper, Partition, PauseKeeper, Split};
    matches!(
        fault,
        Partition { .. }
            | Split { .. }
            | CutOneWay { .. }
            | BadLink { .. }
            | KillKeeper { .. }
            | PauseKeeper { .. }
    )
}

/// When a switch's fault may keep its pot closed: after a restart, nodes have to confirm it.
fn unconfirmed(timed: &TimedFault, faults: &[TimedFault]) -> Range<u64> {
    let hits_node = |it: &&TimedFault| {
        is_of_links(&it.fault)
            || it.fault.places().iter().any(|place| matches!(place, Place::Node(_)))
    };
    let outages = || faults.iter().filter(hits_node).map(span);
    let mut closed = span(timed);
    while let Some(outage) = outages().find(|it| it.contains(&closed.end)) {
        closed.end = outage.end;
    }
    closed
}

/// The losses of a scenario.
pub(super) fn all(scenario: &Scenario) -> Vec<Loss> {
    let loss = |timed: &TimedFault| {
        let (switch, lost_ms) = match timed.fault {
            Fault::PowerCut { place: Place::Switch(switch), lost_ms } => (switch, Some(lost_ms)),
            Fault::Kill { place: Place::Switch(switch) }
            | Fault::PowerOff { place: Place::Switch(switch) }
            | Fault::Destroy { place: Place::Switch(switch) } => (switch, None),
            _ => return None,
        };
        let others = || scenario.faults.iter().filter(|other| *other != timed).map(span);
        let mut since_ms = timed.at_ms;
        while let Some(earlier) = others().find(|it| it.start < since_ms && it.end >= since_ms) {
            since_ms = earlier.start;
        }
        let own = span(timed);
        let is_alone = others().all(|other| other.end < own.start || other.start > own.end);
        since_ms = match lost_ms {
            Some(lost_ms) if !is_alone => timed.at_ms.saturating_sub(lost_ms),
            _ => since_ms,
        };
        let window = Time(since_ms.saturating_sub(COPIED_MS) * 1_000)..Time(timed.at_ms * 1_000);
        Some(Loss { switch, window, lost_ms, is_alone })
    };
    scenario.faults.iter().filter_map(loss).collect()
}

impl Loss {
    /// Whether a change at this time may be lost. The fault takes effect with the next step.
    pub(super) fn covers(&self, time: &RangeInclusive<Time>) -> bool {
        *time.end() >= self.window.start && *time.start() <= self.window.end + STEP
    }

    /// What may be spent twice if this change of the pot is lost. A give and a debit count only
    /// after two nodes have them, so these are safe unless nodes fail too.
    pub(super) fn risk(&self, before: &Pot, after: &Pot) -> u64 {
        let talks = |pot: &Pot, leg: &String| {
            let hold = pot.holds.get(leg).filter(|hold| hold.answered > 0);
            hold.and_then(|hold| Some(Price::of(&hold.number)?.of_seconds(hold.seconds)))
                .unwrap_or(0)
        };
        let legs =
            after.holds.keys().map(|leg| talks(after, leg).saturating_sub(talks(before, leg)));
        let gone = |pot: &Pot| pot.given + pot.withdrawn;
        legs.sum::<u64>() + if self.is_alone { 0 } else { gone(after).saturating_sub(gone(before)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_hides_only_the_money_whose_way_it_blocks() {
        let hidden = |place, at_ms| {
            let faults = [TimedFault { at_ms, for_ms: 1_000, fault: Fault::Pause { place } }];
            [0, 1, 2].map(|pot| is_out_of_reach(&faults, &(Time(0)..Time(3_000_000)), pot, 0))
        };
        assert_eq!(hidden(Place::Node(0), 2_000), [false, true, true]);
        assert_eq!(hidden(Place::Switch(1), 2_000), [false, true, false]);
        assert_eq!(hidden(Place::Switch(0), 2_000), [true; 3]);
        assert_eq!(hidden(Place::Switch(0), 4_000), [false; 3]);
    }

    #[test]
    fn a_switch_that_is_cut_off_has_its_own_money() {
        let fault = Fault::Partition { away: vec![Place::Switch(0)] };
        let faults = [TimedFault { at_ms: 0, for_ms: 9_000, fault }];
        let hidden = [0, 1].map(|pot| is_out_of_reach(&faults, &(Time(0)..Time(1)), pot, 0));
        assert_eq!(hidden, [false, true]);
    }

    #[test]
    fn a_restarted_switch_has_no_money_until_nodes_are_back() {
        let kill = |place, for_ms| TimedFault { at_ms: 0, for_ms, fault: Fault::Kill { place } };
        let faults = [kill(Place::Switch(0), 1_000), kill(Place::Node(0), 100_000)];
        let late = Time(90_000_000)..Time(93_000_000);
        assert!(is_out_of_reach(&faults, &late, 0, 0));
        assert!(!is_out_of_reach(&faults, &late, 1, 1));
        assert!(!is_out_of_reach(&faults[..1], &late, 0, 0));
    }
}
