//! Which callflow a dialled number selects.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use fipple_model::Callflow;
use regex_lite::{Regex, RegexBuilder};

use crate::engine::Fields;
use crate::number::{Country, country, country_of, is_routable_in, normalized_in, without_end_key};

/// The number of the callflow that takes what no other one does.
pub(crate) const NO_MATCH: &str = "no_match";

/// The most memory for one compiled pattern, in bytes. Patterns for phone numbers need a tenth.
const PATTERN_MAX_BYTES: usize = 64 * 1024;

/// The callflows of one account, by number and pattern.
#[derive(Clone, Debug)]
pub struct Routing {
    home: Country,
    numbers: BTreeMap<String, String>,
    /// Each pattern, with its callflow.
    patterns: Vec<(String, String)>,
    /// The same, compiled for the first number that no callflow has.
    compiled: OnceLock<Vec<(Regex, String)>>,
}

/// The callflow that a number selects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Selected {
    /// The callflow's ID.
    pub callflow: String,
    /// The number as the callflow's steps see it: an extension, or `+14155550100`.
    pub number: String,
}

/// Reads a pattern of a callflow or a carrier. Like Kazoo, it matches anywhere in the number.
pub fn pattern(text: &str) -> Option<Regex> {
    RegexBuilder::new(text).size_limit(PATTERN_MAX_BYTES).build().ok()
}

/// The part of a number that a pattern captures, the longest one if there are several; the whole
/// match if it captures nothing; none if it does not match.
pub(crate) fn captured<'a>(pattern: &Regex, number: &'a str) -> Option<&'a str> {
    let found = pattern.captures(number)?;
    let groups = found.iter().skip(usize::from(found.len() > 1)).flatten();
    Some(groups.map(|group| group.as_str()).max_by_key(|text| text.len()).unwrap_or_default())
}

impl Routing {
    /// Takes the account's country or else its time zone, such as `US` or `America/Chicago`, and
    /// its callflows, without the numbers that they have lost to an earlier claim.
    pub fn new<'a>(
        place: &str,
        callflows: impl IntoIterator<Item = (&'a str, &'a Fields)>,
    ) -> Self {
        let mut routing = Self {
            home: country(&country_of(place)),
            numbers: BTreeMap::new(),
            patterns: Vec::new(),
            compiled: OnceLock::new(),
        };
        for (id, fields) in callflows {
            for number in Callflow(fields).numbers() {
                let number = normalized_in(number, routing.home);
                // Two spellings of one number are separate claims. Every node takes the lower ID.
                let taker = routing.numbers.entry(number).or_insert_with(|| id.to_owned());
                if id < taker.as_str() {
                    id.clone_into(taker);
                }
            }
            let patterns = Callflow(fields).patterns();
            routing.patterns.extend(patterns.map(|pattern| (pattern.to_owned(), id.to_owned())));
        }
        routing.patterns.sort();
        routing
    }

    /// Finds the callflow for a number. `is_trusted` calls come from a device of the account, or go
    /// to a number that the account itself chose: only they get `no_match`, because it usually
    /// leads to an outside line.
    pub fn select(&self, dialled: &str, is_trusted: bool) -> Option<Selected> {
        self.select_exactly(dialled, is_trusted).or_else(|| {
            let number = Some(without_end_key(dialled)).filter(|number| *number != dialled)?;
            self.select_exactly(number, is_trusted)
        })
    }

    /// Whether a callflow has this very number, and not just a pattern for it.
    pub fn has_number(&self, dialed: &str) -> bool {
        self.select(dialed, false).is_some_and(|found| self.numbers.contains_key(&found.number))
    }

    /// The ID of the callflow for `no_match`.
    pub fn default_route(&self) -> Option<&String> {
        self.numbers.get(NO_MATCH)
    }

    fn select_exactly(&self, dialled: &str, is_trusted: bool) -> Option<Selected> {
        let number = normalized_in(dialled, self.home);
        // Carriers often leave out the +.
        let with_plus = format!("+{number}");
        let forms = [number.as_str(), with_plus.as_str()];
        let exact = forms.into_iter().filter(|form| *form != NO_MATCH);
        let mut exact = exact.filter_map(|form| Some((form, self.numbers.get(form)?)));
        let (number, callflow) = exact.next().or_else(|| {
            let callflow = self.by_pattern(&number).or_else(|| self.no_match(&number, is_trusted));
            Some((number.as_str(), callflow?))
        })?;
        Some(Selected { callflow: callflow.clone(), number: number.to_owned() })
    }

    /// The callflow whose pattern captures most of the number.
    fn by_pattern(&self, number: &str) -> Option<&String> {
        let compiled = self.compiled.get_or_init(|| {
            // The check of a callflow reports patterns that cannot be read.
            let patterns = self.patterns.iter();
            patterns
                .filter_map(|(text, callflow)| Some((pattern(text)?, callflow.clone())))
                .collect()
        });
        let matches = compiled.iter().filter_map(|(pattern, callflow)| {
            captured(pattern, number).map(|captured| (captured.len(), callflow))
        });
        matches.max_by_key(|(length, _)| *length).map(|(_, callflow)| callflow)
    }

    fn no_match(&self, number: &str, is_trusted: bool) -> Option<&String> {
        self.default_route().filter(|_| is_trusted && is_routable_in(number, self.home))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn selected(dialled: &str, is_trusted: bool) -> String {
        let callflows = json!({
            "desk": { "numbers": ["101", "(312) 555-0100"] },
            "desk2": { "numbers": ["101"] },
            "forward": { "patterns": ["^\\*72(\\d*)$"] },
            "area": { "patterns": ["^\\+1312(\\d{7})$"] },
            "abroad": { "patterns": ["^\\+(\\d+)$", "(", "x{1000}{1000}"] },
            "out": { "numbers": ["no_match"] },
        });
        let callflows = callflows.as_object().unwrap();
        let callflows = callflows.iter().map(|(id, one)| (id.as_str(), one.as_object().unwrap()));
        let routing = Routing::new("America/Chicago", callflows);
        let found = routing.select(dialled, is_trusted);
        found.map_or("-".to_owned(), |found| format!("{} {}", found.callflow, found.number))
    }

    #[test]
    fn a_number_comes_before_a_pattern_and_a_pattern_before_no_match() {
        assert_eq!(selected("101", false), "desk 101");
        for same in ["+13125550100", "13125550100", "312 555 0100", "+1 (312) 555-0100"] {
            assert_eq!(selected(same, false), "desk +13125550100", "{same}");
        }
        assert_eq!(selected("*72102", true), "forward *72102");
        assert_eq!(selected("*72", true), "forward *72");
        // It captures more than the other pattern.
        assert_eq!(selected("+13125550199", false), "abroad +13125550199");
        assert_eq!(selected("199", true), "out 199");
    }

    #[test]
    fn strangers_get_no_outside_line() {
        for dialled in ["199", "no_match", "+", ""] {
            assert_eq!(selected(dialled, false), "-", "{dialled}");
        }
        assert_eq!(selected("no_match", true), "-");
        assert_eq!(selected("alice", true), "-");
    }
}
