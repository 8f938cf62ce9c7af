//! The faults of a run so far, and which machines and links each of them affects.

use std::time::Duration;

use fipple_emulator::Time;

use crate::engine::Place;
use crate::scenario::{Fault, Scenario};

/// From when to when, inclusive.
pub(super) type Period = (Time, Time);

/// The moment so long before another, or the start of the run.
pub(super) fn before(at: Time, lead: Duration) -> Time {
    Time(at.0.saturating_sub(lead.as_micros() as u64))
}

/// A fault that has begun.
pub(super) struct Outage {
    pub(super) fault: Fault,
    pub(super) began: Time,
    pub(super) ended: Option<Time>,
}

/// All faults that have begun, and the routes that decide what they affect.
pub(super) struct Outages {
    all: Vec<Outage>,
    pub(super) full_members: Vec<usize>,
}

impl Outages {
    pub(super) fn new(scenario: &Scenario) -> Self {
        Self { all: Vec::new(), full_members: scenario.full_members().collect() }
    }

    pub(super) fn faulted(&mut self, at: Time, fault: &Fault, begins: bool) {
        if begins {
            self.all.push(Outage { fault: fault.clone(), began: at, ended: None });
        } else if let Some(outage) =
            self.all.iter_mut().find(|it| it.ended.is_none() && it.fault == *fault)
        {
            outage.ended = Some(at);
        }
    }

    /// Those that overlap a period.
    pub(super) fn during(&self, (from, to): Period) -> impl Iterator<Item = &Outage> {
        self.all.iter().filter(move |it| it.began <= to && it.ended.is_none_or(|end| end >= from))
    }

    /// Whether such a fault overlaps a period.
    pub(super) fn any(&self, period: Period, matters: impl Fn(&Fault) -> bool) -> bool {
        self.during(period).any(|outage| matters(&outage.fault))
    }

    /// Whether such a fault has not been repaired yet.
    pub(super) fn has(&self, matters: impl Fn(&Fault) -> bool) -> bool {
        self.all.iter().any(|outage| outage.ended.is_none() && matters(&outage.fault))
    }

    /// When the last such fault was repaired, or began if it is permanent. The start of the run if
    /// there was none.
    pub(super) fn last_repair(&self, matters: impl Fn(&Fault) -> bool) -> Time {
        let outages = self.all.iter().filter(|it| matters(&it.fault));
        let ends = outages.map(|it| it.ended.unwrap_or(it.began));
        ends.max().unwrap_or_default()
    }

    /// Whether a node's store was destroyed or damaged after a moment.
    pub(super) fn has_lost_store(&self, node: usize, since: Time) -> bool {
        let stops = self.all.iter().filter(|it| it.fault.stops(Place::Node(node)));
        // Flipped bits are found at the next start.
        let running_since = stops.map(|it| it.began).filter(|at| *at < since).max();
        let mut wipes = self.all.iter().filter(|it| it.fault.wipes() == Some(node));
        wipes.any(|it| match it.fault {
            Fault::FlippedBits { .. } => Some(it.began) > running_since,
            _ => it.ended.is_none_or(|ended| ended >= since),
        })
    }

    /// Whether a fault can keep two nodes from talking. Full members relay between edges.
    pub(super) fn separates(&self, fault: &Fault, one: usize, other: usize) -> bool {
        let is_relayed =
            one != other && [one, other].iter().all(|it| !self.full_members.contains(it));
        fault.disturbs(Place::Node(one), Place::Node(other))
            || is_relayed && [one, other].iter().any(|edge| self.hides_member(fault, *edge))
    }

    /// Whether a fault can keep a node from talking to some full member.
    pub(super) fn hides_member(&self, fault: &Fault, node: usize) -> bool {
        self.full_members.iter().any(|full| fault.disturbs(Place::Node(node), Place::Node(*full)))
    }

    /// Whether a fault can delay the copying of stored data: it affects a node, its disk or its
    /// clock, or its link to a full member.
    pub(super) fn affects_storage(&self, fault: &Fault) -> bool {
        fault.places().iter().any(|place| match place {
            Place::Node(node) => fault.spares_calls() || self.hides_member(fault, *node),
            Place::Switch(_) | Place::Client => false,
        })
    }

    /// Whether a fault can delay a webhook whose event a node has stored.
    pub(super) fn affects_webhooks(&self, fault: &Fault) -> bool {
        self.affects_storage(fault)
            || self.full_members.iter().any(|it| fault.degrades(Place::Node(*it), Place::Client))
    }
}

impl Fault {
    /// Whether this stops or freezes the node or the switch on a machine.
    pub(crate) fn stops(&self, machine: Place) -> bool {
        match self {
            Self::Kill { place }
            | Self::PowerOff { place }
            | Self::Crash { place, .. }
            | Self::PowerCut { place, .. }
            | Self::Destroy { place }
            | Self::Stop { place }
            | Self::Leave { place }
            | Self::Die { place }
            | Self::Pause { place } => *place == machine,
            _ => false,
        }
    }

    /// Whether this drops all packets between two machines, in one direction or both.
    pub(crate) fn cuts(&self, one: Place, other: Place) -> bool {
        [(one, other), (other, one)].iter().any(|(one, other)| match self {
            Self::Partition { away } => away.contains(one) && !away.contains(other),
            Self::Split { some, others } => some.contains(one) && others.contains(other),
            Self::CutOneWay { from, to } => (from, to) == (one, other),
            _ => false,
        })
    }

    /// Whether this drops or delays any packets between two machines.
    pub(crate) fn degrades(&self, one: Place, other: Place) -> bool {
        self.cuts(one, other)
            || [(one, other), (other, one)].iter().any(|(one, other)| match self {
                Self::BadLink { between, and, .. } => (between, and) == (one, other),
                Self::RestartRouter { place } => place == one && one != other,
                // The switch's own node needs no keeper to reach it.
                Self::KillKeeper { place } | Self::PauseKeeper { place } => {
                    place == one && matches!(other, Place::Node(it) if Place::Switch(*it) != *place)
                }
                _ => false,
            })
    }

    /// Whether this affects either of two machines, or the link between them.
    pub(crate) fn disturbs(&self, one: Place, other: Place) -> bool {
        self.stops(one) || self.stops(other) || self.degrades(one, other)
    }

    /// Whether this fills a node's disk, or slows it down.
    pub(crate) fn hampers_disk(&self, node: usize) -> bool {
        matches!(
            self,
            Self::FullDisk { place } | Self::SlowDisk { place, .. } if *place == Place::Node(node)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_affects_only_its_own_machines_and_links() {
        let (node, other, switch) = (Place::Node(0), Place::Node(1), Place::Switch(0));
        for (fault, affects) in [
            (Fault::CutOneWay { from: switch, to: node }, true),
            (Fault::CutOneWay { from: node, to: switch }, true),
            (Fault::CutOneWay { from: other, to: switch }, false),
            (Fault::Partition { away: vec![switch] }, true),
            (Fault::Partition { away: vec![node, other] }, true),
            (Fault::Partition { away: vec![node, switch] }, false),
            (Fault::Split { some: vec![node], others: vec![other] }, false),
            (Fault::Pause { place: node }, true),
            (Fault::Kill { place: other }, false),
            (Fault::Kill { place: Place::Switch(1) }, false),
            (Fault::KillKeeper { place: switch }, false),
            (Fault::FullDisk { place: node }, false),
        ] {
            assert_eq!(fault.disturbs(node, switch), affects, "{fault}");
        }
        assert!(Fault::KillKeeper { place: switch }.disturbs(other, switch));
    }

    #[test]
    fn only_edges_depend_on_a_third_node() {
        let scenario = Scenario { nodes: 4, edges: vec![3, 4], ..Scenario::default() };
        let (outages, death) = (Outages::new(&scenario), Fault::Kill { place: Place::Node(0) });
        assert!(outages.separates(&death, 2, 3));
        assert!(!outages.separates(&death, 1, 2) && !outages.separates(&death, 2, 2));
    }
}
