//! Phone numbers, as people and carriers write them.

mod aliases;
mod allocation;
mod class;
mod dialed;
mod emergency;
mod formats;
mod habits;
mod inbound;
mod patterns;
mod plan;
mod prefixes;
mod ranges;
mod ringing;
mod short;
#[cfg(test)]
mod tests;

pub use aliases::{EmergencyAliases, emergency_meant};
pub use class::Class;
pub use dialed::{Dialed, read};
pub use emergency::{
    ALWAYS_EMERGENCY, OUTSIDE_LINE_EMERGENCY, emergency_numbers, has_emergency_numbers,
    is_emergency,
};
pub use formats::{Format, formats, formatted};
pub use habits::{is_routable, without_end_key};
pub use inbound::{DID_SOURCES, caller_in_e164, did_in, did_variable};
pub use short::Cost;

pub(crate) use habits::{is_routable_in, with_area_code, withheld};
pub(crate) use inbound::is_did;
pub(crate) use plan::{Country, country};
pub(crate) use prefixes::{dialled_abroad, dialled_at_home};
pub(crate) use ringing::ringing_tone;

use plan::Plan;

/// The fewest digits of a number in the public network when it is dialled without a prefix for
/// other countries. Extensions are shorter.
pub(crate) const NATIONAL_MIN: usize = 7;

/// What people write between digits: also other spaces and dashes, and the invisible marks that
/// address books put around a copied number.
const SEPARATORS: &str =
    " -./()\u{a0}\u{2009}\u{202f}\u{2010}\u{2011}\u{2013}\u{202a}\u{202c}\u{202d}";

/// Turns a number into the one form that callflows are looked up by: `+14155550100`, or an
/// extension or star code as it was dialled.
///
/// `country` is the account's country, such as `US`: it tells what `00`, `011` or `0` at the
/// beginning means.
pub fn normalized(text: &str, country_of_account: &str) -> String {
    normalized_in(text, country(country_of_account))
}

pub(crate) fn normalized_in(text: &str, home: &Plan) -> String {
    let text = without_separators(&without_trunk_zero(text));
    let is_withheld = habits::withhold_prefixes(home).any(|prefix| text.starts_with(prefix));
    if is_withheld || text.len() < NATIONAL_MIN || !prefixes::is_digits(&text) {
        return text;
    }
    prefixes::to_e164(&text, home).map_or(text, |digits| format!("+{digits}"))
}

fn without_separators(text: &str) -> String {
    text.trim().chars().filter(|c| c.is_ascii_digit() || !SEPARATORS.contains(*c)).collect()
}

/// `+49 (0)30 1234567` says that the zero is dialed only without the country code. In some
/// countries, such as Italy, it is part of the number.
fn without_trunk_zero(text: &str) -> String {
    let Some((before, after)) = text.split_once("(0)") else { return text.to_owned() };
    let start = without_separators(before);
    let keeps_zero =
        |plan: &Plan| [plan.fixed, plan.mobile].iter().any(|ranges| ranges.shared_digits("0") > 0);
    match start.strip_prefix('+').or_else(|| start.strip_prefix("00")) {
        Some(code) if !plan::with_code(code).iter().any(keeps_zero) => format!("{before}{after}"),
        _ => text.to_owned(),
    }
}

/// Whether a subscriber can have exactly this E.164 number.
pub fn is_possible(number: &str) -> bool {
    let digits = number
        .strip_prefix('+')
        .filter(|digits| prefixes::is_digits(digits) && prefixes::is_e164(digits));
    let national = digits.and_then(allocation::National::split);
    national.is_some_and(|it| it.is_allocated() || it.has_usual_length() && it.is_plausible())
}

/// Whether this is E.164, of a length that its country uses.
pub(crate) fn has_possible_length(number: &str) -> bool {
    number.strip_prefix('+').is_some_and(|digits| {
        prefixes::is_e164(digits)
            && allocation::National::split(digits)
                .is_none_or(allocation::National::has_possible_length)
    })
}

/// The country code of a number such as `+4930123456`.
pub fn country_code(number: &str) -> Option<&'static str> {
    plan::of_number(number.strip_prefix('+')?).map(|plan| plan.code)
}

/// A country's calling code, such as `49` for `DE`; empty if the country is unknown.
pub fn calling_code(home: &str) -> &'static str {
    country(home).code
}

/// The prefixes of a country's numbers, such as `49` for `DE` and `1876` for `JM`. A country that
/// cannot be told from the others with its calling code has that code.
pub fn prefixes_of_country(name: &str) -> Vec<String> {
    /// No country needs more to be told from the others.
    const LEADING_DIGITS_MAX: u32 = 4;
    let Plan { code, leading, .. } = country(name);
    let all = (1..=LEADING_DIGITS_MAX).filter(|_| !leading.0.is_empty()).flat_map(|digits| {
        (0..10_u32.pow(digits)).map(move |it| format!("{it:0width$}", width = digits as usize))
    });
    let own: Vec<_> =
        all.filter(|it| leading.contains(it)).map(|it| format!("{code}{it}")).collect();
    if own.is_empty() && !code.is_empty() { vec![(*code).to_owned()] } else { own }
}

/// An account's country, such as `US`: its `country` if that is known, or else its time zone's.
/// Empty if neither tells.
pub fn account_country(account: &fipple_model::Fields) -> String {
    let account = fipple_model::Account::new("", account);
    let named = account.country().map(country_of).filter(|name| !name.is_empty());
    named.unwrap_or_else(|| country_of(account.timezone()))
}

/// The country of a time zone, such as `US` for `America/Chicago`: not every account names its
/// country. The name of a country stays as it is.
pub fn country_of(timezone: &str) -> String {
    if !country(timezone).code.is_empty() {
        return timezone.to_owned();
    }
    let zone = jiff::tz::TimeZone::get(timezone).ok();
    let location = zone.and_then(|zone| zone.location());
    location.map(|location| location.country().to_owned()).unwrap_or_default()
}
