//! When all is quiet, each record is on two nodes, and in two zones where there are two.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::control::SharedControl;
use super::{Checker, Finding, Rest, Verdict};
use crate::cases;
use crate::engine::Place;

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
        let full: BTreeSet<usize> = rest.office.iter().map(|(node, _)| *node).collect();
        if full.len() < 2 {
            return Ok(());
        }
        let outages = &self.0.borrow().outages;
        let repaired = outages.last_repair(|it| outages.affects_storage(it));
        let zones = |nodes: &BTreeSet<usize>| {
            nodes.iter().map(|node| rest.far.contains(&(node + 1))).collect::<BTreeSet<_>>().len()
        };
        let mut holders: BTreeMap<&str, BTreeSet<usize>> = BTreeMap::new();
        for (node, legs) in &rest.recorded {
            legs.iter().for_each(|leg| _ = holders.entry(&leg.uuid).or_default().insert(*node));
        }
        for (node, legs) in &rest.recorded {
            for leg in legs {
                let nodes = &holders[leg.uuid.as_str()];
                let lacks_copy = nodes.len() < 2 || zones(nodes) < zones(&full);
                let is_early = lacks_copy && (leg.at + AT_ONCE).max(repaired + COPYING) > now;
                if nodes.first() == Some(node) {
                    cases::count(self.invariant(), is_early.then_some("run ended"));
                }
                if lacks_copy && !is_early {
                    let (node, uuid, others) = (Place::Node(*node), &leg.uuid, nodes.len() - 1);
                    return Err(Finding::new(format!(
                        "{node} has the record of leg {uuid}, with {others} copies and none in \
                         another zone"
                    )));
                }
            }
        }
        Ok(())
    }
}
