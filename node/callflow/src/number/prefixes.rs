//! International and trunk prefixes: from dialed digits to E.164, and back.

use regex_lite::Regex;

use super::NATIONAL_MIN;
use super::allocation::National;
use super::plan::{NANP, Plan, TrunkPrefix, country};

/// The most digits of an international number (ITU-T E.164).
const E164_MAX: usize = 15;

pub(super) fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Whether these can be the digits after a `+`.
pub(super) fn is_e164(digits: &str) -> bool {
    is_digits(digits) && digits.len() <= E164_MAX && !digits.starts_with('0')
}

/// The E.164 form of dialed digits, without the `+`.
pub(super) fn to_e164(digits: &str, home: &Plan) -> Option<String> {
    if let Some(abroad) = after_international_prefix(digits, home) {
        return Some(abroad.to_owned());
    }
    let national = rewritten(digits, home);
    let national = national.as_deref().or_else(|| after_trunk_prefix(digits, home))?;
    Some(format!("{}{national}", home.code)).filter(|all| !home.code.is_empty() && is_e164(all))
}

fn after_international_prefix<'a>(digits: &'a str, home: &Plan) -> Option<&'a str> {
    let is_number = |rest: &&str| rest.len() >= NATIONAL_MIN && is_e164(rest);
    // Most countries use 00, and people dial it out of habit elsewhere.
    let usual = [home.international, "00"].map(|prefix| digits.strip_prefix(prefix));
    let mut usual = usual.into_iter().flatten();
    let others = home.international_others.prefixes_of(digits).map(|length| &digits[length..]);
    let first = usual.find(is_number);
    let is_allocated = |rest: &&str| National::split(rest).is_some_and(National::is_allocated);
    first.into_iter().chain(others.filter(is_number)).find(is_allocated).or(first)
}

fn after_trunk_prefix<'a>(digits: &'a str, home: &Plan) -> Option<&'a str> {
    let stripped = digits.strip_prefix(home.trunk);
    if home.code == NANP {
        // The 1 is optional, and no area code or exchange starts with 0 or 1.
        return Some(stripped.unwrap_or(digits)).filter(|rest| {
            rest.len() == 10 && !rest.starts_with(['0', '1']) && !rest[3..].starts_with(['0', '1'])
        });
    }
    // Without a required prefix, it is a local number whose area code only the carrier knows.
    if home.trunk_prefix(digits) == TrunkPrefix::Required {
        return stripped;
    }
    let whole = National::new(home.code, digits);
    match stripped {
        Some(rest) if National::new(home.code, rest).is_allocated() => stripped,
        _ if whole.is_allocated() => Some(digits),
        _ => stripped.or(whole.has_usual_length().then_some(digits)),
    }
}

/// Applies a plan's special rule, such as carrier selection in Brazil, or 15 for mobiles in
/// Argentina, if only that yields an allocated number.
fn rewritten(digits: &str, home: &Plan) -> Option<String> {
    let is_allocated = |national: &str| National::new(home.code, national).is_allocated();
    if home.rewrite.is_empty() || after_trunk_prefix(digits, home).is_some_and(is_allocated) {
        return None;
    }
    let found = Regex::new(&format!("^(?:{})", home.rewrite)).ok()?.captures(digits)?;
    let mut national = String::new();
    if found.get(found.len() - 1).is_some() {
        found.expand(home.rewrite_to, &mut national);
    }
    national += &digits[found[0].len()..];
    is_allocated(&national).then_some(national)
}

/// An international number, without its `+`, as it is dialed from another country.
pub(crate) fn dialled_abroad(digits: &str, from: &str) -> String {
    format!("{}{digits}", country(from).international)
}

/// The same, but that country's own numbers are in national format.
pub(crate) fn dialled_at_home(digits: &str, from: &str) -> String {
    let home = country(from);
    match digits.strip_prefix(home.code).filter(|_| !home.code.is_empty()) {
        Some(national) if omits_trunk_prefix(national, home) => national.to_owned(),
        Some(national) => format!("{}{national}", home.trunk),
        None => dialled_abroad(digits, from),
    }
}

/// Formats also cover short codes, which a number must not turn into.
fn omits_trunk_prefix(national: &str, home: &Plan) -> bool {
    home.trunk_prefix(national) == TrunkPrefix::Omitted
        && after_trunk_prefix(national, home) == Some(national)
}
