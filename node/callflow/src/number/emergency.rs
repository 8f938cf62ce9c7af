//! Which numbers reach the emergency services.

use super::plan::country;
use super::without_separators;

/// Emergency numbers in every country, even if an extension has one of them.
pub const ALWAYS_EMERGENCY: [&str; 4] = ["911", "112", "999", "000"];

/// 911 and 112 after the digit that gets an outside line on many PBXs.
pub const OUTSIDE_LINE_EMERGENCY: [&str; 2] = ["9911", "0112"];

/// Every mobile phone knows these (3GPP TS 22.101).
const ON_MOBILES: [&str; 2] = ["112", "911"];

/// A country's emergency numbers, followed by 112 and 911.
pub fn emergency_numbers(country: &str) -> impl Iterator<Item = &'static str> {
    let own = super::country(country).emergency.split_whitespace();
    own.filter(|number| !ON_MOBILES.contains(number)).chain(ON_MOBILES)
}

/// Whether the country and its emergency numbers are known.
pub fn has_emergency_numbers(home: &str) -> bool {
    !country(home).emergency.is_empty()
}

/// Whether this is an emergency number in a country, however it is written.
pub fn is_emergency(text: &str, home: &str) -> bool {
    emergency_digits(text, home).is_some()
}

/// The emergency number that a caller means.
pub(super) fn emergency_digits(text: &str, home: &str) -> Option<&'static str> {
    let text = without_separators(text);
    // A trunk that strips the + would get the emergency number.
    let text = text.trim_start_matches('+');
    let text = if OUTSIDE_LINE_EMERGENCY.contains(&text) { &text[1..] } else { text };
    ALWAYS_EMERGENCY.into_iter().chain(emergency_numbers(home)).find(|number| *number == text)
}
