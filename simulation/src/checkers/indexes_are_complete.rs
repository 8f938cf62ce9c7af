//! A search by way of the index finds what reading all lines finds, also after a power failure.

use std::collections::BTreeSet;

use super::{Checker, Finding, Rest, Verdict};
use crate::cases;
use crate::engine::Place;

pub(super) struct IndexesAreComplete;

impl Checker for IndexesAreComplete {
    fn invariant(&self) -> &'static str {
        "indexes are complete"
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        for (node, legs) in &rest.recorded {
            cases::judged_many(self.invariant(), legs.len());
            let place = Place::Node(*node);
            let Some(found) = rest.indexed.get(node) else {
                return Err(Finding::new(format!("{place} cannot search its records")));
            };
            let found: BTreeSet<_> = found.iter().collect();
            if let Some(leg) = legs.iter().find(|leg| !found.contains(&leg.uuid)) {
                let uuid = &leg.uuid;
                return Err(Finding::new(format!(
                    "{place} has a line about leg {uuid}, and its search does not find it"
                )));
            }
        }
        Ok(())
    }
}
