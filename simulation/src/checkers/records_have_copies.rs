//! When all is quiet, each record is on two nodes, and in two zones where there are two.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{Checker, Finding, Rest, Verdict};
use crate::engine::Place;

/// How long a missing copy can take: a node looks for such records once a minute, and may have to
/// find the others first.
const COPYING: Duration = Duration::from_secs(80);

/// How long a copy takes when nothing is disturbed.
const AT_ONCE: Duration = Duration::from_secs(10);

pub(super) struct RecordsHaveCopies;

impl Checker for RecordsHaveCopies {
    fn invariant(&self) -> &'static str {
        "records have copies"
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        let now = rest.world.now();
        // Only full members keep copies.
        let full: BTreeSet<usize> = rest.office.iter().map(|(node, _)| *node).collect();
        if rest.quiet_since + COPYING > now || full.len() < 2 {
            return Ok(());
        }
        let zones = |nodes: &BTreeSet<usize>| {
            nodes.iter().map(|node| rest.far.contains(&(node + 1))).collect::<BTreeSet<_>>().len()
        };
        let mut holders: BTreeMap<&str, BTreeSet<usize>> = BTreeMap::new();
        for (node, legs) in &rest.recorded {
            legs.iter().for_each(|leg| _ = holders.entry(&leg.uuid).or_default().insert(*node));
        }
        for (node, legs) in &rest.recorded {
            for leg in legs.iter().filter(|leg| leg.at + AT_ONCE <= now) {
                let nodes = &holders[leg.uuid.as_str()];
                if nodes.len() < 2 || zones(nodes) < zones(&full) {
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
