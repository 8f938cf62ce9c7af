//! Looks ahead at where the account's callflows would send a number.

use std::collections::BTreeSet;

use fipple_model::Trunk;
use serde_json::Value;

use crate::carriers::meant;
use crate::engine::{Fields, Turn, Wanted, object, text, texts};
use crate::number::{ALWAYS_EMERGENCY, emergency_meant, without_end_key};
use crate::policy::ranges::{includes, may_yield, rules_of};
use crate::routing::{captured, pattern};
use crate::text;

/// How many feature codes may precede a number. Each one takes a lookup, and people dial one.
const FEATURE_CODES_MAX: usize = 3;

/// A callflow's document.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Callflow<'a>(&'a Fields);

impl<'a> Callflow<'a> {
    /// The callflow that a number selects, other than `no_match`.
    pub(crate) fn of(turn: &Turn<'a>, number: &str) -> Option<Self> {
        turn.look(Wanted::Callflow(number.to_owned())).first().map(|(_, fields)| Self(fields))
    }

    pub(crate) fn has_number(self, number: &str) -> bool {
        texts(self.0, "numbers").any(|own| own == number)
    }

    pub(crate) fn patterns(self) -> impl Iterator<Item = &'a str> {
        texts(self.0, "patterns")
    }

    pub(crate) fn first_step(self) -> Option<&'a Fields> {
        object(self.0, "flow")
    }

    /// Whether it sends the number that has selected it to a trunk.
    pub(crate) fn dials_outside(self, turn: &Turn<'a>) -> bool {
        self.has_step(turn, |step| is_outbound(text(step, "module"), setting(step, "to_did")))
    }

    /// The number that it dials if it is a feature code, such as `*67`.
    fn redials(self, turn: &Turn<'a>, number: &str) -> Option<String> {
        let rest = capture(self.patterns(), number)
            .or_else(|| capture(self.patterns(), without_end_key(number)))?;
        let redials = |step: &Fields| match text(step, "module") {
            "transfer" => setting(step, "target").is_empty(),
            module => module == "privacy",
        };
        self.has_step(turn, redials).then(|| meant(turn, &rest))
    }

    /// Searches its steps. A pattern passes on numbers of the caller's choice, so the callflows
    /// that it jumps to count too.
    fn has_step(self, turn: &Turn<'a>, fits: impl Fn(&Fields) -> bool) -> bool {
        let follows_jumps = self.patterns().next().is_some();
        let (mut rest, mut seen) = (Vec::from_iter(self.first_step()), BTreeSet::new());
        while let Some(step) = rest.pop() {
            if fits(step) {
                return true;
            }
            let id = setting(step, "id");
            if follows_jumps && text(step, "module") == "callflow" && seen.insert(id) {
                rest.extend(turn.document(id).and_then(|other| Self(other).first_step()));
            }
            let children = object(step, "children").into_iter().flat_map(Fields::values);
            rest.extend(children.filter_map(Value::as_object));
        }
        false
    }
}

/// The text in one of a step's settings.
pub(crate) fn setting<'a>(step: &'a Fields, name: &str) -> &'a str {
    object(step, "data").map_or("", |data| text(data, name))
}

fn is_outbound(module: &str, to_did: &str) -> bool {
    ["resources", "offnet"].contains(&module) && to_did.is_empty()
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
        match Callflow::of(turn, &number) {
            Some(callflow)
                if !callflow.dials_outside(turn) && !is_emergency_call(turn, &number) =>
            {
                number = callflow.redials(turn, &number)?;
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
    let is_extension = |number| Callflow::of(turn, number).is_some_and(|it| it.has_number(number));
    let bare = without_end_key(number);
    emergency_meant(number, &turn.program.account.country).is_some()
        && (ALWAYS_EMERGENCY.contains(&bare) || !(is_extension(number) || is_extension(bare)))
        && !is_alias_in_range(turn, bare)
}

/// [`Ranges::takes_alias`](crate::policy::Ranges::takes_alias), from a call's lookups.
fn is_alias_in_range(turn: &Turn<'_>, number: &str) -> bool {
    let account = &turn.program.account;
    if !may_yield(number, &account.country) {
        return false;
    }
    let trunks = turn.look(Wanted::Carriers).iter().map(|(id, fields)| Trunk::new(id, fields));
    let own = trunks.filter(|trunk| trunk.owner_id().is_none_or(|owner| owner == account.id));
    let patterns = Callflow::of(turn, number).into_iter().flat_map(Callflow::patterns);
    patterns.chain(own.flat_map(rules_of)).any(|rule| includes(rule, number, &account.country))
}

/// The step that replaces whatever callflow an emergency number has selected, if it needs one.
pub(crate) fn emergency_step(turn: &Turn<'_>) -> Option<Fields> {
    let is_bare = is_outbound(&turn.node.module, "") && turn.data.is_empty();
    let may_dial = turn.route.is_trusted || turn.acting_device().is_some();
    (!is_bare && may_dial && is_emergency_call(turn, &turn.route.number))
        .then(|| Fields::from_iter([("module".to_owned(), "resources".into())]))
}
