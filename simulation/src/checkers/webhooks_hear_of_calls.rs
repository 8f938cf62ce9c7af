//! A customer's web server hears of each leg that has a record, however often it fails and
//! whichever nodes die.

use std::collections::BTreeSet;
use std::time::Duration;

use super::control::SharedControl;
use super::{Checker, Finding, Rest, Verdict};
use crate::cases::{self, NOT_DUE};
use crate::engine::Place;
use crate::groups::CUT_OFF;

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
        // A leg is excused only if no node that has its record reaches the server.
        let mut recorded: Vec<_> = rest.recorded.iter().collect();
        recorded.sort_by_key(|(node, _)| !rest.groups.can_announce(*node));
        for (node, legs) in recorded {
            let missing = legs.iter().find(|leg| {
                let is_missing = !heard.contains(leg.uuid.as_str());
                let excuse = match rest.groups.can_announce(*node) {
                    true => (leg.at.max(repaired) + DELIVERY > rest.world.now()).then_some(NOT_DUE),
                    false => Some(CUT_OFF),
                };
                if counted.insert(&leg.uuid) {
                    cases::count(self.invariant(), excuse.filter(|_| is_missing));
                }
                is_missing && excuse.is_none()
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
