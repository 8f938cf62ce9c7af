//! What a module sees when it decides.

use std::cell::RefCell;
use std::collections::BTreeSet;

use super::{Facts, Fields, Node, Outcome, Program, Route, Wanted};

/// One decision of one module.
#[derive(Debug)]
pub(crate) struct Turn<'a> {
    /// The whole callflow.
    pub(crate) program: &'a Program,
    /// This step.
    pub(crate) node: &'a Node,
    /// This step's settings.
    pub(crate) data: &'a Fields,
    /// How the call came here.
    pub(crate) route: &'a Route,
    /// What the module remembered with its last application; empty when the call arrives here.
    pub(crate) memory: &'a str,
    /// The result of that application.
    pub(crate) outcome: &'a Outcome,
    /// The caller, the time and so on.
    pub(crate) facts: &'a Facts,
    /// Why the step before did not reach anybody, if the call has only just arrived from there.
    pub(crate) failure: &'a str,
    missing: RefCell<BTreeSet<Wanted>>,
}

impl<'a> Turn<'a> {
    pub(super) fn new(
        program: &'a Program,
        node: &'a Node,
        route: &'a Route,
        memory: &'a str,
        outcome: &'a Outcome,
        facts: &'a Facts,
        failure: &'a str,
    ) -> Self {
        let missing = RefCell::default();
        Self { program, node, data: &node.data, route, memory, outcome, facts, failure, missing }
    }

    /// Whether the call has only just arrived at this step.
    pub(crate) fn is_first(&self) -> bool {
        self.memory.is_empty()
    }

    /// The device whose rights, limits and caller ID count for the dialled number, and which pays
    /// for it: the phone that has transferred the caller there, or else the one that calls.
    ///
    /// A number that a callflow has chosen since then has nothing to do with the transfer.
    pub(crate) fn acting_device(&self) -> Option<&'a str> {
        let actor = self.facts.actor.as_deref().filter(|_| self.route.hops == 0);
        actor.or(self.facts.device.as_deref())
    }

    /// Looks something up as it is at this moment. If the node has not done so yet, the list is
    /// empty for now: the node looks it up, and the module decides again.
    pub(crate) fn look(&self, wanted: Wanted) -> &'a [(String, Fields)] {
        match self.facts.live.get(&wanted) {
            Some(found) => found,
            None => {
                self.missing.borrow_mut().insert(wanted);
                &[]
            }
        }
    }

    /// A document as it is at this moment.
    pub(crate) fn document(&self, id: &str) -> Option<&'a Fields> {
        if id.is_empty() {
            return None;
        }
        self.look(Wanted::Document(id.to_owned())).first().map(|(_, fields)| fields)
    }

    /// Whether something was looked for that the node has still to look up.
    pub(crate) fn lacks_facts(&self) -> bool {
        !self.missing.borrow().is_empty()
    }

    /// What [`Turn::look`] did not find in the facts.
    pub(super) fn missing(self) -> Vec<Wanted> {
        self.missing.into_inner().into_iter().collect()
    }
}
