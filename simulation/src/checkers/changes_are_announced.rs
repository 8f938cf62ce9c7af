//! An account's web server hears of each change that a node has acknowledged, also after a restart
//! of all nodes. Unless something breaks, it does so at once, whatever the servers of others do.

use std::collections::BTreeMap;
use std::time::Duration;

use super::control::SharedControl;
use super::outages::before;
use super::{Checker, Finding, Rest, Verdict};
use crate::cases::{self, NOT_DUE};
use crate::groups::CUT_OFF;

/// How long an event can take while no fault is in its way.
const AT_ONCE: Duration = Duration::from_secs(5);

/// How long it can take after the last fault: the server may have been paused for a minute.
const AFTER_FAULTS: Duration = Duration::from_secs(90);

pub(super) struct ChangesAreAnnounced(pub(super) SharedControl);

impl Checker for ChangesAreAnnounced {
    fn invariant(&self) -> &'static str {
        "changes are announced"
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        let heard = rest.world.heard_by_web_server().into_iter().rev();
        let first: BTreeMap<_, _> = heard.map(|event| (event.subject, event.at)).collect();
        let outages = &self.0.borrow().outages;
        let repaired = outages.last_repair(|it| outages.affects_webhooks(it));
        for (document, (node, written)) in rest.changes {
            let period = (before(*written, AFTER_FAULTS), *written + AT_ONCE);
            let due = match outages.any(period, |it| outages.affects_webhooks(it)) {
                true => repaired.max(*written) + AFTER_FAULTS,
                false => *written + AT_ONCE,
            };
            let is_missing = first.get(document).is_none_or(|at| *at > due);
            let excuse = if !rest.groups.can_announce(*node) {
                Some(CUT_OFF)
            } else if outages.has_lost_store(*node, *written) {
                Some("only copy destroyed")
            } else {
                (due > rest.world.now()).then_some(NOT_DUE)
            };
            cases::count(self.invariant(), excuse.filter(|_| is_missing));
            if is_missing && excuse.is_none() {
                let (written_s, due_s) = (written.0 / 1_000_000, due.0 / 1_000_000);
                return Err(Finding::new(format!(
                    "{document} was created in second {written_s}, and the web server of its \
                     account had not heard of it by second {due_s}"
                )));
            }
        }
        Ok(())
    }
}
