//! A node answers a switch's question about a phone at once, while a program takes all connections
//! that it can get.

use std::time::Duration;

use fipple_emulator::Time;

use super::disturbances::Disturbances;
use super::{Checker, Finding, Verdict};
use crate::engine::{Place, Purpose, RestAnswer};
use crate::scenario::Fault;

const AT_ONCE: Duration = Duration::from_secs(1);

/// How long after a disturbance a node may still be starting.
const SETTLED: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct SwitchesGetAnswers {
    disturbances: Disturbances,
}

impl Checker for SwitchesGetAnswers {
    fn invariant(&self) -> &'static str {
        "switches get answers"
    }

    fn faulted(&mut self, at: Time, fault: &Fault, begins: bool) {
        self.disturbances.faulted(at, fault, begins);
    }

    fn answered(&mut self, answer: &RestAnswer) -> Verdict {
        let is_good = matches!(answer.outcome, Ok((200, _))) && answer.at <= answer.asked + AT_ONCE;
        if answer.purpose != Purpose::Fetch
            || is_good
            || !self.disturbances.quiet_for(SETTLED, answer.asked)
        {
            return Ok(());
        }
        let (node, ms) = (Place::Node(answer.node), answer.at.micros_since(answer.asked) / 1_000);
        let status = answer.outcome.as_ref().map(|(status, _)| status);
        Err(Finding::new(format!("{node} answered a switch after {ms} ms, with {status:?}")))
    }
}
