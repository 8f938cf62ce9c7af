//! An account's web server hears of each change that a node has acknowledged, also after a restart
//! of all nodes. Unless something breaks, it does so at once, whatever the servers of others do.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_emulator::Time;

use super::{Checker, Finding, Rest, Verdict};
use crate::scenario::Fault;

/// How long an event can take in a run without faults.
const AT_ONCE: Duration = Duration::from_secs(5);

/// How long it can take after the last fault: the server may have been paused for a minute.
const AFTER_FAULTS: Duration = Duration::from_secs(90);

#[derive(Default)]
pub(super) struct ChangesAreAnnounced {
    has_faults: bool,
}

impl Checker for ChangesAreAnnounced {
    fn invariant(&self) -> &'static str {
        "changes are announced"
    }

    fn faulted(&mut self, _: Time, _: &Fault, _: bool) {
        self.has_faults = true;
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        let heard = rest.world.heard_by_web_server().into_iter().rev();
        let first: BTreeMap<_, _> = heard.map(|event| (event.subject, event.at)).collect();
        for (document, written) in rest.changes {
            let due = match self.has_faults {
                true => rest.quiet_since.max(*written) + AFTER_FAULTS,
                false => *written + AT_ONCE,
            };
            if due <= rest.world.now() && first.get(document).is_none_or(|at| *at > due) {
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
