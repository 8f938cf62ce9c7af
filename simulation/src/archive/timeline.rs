//! The true state of the machines, second by second, from the faults that were played.

use std::collections::BTreeSet;
use std::time::Duration;

use fipple_emulator::Time;

use super::TICK;
use crate::engine::{NodeState, Place, World};
use crate::faults::Faults;
use crate::scenario::Fault;

#[derive(Clone, Default)]
pub(super) struct Second {
    pub(super) at: Time,
    /// The full members that run and reach each other, whatever their clocks and disks do.
    pub(super) connected: BTreeSet<usize>,
    /// The nodes whose disks are full.
    pub(super) full: BTreeSet<usize>,
    /// Whether a node may be too slow to answer, because its searches wait behind writes.
    pub(super) has_slow_disk: bool,
    /// Whether a disk has just flipped bits, which may have destroyed a copy.
    pub(super) has_damage: bool,
    /// Whether a partition has cut off some node.
    pub(super) is_split: bool,
    /// Whether all machines run and reach each other.
    pub(super) is_whole: bool,
}

impl Second {
    pub(super) fn of(world: &World, Faults { ongoing: faults, flipped_at, .. }: &Faults) -> Self {
        let outages = faults.iter().filter(|fault| !fault.spares_calls());
        let affected: Vec<Place> = outages.flat_map(Fault::places).collect();
        let connected = world.full_members().into_iter().filter(|node| {
            world.node_state(*node) == NodeState::Up && !affected.contains(&Place::Node(*node))
        });
        Self {
            at: world.now(),
            connected: connected.collect(),
            full: (0..world.node_count()).filter(|node| world.disk(*node).is_full()).collect(),
            has_slow_disk: faults.iter().any(|fault| matches!(fault, Fault::SlowDisk { .. })),
            has_damage: flipped_at.is_some_and(|at| at + 2 * TICK > world.now()),
            is_split: faults.iter().any(cuts_off_a_node),
            is_whole: affected.is_empty(),
        }
    }

    /// How many other members could take a copy from this node.
    pub(super) fn targets(&self, node: usize) -> usize {
        self.connected.difference(&self.full).filter(|other| **other != node).count()
    }
}

fn cuts_off_a_node(fault: &Fault) -> bool {
    matches!(fault, Fault::Partition { .. } | Fault::Split { .. })
        && fault.places().iter().any(|place| matches!(place, Place::Node(_)))
}

#[derive(Default)]
pub(super) struct Timeline(pub(super) Vec<Second>);

impl Timeline {
    pub(super) fn between(&self, from: Time, to: Time) -> &[Second] {
        let rest = &self.0[self.0.partition_point(|second| second.at < from)..];
        &rest[..rest.partition_point(|second| second.at <= to)]
    }

    /// Whether something was true from `lead` before a period until its end.
    pub(super) fn held(
        &self,
        lead: Duration,
        (from, to): (Time, Time),
        is_true: impl Fn(&Second) -> bool,
    ) -> bool {
        let from = Time(from.0.saturating_sub(lead.as_micros() as u64));
        self.between(from, to).iter().all(is_true)
    }
}
