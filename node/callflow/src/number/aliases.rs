//! Emergency numbers as people dial them by habit, such as 0110, 1911 or 999#. Unlike the numbers
//! themselves, these aliases are free for use as extensions, which then win.

use std::collections::BTreeSet;

use super::dialed::known;
use super::emergency::{ALWAYS_EMERGENCY, emergency_digits};
use super::habits::{withhold_prefixes, without_end_key};
use super::plan::{NANP, Plan, country};
use super::prefixes::is_digits;
use super::without_separators;

/// A country's own numbers. libphonenumber omits Britain's emergency text relay.
fn own_numbers(home: &Plan) -> impl Iterator<Item = &'static str> {
    home.emergency.split_whitespace().chain((home.code == "44").then_some("18000"))
}

fn numbers(home: &Plan) -> BTreeSet<&'static str> {
    own_numbers(home).chain(ALWAYS_EMERGENCY).collect()
}

/// Outside-line digits and the country code. They count only before the country's own numbers: 0911
/// is an area code in Germany, and 9000 a misdialed extension.
fn access_prefixes(home: &Plan) -> Vec<String> {
    let digits = if home.code == NANP { &["0", "9", "1", "91"][..] } else { &["0", "9"] };
    digits.iter().map(|it| (*it).to_owned()).chain([format!("+{}", home.code)]).collect()
}

fn other_prefixes(home: &Plan) -> impl Iterator<Item = &'static str> {
    ["", "+", "*67"].into_iter().chain(withhold_prefixes(home))
}

/// The emergency number that a caller means, by itself or by an alias. The caller of this function
/// checks whether an extension has the alias.
pub fn emergency_meant(text: &str, home: &str) -> Option<&'static str> {
    let (text, plan) = (without_separators(text), country(home));
    let text = without_end_key(&text);
    let is_meant = |number: &&str| {
        let Some(prefix) = text.strip_suffix(number) else { return false };
        let is_habit = other_prefixes(plan).any(|it| it == prefix)
            || own_numbers(plan).any(|it| it == *number)
                && access_prefixes(plan).iter().any(|it| it == prefix);
        prefix.is_empty() || is_habit && known(text, plan).is_none()
    };
    emergency_digits(text, home)
        .or_else(|| own_numbers(plan).chain(ALWAYS_EMERGENCY).find(is_meant))
}

/// [`emergency_meant`] in a form that a switch can apply without a node.
#[derive(Clone, Debug)]
pub struct EmergencyAliases {
    prefixes: BTreeSet<String>,
    numbers: BTreeSet<&'static str>,
    aliases: BTreeSet<String>,
    /// The combinations of a prefix and a number that mean something else.
    exceptions: BTreeSet<String>,
}

impl EmergencyAliases {
    /// Those of a country, such as `US`.
    pub fn of(home: &str) -> Self {
        let plan = country(home);
        let prefixes: BTreeSet<_> =
            other_prefixes(plan).map(str::to_owned).chain(access_prefixes(plan)).collect();
        let numbers = numbers(plan);
        let (aliases, exceptions) = prefixes
            .iter()
            .flat_map(|prefix| numbers.iter().map(move |number| format!("{prefix}{number}")))
            .partition(|text| emergency_meant(text, home).is_some());
        Self { prefixes, numbers, aliases, exceptions }
    }

    /// The aliases that an extension may have.
    pub fn possible_extensions(&self) -> Vec<String> {
        let is_free = |it: &&String| is_digits(it) && !ALWAYS_EMERGENCY.contains(&it.as_str());
        self.aliases.iter().filter(is_free).flat_map(|it| [it.clone(), format!("{it}#")]).collect()
    }

    /// A regular expression whose only group captures the emergency number. Exceptions and
    /// `extensions` match first, and capture nothing.
    pub fn pattern(&self, extensions: &[String]) -> String {
        let prefixes = Vec::from_iter(self.prefixes.iter().map(String::as_str)).join("|");
        let numbers = Vec::from_iter(self.numbers.iter().copied()).join("|");
        let mut choices: Vec<_> = self.exceptions.iter().chain(extensions).cloned().collect();
        choices.push(format!("(?:{prefixes})({numbers})"));
        // FreeSWITCH would drop backslashes from a variable.
        format!("(?:{})#*", choices.join("|").replace('+', "[+]").replace('*', "[*]"))
    }
}

#[cfg(test)]
mod tests {
    use regex_lite::Regex;

    use super::super::plan::plans;
    use super::*;

    #[test]
    fn habits_reach_the_emergency_number() {
        for (home, texts, number) in [
            ("DE", "0110 9110 110# +49110 *31#110", Some("110")),
            ("AU", "0000 1831000", Some("000")),
            ("FR", "015 365115", Some("15")),
            ("GB", "9999 141999 #31#999#", Some("999")),
            ("GB", "18000 918000", Some("18000")),
            ("US", "911# 1911 +1911 91911 9911# *67911", Some("911")),
            ("US", "9999 9000 18000 2911 9115 5550911 #", None),
            ("DE", "0911 1110 116110", None),
            ("FR", "115 3615", None),
        ] {
            for text in texts.split(' ') {
                assert_eq!(emergency_meant(text, home), number, "{home} {text}");
            }
        }
    }

    #[test]
    fn the_switch_agrees_with_the_node_in_every_country() {
        for home in plans().iter().map(|plan| plan.country).chain([""]) {
            let all = EmergencyAliases::of(home);
            let pattern = Regex::new(&format!("^{}$", all.pattern(&["9112".into()]))).unwrap();
            for text in all.aliases.iter().chain(&all.exceptions) {
                let expected = emergency_meant(text, home).filter(|_| text != "9112");
                for text in [text.clone(), format!("{text}#")] {
                    let found = pattern.captures(&text).unwrap().get(1).map(|it| it.as_str());
                    assert_eq!(found, expected, "{home} {text}");
                }
            }
        }
    }
}
