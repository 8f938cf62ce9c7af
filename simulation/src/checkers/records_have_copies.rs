//! When all is quiet, each record is on two nodes, and in two zones where there are two. A
//! group can only make copies on its own full members, but older ones elsewhere count.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_emulator::Time;

use super::control::SharedControl;
use super::{Checker, Finding, Rest, Verdict};
use crate::cases::{self, NOT_DUE};
use crate::engine::Place;
use crate::groups::CUT_OFF;

/// How long a missing copy can take: a node looks for such records once a minute, and may have to
/// find the others first.
const COPYING: Duration = Duration::from_secs(80);

/// How long a copy takes when nothing is disturbed.
const AT_ONCE: Duration = Duration::from_secs(10);

pub(super) struct RecordsHaveCopies(pub(super) SharedControl);

impl Checker for RecordsHaveCopies {
    fn invariant(&self) -> &'static str {
        "records have copies"
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        let now = rest.world.now();
        // Only full members keep copies.
        if rest.world.full_members().len() < 2 {
            return Ok(());
        }
        let outages = &self.0.borrow().outages;
        let repaired = outages.last_repair(|it| outages.affects_storage(it));
        let zones = |nodes: &[usize]| {
            nodes.iter().map(|node| rest.far.contains(&(node + 1))).collect::<BTreeSet<_>>().len()
        };
        let mut records: BTreeMap<&str, (Time, Vec<usize>)> = BTreeMap::new();
        for (node, legs) in &rest.recorded {
            for leg in legs {
                let (stored, holders) = records.entry(&leg.uuid).or_insert((leg.at, Vec::new()));
                *stored = leg.at.min(*stored);
                holders.extend((!holders.contains(node)).then_some(*node));
            }
        }
        for (uuid, (stored, mut holders)) in records {
            let groups = holders.iter().filter_map(|node| rest.groups.with(Place::Node(*node)));
            let groups: Vec<_> = groups.collect();
            holders.extend(rest.stranded_copies(uuid));
            let lacks_copy = |members: &[usize]| {
                holders.len() < members.len().min(2) || zones(&holders) < zones(members)
            };
            if !groups.iter().any(|group| lacks_copy(&group.full_members)) {
                let is_excused = lacks_copy(&rest.world.full_members());
                cases::count(self.invariant(), is_excused.then_some(CUT_OFF));
            } else if (stored + AT_ONCE).max(repaired + COPYING) > now {
                cases::excused(self.invariant(), NOT_DUE);
            } else {
                cases::judged(self.invariant());
                let (node, others) = (Place::Node(holders[0]), holders.len() - 1);
                return Err(Finding::new(format!(
                    "{node} has the record of leg {uuid}, with {others} copies and none in \
                     another zone"
                )));
            }
        }
        Ok(())
    }
}
