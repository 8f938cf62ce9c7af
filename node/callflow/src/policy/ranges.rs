//! Extension ranges, such as `^9\d{3}$` for another PBX, that overlap emergency numbers. An alias
//! yields to such a range, and a real emergency number does not.

use fipple_model::{Callflow, Trunk};

use super::destination::singles_out;
use crate::engine::Fields;
use crate::number::{emergency_meant, is_emergency};
use crate::routing::{Routing, captured, pattern};

/// The explicit routes of an account: its callflows' patterns and its own trunks' rules.
#[derive(Debug)]
pub struct Ranges {
    country: String,
    routing: Routing,
    callflows: Vec<(String, Fields)>,
    rules: Vec<String>,
}

impl Ranges {
    /// Takes the documents with their IDs. Callflows without patterns may be left out.
    pub fn new(
        country: &str,
        callflows: Vec<(String, Fields)>,
        trunks: &[(String, Fields)],
    ) -> Self {
        let rules = trunks.iter().flat_map(|(id, fields)| rules_of(Trunk::new(id, fields)));
        Self {
            country: country.to_owned(),
            routing: Routing::new(country, callflows.iter().map(|(id, it)| (id.as_str(), it))),
            rules: rules.map(str::to_owned).collect(),
            callflows,
        }
    }

    /// The pattern or rule that includes an emergency number or alias.
    pub fn including(&self, number: &str) -> Option<&str> {
        let selected = self.routing.select(number, false).map(|it| it.callflow);
        let callflow = self.callflows.iter().filter(|(id, _)| Some(id) == selected.as_ref());
        let patterns = callflow.flat_map(|(_, fields)| Callflow(fields).patterns());
        let mut all = patterns.chain(self.rules.iter().map(String::as_str));
        all.find(|rule| includes(rule, number, &self.country))
    }

    /// Whether this is an alias that yields to one of them.
    pub fn takes_alias(&self, number: &str) -> bool {
        may_yield(number, &self.country) && self.including(number).is_some()
    }
}

pub(crate) fn rules_of(trunk: Trunk<'_>) -> impl Iterator<Item = &str> {
    let is_in_service = trunk.gateways().any(fipple_model::Gateway::is_enabled);
    trunk.rules().filter(move |_| trunk.is_enabled() && is_in_service)
}

pub(crate) fn may_yield(number: &str, country: &str) -> bool {
    number.bytes().all(|byte| byte.is_ascii_digit()) && !is_emergency(number, country)
}

/// Whether a rule treats an emergency number or alias as an extension. Neither an outside line,
/// such as `^9(\d+)$`, nor a rule for emergency calls, such as `^1?911$`, does.
pub(crate) fn includes(rule: &str, number: &str, country: &str) -> bool {
    let Some(regex) = pattern(rule) else { return false };
    let Some(part) = captured(&regex, number) else { return false };
    let Some(meant) = emergency_meant(number, country) else { return false };
    let is_outside_line =
        part != number && part == meant || regex.is_match(&format!("{number}50123"));
    let stem = number.strip_suffix(|_: char| true).unwrap_or_default();
    let has_neighbor = ('0'..='9')
        .map(|last| format!("{stem}{last}"))
        .any(|other| regex.is_match(&other) && emergency_meant(&other, country).is_none());
    !is_outside_line && (has_neighbor || !regex.is_match(meant)) && singles_out(rule, number)
}
