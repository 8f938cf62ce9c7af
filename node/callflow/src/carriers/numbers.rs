//! Numbers as a carrier wants them.

use fipple_model::{Formatter, Trunk};

use crate::number::{dialled_abroad, dialled_at_home};
use crate::routing::{captured, pattern};

/// The formats of numbers. Kazoo has the first six, of which the first three change nothing.
pub const NUMBER_FORMATS: [&str; 8] =
    ["e164", "route", "username", "strip_plus", "1npan", "npan", "national", "international"];

/// The names under which `formatters` has rules for the called number, and for the caller's.
pub(super) const CALLED: [&str; 2] = ["request", "to"];
pub(super) const CALLING: [&str; 2] = ["outbound_caller_id_number", "from"];

/// A number in one of [`NUMBER_FORMATS`], for a carrier in a country. Only numbers with a `+`
/// change.
pub(super) fn in_format(number: &str, format: &str, country: &str) -> String {
    let Some(digits) = number.strip_prefix('+') else { return number.to_owned() };
    match (format, digits.strip_prefix('1')) {
        ("npan", Some(national)) => national.to_owned(),
        ("1npan", Some(_)) | ("strip_plus", _) => digits.to_owned(),
        ("npan" | "1npan", None) => dialled_abroad(digits, "US"),
        ("national", _) => dialled_at_home(digits, country),
        ("international", _) => dialled_abroad(digits, country),
        _ => number.to_owned(),
    }
}

/// Rewrites a number by the first rule that fits it.
pub(super) fn rewritten(carrier: Trunk<'_>, names: [&str; 2], number: String) -> String {
    let apply = |rule: Formatter<'_>| -> Option<String> {
        let kept = match rule.regex() {
            None => &number,
            Some(regex) => captured(&pattern(regex)?, &number)?,
        };
        Some(match rule.value() {
            None => format!("{}{kept}{}", rule.prefix(), rule.suffix()),
            Some(value) => value.to_owned(),
        })
    };
    let found =
        names.into_iter().flat_map(|name| carrier.outbound_formatters(name)).find_map(apply);
    found.unwrap_or(number)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_format_has_a_form_for_home_and_one_for_abroad() {
        for (format, country, home, abroad) in [
            ("e164", "US", "+13125550100", "+4930123456"),
            ("strip_plus", "US", "13125550100", "4930123456"),
            ("1npan", "US", "13125550100", "0114930123456"),
            ("npan", "US", "3125550100", "0114930123456"),
            ("national", "DE", "0013125550100", "030123456"),
            ("international", "DE", "0013125550100", "004930123456"),
        ] {
            let found = ["+13125550100", "+4930123456"].map(|one| in_format(one, format, country));
            assert_eq!(found, [home, abroad], "{format}");
            assert_eq!(in_format("116117", format, country), "116117");
        }
    }

    #[test]
    fn the_first_formatter_that_fits_rewrites_the_number() {
        let carrier = json!({ "formatters": {
            "request": [
                { "regex": "^(.*)$", "prefix": "9", "direction": "inbound" },
                { "regex": "^\\+49(\\d+)$", "prefix": "0" },
            ],
            "from": { "value": "5550100" },
        } });
        let by = |names, number: &str| {
            rewritten(Trunk::new("", carrier.as_object().unwrap()), names, number.into())
        };
        assert_eq!([by(CALLED, "+4930123"), by(CALLED, "+33123")], ["030123", "+33123"]);
        assert_eq!(by(CALLING, "+4930123"), "5550100");
    }
}
