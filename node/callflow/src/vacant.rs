//! Vacant extensions: numbers that a document names, but that nobody has. They must not reach a
//! trunk.
//!
//! The digits alone cannot tell, as 115 is both a colleague and a public service in Germany. So an
//! account keeps a document for each former extension. That is missing if an older release has
//! freed the number, so a short number that neither the numbering plan nor a route explains is
//! reported too. Its calls still leave: another PBX may be behind the default route.

use std::collections::BTreeMap;

use fipple_model::{Callflow, Step};

use crate::dialplan::{capture, is_emergency_call, outside_number};
use crate::engine::{Account, Facts, Fields, Turn, Wanted, without_call};
use crate::number::{ALWAYS_EMERGENCY, Dialed, emergency_meant, normalized, read, without_end_key};
use crate::policy::has_explicit_route;
use crate::routing::Routing;

/// The type of the documents that remember former extensions.
pub const FORMER_EXTENSION: &str = "former_extension";

/// No phone number is longer (E.164).
const DIGITS_MAX: usize = 15;

/// A longer number may be a local one without its area code.
const PRESUMED_DIGITS_MAX: usize = 4;

/// The ID of the document that remembers a former extension.
pub fn former_extension_id(number: &str) -> String {
    format!("{FORMER_EXTENSION}_{number}")
}

fn is_digits(number: &str) -> bool {
    (1..=DIGITS_MAX).contains(&number.len()) && number.bytes().all(|byte| byte.is_ascii_digit())
}

fn has_step(callflow: Callflow<'_>, fits: impl Fn(Step<'_>) -> bool) -> bool {
    let mut rest = Vec::from_iter(callflow.first_step());
    while let Some(step) = rest.pop() {
        if fits(step) {
            return true;
        }
        rest.extend(step.children().map(|(_, child)| child));
    }
    false
}

/// Whether a callflow's normalized number is an extension, and not a route to that very number.
/// In doubt, an emergency number is a route: deleting its callflow must not cut it off.
pub fn is_extension(callflow: Callflow<'_>, number: &str, country: &str) -> bool {
    let is_emergency = emergency_meant(number, country).is_some();
    let passes_on = |step: Step<'_>| match step.module() {
        "callflow" | "pivot" | "transfer" => is_emergency,
        module => {
            Step::is_trunk_module(module)
                && (is_emergency || step.data().fixed_number().is_none_or(|it| it == number))
        }
    };
    is_digits(number)
        && !has_step(callflow, passes_on)
        && (!ALWAYS_EMERGENCY.contains(&number) || callflow.user_id().is_some())
}

/// Whether a normalized number was an extension, and no callflow has it now.
pub(crate) fn is_former(turn: &Turn<'_>, number: &str) -> bool {
    is_digits(number)
        && turn.document(&former_extension_id(number)).is_some()
        && !turn.callflow(number).is_some_and(|callflow| callflow.has_number(number))
}

/// Whether neither the numbering plan nor a route of the account gives a number a meaning.
pub(crate) fn is_unexplained(turn: &Turn<'_>, number: &str) -> bool {
    let country = &turn.program.account.country;
    is_digits(number)
        && !country.is_empty()
        && matches!(read(number, country), Dialed::Unknown { .. })
        && !has_explicit_route(turn, number)
}

/// Whether a call to a stored, normalized number has to fail.
pub(crate) fn is_vacant(turn: &Turn<'_>, number: &str) -> bool {
    would_leave(turn, number, is_former)
}

/// Whether it has to, or looks like a mistyped extension.
pub(crate) fn seems_vacant(turn: &Turn<'_>, number: &str) -> bool {
    would_leave(turn, number, may_be_former)
}

fn may_be_former(turn: &Turn<'_>, number: &str) -> bool {
    is_former(turn, number) || number.len() <= PRESUMED_DIGITS_MAX && is_unexplained(turn, number)
}

type Test = fn(&Turn<'_>, &str) -> bool;

/// Whether a stored number would reach a trunk as digits that pass the test.
fn would_leave(turn: &Turn<'_>, number: &str, test: Test) -> bool {
    if number.starts_with('+') {
        return false;
    }
    let outside = outside_number(turn, number).filter(|_| !turn.lacks_facts());
    outside.as_deref().map(without_end_key).is_some_and(|it| test(turn, it) && !is_caught(turn, it))
}

/// Whether `no_match` takes a number and keeps it inside, as by ringing the reception.
fn is_caught(turn: &Turn<'_>, number: &str) -> bool {
    let may_leave = |step: Step<'_>| step.dials_outside() || step.module() == "callflow";
    let default = turn.look(Wanted::DefaultRoute).first();
    default.is_some_and(|(_, callflow)| !has_step(Callflow(callflow), may_leave))
        && turn.callflow(number).is_none()
        && !is_emergency_call(turn, number)
}

/// An account's numbers, to judge stored ones as a call would.
#[derive(Debug)]
pub struct Numbering {
    pub(crate) account: Account,
    pub(crate) routing: Routing,
    pub(crate) documents: BTreeMap<String, Fields>,
    pub(crate) trunks: Vec<(String, Fields)>,
}

impl Numbering {
    /// Takes the account's callflows and former extensions by ID, and the trunks that it uses.
    pub fn new(
        country: String,
        documents: BTreeMap<String, Fields>,
        trunks: Vec<(String, Fields)>,
    ) -> Self {
        let routing = Routing::new(&country, documents.iter().map(|(id, it)| (id.as_str(), it)));
        Self { account: Account { country, ..Account::default() }, routing, documents, trunks }
    }

    /// As it would be if this callflow were stored.
    #[must_use]
    pub fn with_callflow(mut self, id: &str, fields: &Fields) -> Self {
        self.documents.insert(id.to_owned(), fields.clone());
        Self::new(self.account.country, self.documents, self.trunks)
    }

    /// Whether a callflow has this very number.
    pub fn has_number(&self, written: &str) -> bool {
        self.routing.has_number(written)
    }

    /// Whether a callflow other than `no_match` takes it.
    pub fn takes(&self, written: &str) -> bool {
        self.routing.select(written, false).is_some()
    }

    /// A star code, which may be empty, and the normalized number after it: `**` and `103`.
    pub fn split(&self, written: &str) -> (String, String) {
        let whole = normalized(without_end_key(written), &self.account.country);
        let behind_code = || {
            let callflow = self.documents.get(&self.routing.select(&whole, false)?.callflow)?;
            let first = Callflow(callflow).first_step()?;
            // The digits after a parking code are a slot.
            let patterns = Callflow(callflow).patterns().filter(|_| first.module() != "park");
            let number = capture(patterns, &whole)?;
            Some((whole.strip_suffix(&number)?.to_owned(), number))
        };
        let split = whole.starts_with('*').then(behind_code).flatten();
        split.unwrap_or((String::new(), whole))
    }

    /// Whether a stored number names an extension that nobody has.
    pub fn is_vacant(&self, written: &str) -> bool {
        self.judge(written, is_former)
    }

    /// Whether it does, or looks as if it did.
    pub fn seems_vacant(&self, written: &str) -> bool {
        self.judge(written, may_be_former)
    }

    fn judge(&self, written: &str, test: Test) -> bool {
        let (code, number) = self.split(written);
        if number.starts_with('+') || self.has_number(&number) {
            return false;
        }
        // Also where a call stays inside, as `**103` does.
        if self.documents.contains_key(&former_extension_id(&number)) && !self.takes(&number) {
            return true;
        }
        let whole = code + &number;
        self.settle(&self.account, Facts::default(), |turn| would_leave(turn, &whole, test))
    }

    /// Answers the engine's questions until it has decided. It asks each one once.
    pub(crate) fn settle<T>(
        &self,
        account: &Account,
        mut facts: Facts,
        decide: impl Fn(&Turn<'_>) -> T,
    ) -> T {
        loop {
            match without_call(account, &facts, &decide) {
                Ok(decided) => return decided,
                Err(all) => facts.live.extend(all.iter().map(|it| (it.clone(), self.look(it)))),
            }
        }
    }

    fn look(&self, wanted: &Wanted) -> Vec<(String, Fields)> {
        let id = match wanted {
            Wanted::Carriers => return self.trunks.clone(),
            Wanted::Document(id) => Some(id.clone()),
            Wanted::Callflow(number) => self.routing.select(number, false).map(|it| it.callflow),
            Wanted::DefaultRoute => self.routing.default_route().cloned(),
            _ => None,
        };
        Vec::from_iter(id.and_then(|id| Some((id.clone(), self.documents.get(&id)?.clone()))))
    }
}
