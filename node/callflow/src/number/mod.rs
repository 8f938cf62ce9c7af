//! Phone numbers, as people and carriers write them.

mod class;
mod countries;
mod patterns;
mod ringing;

pub use class::{Class, emergency_numbers};

pub(crate) use countries::{Country, country};
pub(crate) use ringing::ringing_tone;

/// The fewest digits of a number in the public network when it is dialled without a prefix for
/// other countries. Extensions are shorter.
pub(crate) const NATIONAL_MIN: usize = 7;

/// The most digits of an international number, as of ITU-T E.164.
const E164_MAX: usize = 15;

/// What people write between digits: also other spaces and dashes, and the invisible marks that
/// address books put around a copied number.
const SEPARATORS: &str =
    " -./()\u{a0}\u{2009}\u{202f}\u{2010}\u{2011}\u{2013}\u{202a}\u{202c}\u{202d}";

/// The countries whose numbers keep their first zero after the country code.
const KEEP_ZERO: [&str; 2] = ["39", "378"];

/// Turns a number into the one form that callflows are looked up by: `+14155550100`, or an
/// extension or star code as it was dialled.
///
/// `country` is the account's country, such as `US`: it tells what `00`, `011` or `0` at the
/// beginning means.
pub fn normalized(text: &str, country_of_account: &str) -> String {
    normalized_in(text, &country(country_of_account))
}

pub(crate) fn normalized_in(text: &str, home: &Country) -> String {
    let text: String =
        without_trunk_zero(text.trim()).chars().filter(|c| !SEPARATORS.contains(*c)).collect();
    international(&text, home).map_or(text, |digits| format!("+{digits}"))
}

/// `+49 (0)30 1234567` says that the zero is dialled only without the country code.
fn without_trunk_zero(text: &str) -> String {
    let Some((before, after)) = text.split_once("(0)") else { return text.to_owned() };
    let start: String = before.chars().filter(|c| !SEPARATORS.contains(*c)).collect();
    match start.strip_prefix('+').or_else(|| start.strip_prefix("00")) {
        Some(code) if !KEEP_ZERO.contains(&code) => format!("{before}{after}"),
        _ => text.to_owned(),
    }
}

/// The digits after the `+`.
fn international(text: &str, home: &Country) -> Option<String> {
    let is_number = |digits: &str| {
        digits.len() <= E164_MAX
            && !digits.starts_with('0')
            && digits.bytes().all(|byte| byte.is_ascii_digit())
    };
    if let Some(digits) = text.strip_prefix('+') {
        return Some(digits.to_owned()).filter(|digits| !digits.is_empty() && is_number(digits));
    }
    if !text.bytes().all(|byte| byte.is_ascii_digit()) || text.len() < NATIONAL_MIN {
        return None;
    }
    // Most countries use 00, and people dial it out of habit elsewhere.
    let abroad =
        [home.international, "00"].into_iter().find_map(|prefix| text.strip_prefix(prefix));
    if let Some(digits) = abroad.filter(|digits| digits.len() >= NATIONAL_MIN && is_number(digits))
    {
        return Some(digits.to_owned());
    }
    let national = match home.trunk {
        // People in North America dial the 1 or leave it out.
        "1" => Some(text.strip_prefix('1').unwrap_or(text)).filter(|rest| {
            rest.len() == 10 && !rest.starts_with(['0', '1']) && !rest[3..].starts_with(['0', '1'])
        }),
        // There are no area codes, or the 0 before them belongs to the number, as in Italy.
        "" => Some(text),
        trunk => text.strip_prefix(trunk),
    };
    let digits = format!("{}{}", home.code, national?);
    Some(digits).filter(|digits| !home.code.is_empty() && is_number(digits))
}

/// An international number, without its `+`, as people in a country dial one of another country.
pub(crate) fn dialled_abroad(digits: &str, from: &str) -> String {
    format!("{}{digits}", country(from).international)
}

/// The same, but numbers of their own country have no country code.
pub(crate) fn dialled_at_home(digits: &str, from: &str) -> String {
    let home = country(from);
    match digits.strip_prefix(home.code).filter(|_| !home.code.is_empty()) {
        Some(national) => format!("{}{national}", home.trunk),
        None => dialled_abroad(digits, from),
    }
}

/// The country code of a number such as `+4930123456`.
pub fn country_code(number: &str) -> Option<&'static str> {
    countries::code_of(number.strip_prefix('+')?)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_number_has_one_form() {
        for (country, written, number) in [
            ("DE", "+49 30 1234567", "+49301234567"),
            ("DE", "0049 (30) 123-4567", "+49301234567"),
            ("DE", "030/1234567", "+49301234567"),
            ("DE", "+49 (0)30 1234567", "+49301234567"),
            ("US", "0044 (0) 20 7946 0321", "+442079460321"),
            ("DE", "(0)30 1234567", "+49301234567"),
            ("DE", "+39 (0)6 1234 5678", "+390612345678"),
            ("DE", "\u{202d}+49\u{202f}30 123\u{2013}4567\u{202c}", "+49301234567"),
            ("US", "011 49 30 1234567", "+49301234567"),
            ("US", "(415) 555-0100", "+14155550100"),
            ("US", "1-415-555-0100", "+14155550100"),
            ("CA", "4155550100", "+14155550100"),
            ("GB", "020 7946 0321", "+442079460321"),
            ("IT", "06 1234 5678", "+390612345678"),
            ("ES", "912 345 678", "+34912345678"),
            ("AU", "0011 49 30 1234567", "+49301234567"),
            ("RU", "8 495 123-45-67", "+74951234567"),
            ("HU", "06 1 234 5678", "+3612345678"),
            ("DK", "32 12 34 56", "+4532123456"),
        ] {
            assert_eq!(normalized(written, country), number, "{country} {written}");
        }
    }

    #[test]
    fn extensions_and_codes_stay_as_they_are() {
        for dialled in ["101", "1002", "0", "*97", "*72004930123", "911", "alice", "no_match", ""] {
            for country in ["US", "DE", "ES", ""] {
                assert_eq!(normalized(dialled, country), dialled, "{country}");
            }
        }
        // Without a country, only the prefix for other countries tells anything.
        assert_eq!(normalized("0049301234567", ""), "+49301234567");
        assert_eq!(normalized("0301234567", ""), "0301234567");
    }

    #[test]
    fn a_time_zone_tells_the_country() {
        assert_eq!(country_of("America/Chicago"), "US");
        assert_eq!(country_of("Europe/Berlin"), "DE");
        assert_eq!(country_of("GB"), "GB");
        assert_eq!(country_of("UTC"), "");
        assert_eq!(country_of("nonsense"), "");
    }
}
