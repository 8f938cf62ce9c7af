//! A customer's web server hears of each leg that has a record, however often it fails and
//! whichever nodes die.

use std::collections::BTreeSet;
use std::time::Duration;

use super::control::SharedControl;
use super::{Checker, Finding, Rest, Verdict};
use crate::cases;
use crate::engine::Place;

/// How long an event can take when nothing is disturbed any more: a node has to attach to the
/// switch and fetch the record, and the server may have been paused for a minute.
const DELIVERY: Duration = Duration::from_secs(90);

pub(super) struct WebhooksHearOfCalls(pub(super) SharedControl);

impl Checker for WebhooksHearOfCalls {
    fn invariant(&self) -> &'static str {
        "webhooks hear of calls"
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        let outages = &self.0.borrow().outages;
        let repaired = outages.last_repair(|it| outages.affects_webhooks(it));
        let heard = rest.world.heard_by_web_server();
        let heard: BTreeSet<_> = heard.iter().map(|event| event.subject.as_str()).collect();
        let mut counted = BTreeSet::new();
        for (node, legs) in &rest.recorded {
            let missing = legs.iter().find(|leg| {
                let is_missing = !heard.contains(leg.uuid.as_str());
                let is_early = is_missing && leg.at.max(repaired) + DELIVERY > rest.world.now();
                if counted.insert(&leg.uuid) {
                    cases::count(self.invariant(), is_early.then_some("run ended"));
                }
                is_missing && !is_early
            });
            if let Some(leg) = missing {
                return Err(Finding::new(format!(
                    "{} has a record of leg {}, and the web server of its account has not heard \
                     of it",
                    Place::Node(*node),
                    leg.uuid
                )));
            }
        }
        Ok(())
    }
}
