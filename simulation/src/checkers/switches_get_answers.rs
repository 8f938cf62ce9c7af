//! A node answers a switch's question about a phone at once, while a program takes all connections
//! that it can get.

use std::time::Duration;

use super::control::SharedControl;
use super::rest_answers::was_unreachable;
use super::{Checker, Finding, Verdict};
use crate::cases;
use crate::engine::{Place, Purpose, RestAnswer};

const AT_ONCE: Duration = Duration::from_secs(1);

pub(super) struct SwitchesGetAnswers(pub(super) SharedControl);

impl Checker for SwitchesGetAnswers {
    fn invariant(&self) -> &'static str {
        "switches get answers"
    }

    fn answered(&mut self, answer: &RestAnswer) -> Verdict {
        if answer.purpose != Purpose::Fetch {
            return Ok(());
        }
        let is_good = matches!(answer.outcome, Ok((200, _))) && answer.at <= answer.asked + AT_ONCE;
        let is_excused = !is_good && was_unreachable(&self.0.borrow(), answer);
        cases::count(self.invariant(), is_excused.then_some("node unreachable"));
        if is_good || is_excused {
            return Ok(());
        }
        let (node, ms) = (Place::Node(answer.node), answer.at.micros_since(answer.asked) / 1_000);
        let status = answer.outcome.as_ref().map(|(status, _)| status);
        Err(Finding::new(format!("{node} answered a switch after {ms} ms, with {status:?}")))
    }
}
