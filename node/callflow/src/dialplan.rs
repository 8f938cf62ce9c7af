//! Looks ahead at where the account's callflows would send a number.

use std::collections::BTreeSet;

use fipple_model::{Callflow, Step, Trunk};

use crate::carriers::meant;
use crate::engine::{Fields, Turn, Wanted};
use crate::number::{ALWAYS_EMERGENCY, emergency_meant, without_end_key};
use crate::policy::ranges::{includes, may_yield, rules_of};
use crate::routing::{captured, pattern};
use crate::text;

/// How many feature codes may precede a number. Each one takes a lookup, and people dial one.
const FEATURE_CODES_MAX: usize = 3;

/// Whether a callflow sends the number that has selected it to a trunk.
pub(crate) fn dials_outside<'a>(turn: &Turn<'a>, callflow: Callflow<'a>) -> bool {
    has_step(turn, callflow, Step::dials_outside)
}

/// The number that a callflow dials if it is a feature code, such as `*67`.
fn redialed<'a>(turn: &Turn<'a>, callflow: Callflow<'a>, number: &str) -> Option<String> {
    let rest = capture(callflow.patterns(), number)
        .or_else(|| capture(callflow.patterns(), without_end_key(number)))?;
    let redials = |step: Step<'_>| match step.module() {
        "transfer" => step.data().target().is_none(),
        module => module == "privacy",
    };
    has_step(turn, callflow, redials).then(|| meant(turn, &rest))
}

/// Searches a callflow's steps. A pattern passes on numbers of the caller's choice, so the
/// callflows that it jumps to count too.
fn has_step<'a>(turn: &Turn<'a>, callflow: Callflow<'a>, fits: fn(Step<'a>) -> bool) -> bool {
    let follows_jumps = callflow.patterns().next().is_some();
    let (mut rest, mut seen) = (Vec::from_iter(callflow.first_step()), BTreeSet::new());
    while let Some(step) = rest.pop() {
        if fits(step) {
            return true;
        }
        let id = step.data().id();
        if follows_jumps && step.module() == "callflow" && seen.insert(id) {
            rest.extend(turn.document(id).and_then(|other| Callflow(other).first_step()));
        }
        rest.extend(step.children().map(|(_, child)| child));
    }
    false
}

/// The part of a number that these patterns capture: `101` in `*72101`.
pub(crate) fn capture<'a>(patterns: impl Iterator<Item = &'a str>, number: &str) -> Option<String> {
    let patterns = patterns.filter_map(pattern).filter(|pattern| pattern.captures_len() > 1);
    let found = patterns.filter_map(|pattern| captured(&pattern, number).map(text::number));
    found.filter(|part| !part.is_empty()).max_by_key(String::len)
}

/// The number that would leave the account, without its feature codes; none if the call stays
/// inside, or goes where the account has decided.
pub(crate) fn outside_number(turn: &Turn<'_>, number: &str) -> Option<String> {
    let mut number = number.to_owned();
    for _ in 0..=FEATURE_CODES_MAX {
        match turn.callflow(&number) {
            Some(callflow)
                if !dials_outside(turn, callflow) && !is_emergency_call(turn, &number) =>
            {
                number = redialed(turn, callflow, &number)?;
            }
            _ => return Some(number),
        }
    }
    // The policy refuses this, as no trunk takes it.
    Some(String::new())
}

/// Whether a number reaches emergency services. An extension keeps a number that is not an
/// emergency number everywhere, but a range keeps only an alias.
pub(crate) fn is_emergency_call(turn: &Turn<'_>, number: &str) -> bool {
    let is_extension = |number| turn.callflow(number).is_some_and(|it| it.has_number(number));
    let bare = without_end_key(number);
    emergency_meant(number, &turn.program.account.country).is_some()
        && (ALWAYS_EMERGENCY.contains(&bare) || !(is_extension(number) || is_extension(bare)))
        && !is_alias_in_range(turn, bare)
}

/// Whether an application's steps lead to a number that only the switch knows as an emergency
/// number, such as that of a campus. Other calls never wait for this lookup.
pub(crate) fn is_barred_at_site(turn: &Turn<'_>, number: &str) -> bool {
    turn.route.is_from_application
        && !number.starts_with('+')
        && !turn.look(Wanted::SiteEmergency(number.to_owned())).is_empty()
}

/// [`Ranges::takes_alias`](crate::policy::Ranges::takes_alias), from a call's lookups.
fn is_alias_in_range(turn: &Turn<'_>, number: &str) -> bool {
    let account = &turn.program.account;
    if !may_yield(number, &account.country) {
        return false;
    }
    let trunks = turn.look(Wanted::Carriers).iter().map(|(id, fields)| Trunk::new(id, fields));
    let own = trunks.filter(|trunk| trunk.owner_id().is_none_or(|owner| owner == account.id));
    let patterns = turn.callflow(number).into_iter().flat_map(Callflow::patterns);
    patterns.chain(own.flat_map(rules_of)).any(|rule| includes(rule, number, &account.country))
}

/// The step that replaces whatever callflow an emergency number has selected, if it needs one.
pub(crate) fn emergency_step(turn: &Turn<'_>) -> Option<Fields> {
    let is_bare = Step::is_trunk_module(&turn.node.module) && turn.data.is_empty();
    let is_trusted = turn.route.is_trusted || turn.acting_device().is_some();
    let may_dial = is_trusted && !turn.route.is_from_application;
    (!is_bare && may_dial && is_emergency_call(turn, &turn.route.number))
        .then(|| Fields::from_iter([("module".to_owned(), "resources".into())]))
}
