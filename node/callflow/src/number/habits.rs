//! What people add to a number or leave out: a withhold prefix, a final #, the area code.

use super::allocation::{Kind, National};
use super::dialed::known;
use super::plan::{NANP, Plan, country};
use super::prefixes::is_digits;
use super::{normalized_in, without_separators};

/// The prefixes that withhold the caller ID for one call, by calling code.
const WITHHOLD: [(&str, &str); 14] = [
    ("31", "*31*"),
    ("33", "3651"),
    ("34", "067"),
    ("353", "141"),
    ("39", "*67#"),
    ("41", "*31#"),
    ("43", "*31*"),
    ("44", "141"),
    ("49", "*31#"),
    ("61", "1831"),
    ("64", "0197"),
    ("81", "184"),
    ("852", "133"),
    ("972", "*43"),
];

/// The same on every mobile phone (3GPP TS 22.030).
const WITHHOLD_ON_MOBILES: &str = "#31#";

/// With fewer digits after it, a prefix is more likely the start of an extension.
const LOCAL_MIN: usize = 5;

pub(super) fn withhold_prefixes(home: &Plan) -> impl Iterator<Item = &'static str> {
    let own = WITHHOLD.into_iter().filter(|(code, _)| *code == home.code);
    own.map(|(_, prefix)| prefix).chain([WITHHOLD_ON_MOBILES])
}

/// Drops the # that people press to send a number.
pub fn without_end_key(text: &str) -> &str {
    text.trim_end_matches('#')
}

fn is_number(text: &str) -> bool {
    is_digits(text.strip_prefix('+').unwrap_or(text))
}

/// The number behind a withhold prefix, if there is one.
pub(crate) fn withheld(text: &str, home: &Plan) -> Option<String> {
    let text = without_separators(text);
    let rest = withhold_prefixes(home).find_map(|prefix| text.strip_prefix(prefix))?;
    let is_callable = is_number(rest) && (rest.len() >= LOCAL_MIN || known(rest, home).is_some());
    is_callable.then(|| rest.to_owned())
}

/// Whether a default route takes this normalized number. It takes no feature codes or names.
pub fn is_routable(number: &str, home: &str) -> bool {
    is_routable_in(number, country(home))
}

pub(crate) fn is_routable_in(number: &str, home: &Plan) -> bool {
    is_number(number) || withheld(number, home).is_some()
}

/// Completes a local number from the caller's own landline number, where the length of its area
/// code is certain.
pub(crate) fn with_area_code(local: &str, own: &str, home: &Plan) -> Option<String> {
    let own = normalized_in(own, home);
    let own = own.strip_prefix('+')?.strip_prefix(home.code)?;
    let area = own.get(
        ..match (home.code, own.as_bytes()) {
            ("61", _) => 1,
            ("44", [b'2', ..]) => 2,
            (NANP, _) | ("44", [b'1', b'1', ..] | [b'1', _, b'1', ..]) => 3,
            _ => return None,
        },
    )?;
    let full = format!("{area}{local}");
    let is_fixed = |digits: &str| National::new(home.code, digits).kind() == Some(Kind::Fixed);
    let is_local = full.len() == own.len() && !local.starts_with(['0', '1']);
    (is_local && is_fixed(own) && is_fixed(&full)).then(|| format!("+{}{full}", home.code))
}
