//! Follows stored transfers and forwards without a call, for the checker.

use std::collections::BTreeSet;

use fipple_model::{CallForward, Callflow, Step};

use crate::call_rules::{can_match, refusal};
use crate::engine::{Account, Facts, MOVES_MAX};
use crate::number::emergency_meant;
use crate::policy::Reason;
use crate::vacant::Numbering;

/// The modules after which every call continues at once.
const PASSING: [&str; 6] =
    ["answer", "noop", "prepend_cid", "set_cid", "set_variable", "set_variables"];

/// The modules that choose the same branch again if a call returns at once.
const BRANCHING: [&str; 2] = ["cidlistmatch", "temporal_route"];

fn is_passing(step: Step<'_>) -> bool {
    step.data().is_skipped() || PASSING.contains(&step.module())
}

/// The transfers and jumps that a caller reaches without hearing anything, with their paths.
pub fn silent_exits(callflow: Callflow<'_>) -> Vec<(String, Step<'_>)> {
    let mut rest = Vec::from_iter(callflow.first_step().map(|it| ("flow".to_owned(), it)));
    let mut found = Vec::new();
    while let Some((path, step)) = rest.pop() {
        if is_passing(step) {
            rest.extend(step.next().map(|next| (format!("{path}.children._"), next)));
        } else if BRANCHING.contains(&step.module()) && step.data().action().is_empty() {
            rest.extend(step.children().map(|(key, it)| (format!("{path}.children.{key}"), it)));
        } else if step.module() == "callflow" {
            found.push((format!("{path}.data.id"), step));
        } else if step.module() == "transfer" && step.data().target().is_some() {
            found.push((format!("{path}.data.target"), step));
        }
    }
    found
}

impl Numbering {
    /// Whether every call that reaches a step gets to this callflow without hearing anything.
    pub fn leads_to(&self, step: Step<'_>, callflow: &str) -> bool {
        self.follow(self.callflow_after(step)).0.contains(callflow)
    }

    /// The ID of the user or device that every call to a number rings first.
    pub fn party_at(&self, number: &str) -> Option<&str> {
        let step = self.follow(self.routing.select(number, false).map(|it| it.callflow)).1?;
        ["device", "user"].contains(&step.module()).then(|| step.data().id())
    }

    /// Why the outbound policy refuses every call that `member` forwards. `facts` must have the
    /// account chain, and the documents of the member and its user.
    pub fn forwarding_refusal(
        &self,
        account: &Account,
        (member, forward): (&str, CallForward<'_>),
        facts: Facts,
    ) -> Option<Reason> {
        self.settle(account, facts, |turn| refusal(turn, (member, forward), forward.number()))
    }

    /// Whether a caller can match this exception to a forward.
    pub fn is_caller(&self, written: &str) -> bool {
        self.settle(&self.account, Facts::default(), |turn| can_match(turn, written))
    }

    fn callflow_after(&self, step: Step<'_>) -> Option<String> {
        match (step.module(), step.data().target()) {
            ("callflow", _) => Some(step.data().id().to_owned()),
            // An emergency call leaves before its callflow starts.
            ("transfer", Some(to)) if emergency_meant(to, &self.account.country).is_none() => {
                self.routing.select(to, true).map(|it| it.callflow)
            }
            _ => None,
        }
    }

    /// The callflows that every call passes from this one on, and the step that it arrives at.
    fn follow(&self, mut next: Option<String>) -> (BTreeSet<String>, Option<Step<'_>>) {
        let (mut passed, mut last) = (BTreeSet::<String>::new(), None);
        while let Some(id) = next.filter(|id| passed.len() < MOVES_MAX && !passed.contains(id)) {
            let first = self.documents.get(&id).and_then(|it| Callflow(it).first_step());
            last = std::iter::successors(first, |step| step.next()).find(|it| !is_passing(*it));
            next = last.and_then(|step| self.callflow_after(step));
            passed.insert(id);
        }
        (passed, last)
    }
}
