//! Each country's numbering plan, from libphonenumber's metadata: see `numbering/README.md`.

use std::sync::LazyLock;

use super::ranges::Ranges;

/// The calling code of the North American Numbering Plan.
pub(super) const NANP: &str = "1";

static PLANS: LazyLock<Vec<Plan>> = LazyLock::new(|| {
    let text = include_str!("../../numbering/plans.txt");
    text.split("\ncountry ").skip(1).map(Plan::parse).collect()
});

/// Without a country, only `00` and `+` mean anything.
static UNKNOWN: LazyLock<Plan> =
    LazyLock::new(|| Plan { international: "00", trunk: "0", ..Plan::default() });

/// A country's numbering plan.
pub(crate) type Country = &'static Plan;

/// Ranges hold national significant numbers: no calling code, and no trunk prefix.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Plan {
    pub(super) country: &'static str,
    /// The calling code; empty if the country is unknown.
    pub(super) code: &'static str,
    /// The digits that identify the country, if it shares its code.
    pub(super) leading: Ranges,
    /// The usual international prefix, and those that select a carrier.
    pub(super) international: &'static str,
    pub(super) international_others: Ranges,
    /// The trunk prefix; empty if there is none.
    pub(super) trunk: &'static str,
    /// A regular expression for other ways to start a national number, and its replacement.
    pub(super) rewrite: &'static str,
    pub(super) rewrite_to: &'static str,
    formats: Vec<Format>,
    /// The lengths of ordinary subscriber numbers, and of all numbers.
    pub(super) usual_lengths: Ranges,
    pub(super) lengths: Ranges,
    pub(super) fixed: Ranges,
    /// Empty where mobile numbers look like fixed ones.
    pub(super) mobile: Ranges,
    pub(super) toll_free: Ranges,
    pub(super) premium: Ranges,
    /// Other non-geographic numbers, such as shared-cost and personal ones.
    pub(super) service: Ranges,
    /// Separated by spaces.
    pub(super) emergency: &'static str,
    /// All short codes, and those whose cost is known.
    pub(super) short: Ranges,
    pub(super) short_free: Ranges,
    pub(super) short_standard: Ranges,
    pub(super) short_premium: Ranges,
    /// Short codes for SMS, or for one carrier's subscribers.
    pub(super) short_on_net: Ranges,
}

/// Whether a number is dialed with the trunk prefix.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TrunkPrefix {
    Required,
    Optional,
    Omitted,
}

#[derive(Debug, PartialEq, Eq)]
struct Format {
    prefix: TrunkPrefix,
    leading: Ranges,
    lengths: Ranges,
}

impl Format {
    fn parse(text: &'static str) -> Option<Self> {
        let mut words = text.split(' ');
        let prefix = match words.next()? {
            "optional" => TrunkPrefix::Optional,
            "omitted" => TrunkPrefix::Omitted,
            _ => TrunkPrefix::Required,
        };
        Some(Self { prefix, leading: Ranges(words.next()?), lengths: Ranges(words.next()?) })
    }
}

impl Plan {
    fn parse(text: &'static str) -> Self {
        let mut lines = text.lines();
        let mut plan = Self { country: lines.next().unwrap_or_default(), ..Self::default() };
        for (name, value) in lines.filter_map(|line| line.split_once(' ')) {
            match name {
                "code" => plan.code = value,
                "leading" => plan.leading.0 = value,
                "international" => plan.international = value,
                "international_others" => plan.international_others.0 = value,
                "trunk" => plan.trunk = value,
                "rewrite" => plan.rewrite = value,
                "rewrite_to" => plan.rewrite_to = value,
                "format" => plan.formats.extend(Format::parse(value)),
                "usual_lengths" => plan.usual_lengths.0 = value,
                "lengths" => plan.lengths.0 = value,
                "fixed" => plan.fixed.0 = value,
                "mobile" => plan.mobile.0 = value,
                "toll_free" => plan.toll_free.0 = value,
                "premium" => plan.premium.0 = value,
                "service" => plan.service.0 = value,
                "emergency" => plan.emergency = value,
                "short" => plan.short.0 = value,
                "short_free" => plan.short_free.0 = value,
                "short_standard" => plan.short_standard.0 = value,
                "short_premium" => plan.short_premium.0 = value,
                "short_on_net" => plan.short_on_net.0 = value,
                _ => unreachable!("plans.txt has the unknown field {name}"),
            }
        }
        plan
    }

    pub(super) fn trunk_prefix(&self, national: &str) -> TrunkPrefix {
        // Only the main country of a shared code has formats.
        let formats = with_code(self.code).first().map_or(&[][..], |main| &main.formats);
        let found = formats
            .iter()
            .find(|one| one.leading.has_prefix_of(national) && one.lengths.contains(national));
        found.map_or(TrunkPrefix::Required, |format| format.prefix)
    }
}

/// All plans, sorted by calling code.
pub(super) fn plans() -> &'static [Plan] {
    &PLANS
}

/// The plan of a country, such as `US`.
pub(crate) fn country(name: &str) -> Country {
    plans().iter().find(|plan| plan.country == name).unwrap_or(&UNKNOWN)
}

/// The plans that share a calling code, the main country's first.
pub(super) fn with_code(code: &str) -> &'static [Plan] {
    let rest = &plans()[plans().partition_point(|plan| plan.code < code)..];
    &rest[..rest.iter().take_while(|plan| plan.code == code).count()]
}

/// The main plan of an international number without its `+`. No code is a prefix of another.
pub(super) fn of_number(digits: &str) -> Option<Country> {
    (1..=3).find_map(|length| with_code(digits.get(..length)?).first())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_plan_is_found_by_its_code() {
        assert!(plans().len() > 240);
        for plan in plans() {
            assert_eq!(of_number(&format!("{}234", plan.code)).unwrap().code, plan.code);
            assert!(with_code(plan.code).contains(plan), "{}", plan.country);
            regex_lite::Regex::new(plan.rewrite).unwrap();
        }
        assert_eq!(of_number("999123"), None);
    }

    #[test]
    fn countries_dial_in_their_own_ways() {
        let of = |name| (country(name).code, country(name).international, country(name).trunk);
        assert_eq!(of("DE"), ("49", "00", "0"));
        assert_eq!(of("JM"), ("1", "011", "1"));
        assert_eq!(of("RU"), ("7", "810", "8"));
        assert_eq!(of("SG"), ("65", "001", ""));
        assert_eq!(of("XX"), ("", "00", "0"));
    }
}
