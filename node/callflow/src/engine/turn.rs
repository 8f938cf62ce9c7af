//! What a module sees when it decides.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use fipple_model::{Callflow, Device, Document, Party, User};

use super::{
    Ability, Account, Compiler, Facts, Fields, Node, Outcome, Program, Route, Stored, Wanted,
};
use crate::policy::Verdict;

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
    trace: RefCell<Trace>,
}

/// What modules leave behind on the way to a decision.
#[derive(Debug, Default)]
pub(crate) struct Trace {
    pub(super) verdicts: Vec<Verdict>,
    /// For the next application, whichever step runs it.
    pub(super) variables: Vec<(String, String)>,
}

impl<'a> Turn<'a> {
    pub(crate) fn new(
        program: &'a Program,
        node: &'a Node,
        route: &'a Route,
        memory: &'a str,
        outcome: &'a Outcome,
        facts: &'a Facts,
        failure: &'a str,
    ) -> Self {
        let (data, missing, trace) = (&node.data, RefCell::default(), RefCell::default());
        Self { program, node, data, route, memory, outcome, facts, failure, missing, trace }
    }

    /// Whether the call has only just arrived at this step.
    pub(crate) fn is_first(&self) -> bool {
        self.memory.is_empty()
    }

    /// What the module has remembered. None if it has no such state.
    pub(crate) fn state<S: Stored<'a>>(&self) -> Option<S> {
        S::parse(self.memory)
    }

    pub(crate) fn is_in(&self, state: impl Stored<'a>) -> bool {
        self.memory == state.stored()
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

    pub(crate) fn is_able(&self, ability: Ability) -> bool {
        !self.look(Wanted::Ability(ability)).is_empty()
    }

    /// A document as it is at this moment.
    pub(crate) fn document(&self, id: &str) -> Option<&'a Fields> {
        if id.is_empty() {
            return None;
        }
        self.look(Wanted::Document(id.to_owned())).first().map(|(_, fields)| fields)
    }

    /// The same, if it has this type.
    pub(crate) fn document_of(&self, kind: &str, id: &str) -> Option<&'a Fields> {
        self.document(id).filter(|found| Document(found).is_a(kind))
    }

    /// A media that this user's settings may name; without a user, the account's.
    pub(crate) fn media(&self, id: &str, user: Option<&str>) -> Option<&'a Fields> {
        self.document(id).filter(|found| Document(found).is_media_for(user))
    }

    pub(crate) fn device<'b>(&self, id: &'b str) -> Option<Device<'b>>
    where
        'a: 'b,
    {
        Some(Device::new(id, self.document(id)?))
    }

    pub(crate) fn user<'b>(&self, id: &'b str) -> Option<User<'b>>
    where
        'a: 'b,
    {
        Some(User::new(id, self.document_of("user", id)?))
    }

    /// The device that calls, if one of the account does.
    pub(crate) fn calling_device(&self) -> Option<Device<'a>> {
        self.device(self.facts.device.as_deref()?)
    }

    /// The device whose settings a feature code changes: the one that calls, unless a colleague has
    /// forwarded or transferred it here.
    pub(crate) fn dialing_device(&self) -> Option<Device<'a>> {
        let is_transferred = self.facts.actor.is_some() && self.facts.actor != self.facts.device;
        self.calling_device().filter(|_| !is_transferred && self.route.forwardings() == 0)
    }

    /// The callflow that a number selects, other than `no_match`.
    pub(crate) fn callflow(&self, number: &str) -> Option<Callflow<'a>> {
        self.look(Wanted::Callflow(number.to_owned())).first().map(|(_, fields)| Callflow(fields))
    }

    /// Whether something was looked for that the node has still to look up.
    pub(crate) fn lacks_facts(&self) -> bool {
        !self.missing.borrow().is_empty()
    }

    /// The party of the device or user with this ID. Without one, it is the account itself.
    pub(crate) fn party<'b>(&self, id: Option<&'b str>) -> Party<'b>
    where
        'a: 'b,
    {
        let account = self.program.account.view();
        let device = id.and_then(|id| self.device(id));
        let (device, user) = match device {
            Some(found) if Document(found.fields).kind() == "user" => (None, id),
            _ => (device, device.and_then(Device::user_id)),
        };
        let user = user.and_then(|id| self.user(id));
        Party { device, user, account }
    }

    /// The party that calls: a device of the account, or the account itself for calls from outside.
    pub(crate) fn calling_party(&self) -> Party<'a> {
        self.party(self.facts.device.as_deref())
    }

    /// Keeps a verdict of the outbound policy.
    pub(crate) fn note(&self, verdict: &Verdict) {
        let verdicts = &mut self.trace.borrow_mut().verdicts;
        if !verdicts.contains(verdict) {
            verdicts.push(verdict.clone());
        }
    }

    /// Has the next application set a channel variable.
    pub(crate) fn leave(&self, (name, value): (String, String)) {
        self.trace.borrow_mut().variables.push((name, value));
    }

    /// Keeps one of the step's [`results`](crate::application::results), if a pivot may follow.
    pub(crate) fn report(&self, name: &str, result: String) {
        if self.program.nodes.iter().any(|node| node.module == "pivot") {
            self.leave((name.to_owned(), result));
        }
    }

    /// What the module has left, or what [`Turn::look`] did not find in the facts.
    pub(crate) fn finish(self) -> Result<Trace, Vec<Wanted>> {
        let mut missing = Vec::from_iter(self.missing.into_inner());
        // The other facts may change the language, or show that the text is not needed.
        if !missing.iter().all(Wanted::is_rendered) {
            missing.retain(|wanted| !wanted.is_rendered());
        }
        if missing.is_empty() { Ok(self.trace.into_inner()) } else { Err(missing) }
    }
}

/// Decides something for an account outside of any call, or returns what the facts lack.
pub(crate) fn without_call<T>(
    account: &Account,
    facts: &Facts,
    decide: impl FnOnce(&Turn<'_>) -> T,
) -> Result<T, Vec<Wanted>> {
    let program = Compiler::new(account.clone(), "", &Fields::new()).finish();
    let node = Node { module: String::new(), data: Fields::new(), children: BTreeMap::new() };
    let (route, outcome) = (Route::default(), Outcome::default());
    let turn = Turn::new(&program, &node, &route, "", &outcome, facts, "");
    let decided = decide(&turn);
    turn.finish().map(|_| decided)
}
