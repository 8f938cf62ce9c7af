//! The numbers of the emergency services. No extension may have one: who dials it would reach the
//! wrong party.

use fipple_callflow::number::{country_of, emergency_numbers, normalized};
use serde_json::{Map, Value};

/// What every switch sends to its emergency gateway, whatever the country: see `site.xml` and
/// `phones.xml` in `deploy/freeswitch`.
pub(crate) const EVERYWHERE: [&str; 6] = ["911", "112", "999", "000", "9911", "0112"];

/// The country of an account, such as `US`; empty if neither its country nor its time zone tells.
pub(crate) fn country(account: &Map<String, Value>) -> String {
    let text = |name: &str| account.get(name).and_then(Value::as_str).unwrap_or_default();
    match text("country") {
        "" => country_of(text("timezone")),
        country => country.to_owned(),
    }
}

/// Whether calls from this country to a number go to the emergency services, however it is written.
pub(crate) fn is_emergency(number: &str, country: &str) -> bool {
    let number = normalized(number, country);
    // A carrier that wants no + would get the emergency number.
    let number = number.trim_start_matches('+');
    EVERYWHERE.into_iter().chain(emergency_numbers(country)).any(|one| one == number)
}

/// Why a number cannot be an extension, and what to do instead; none if it can.
pub(crate) fn refusal(number: &str, country: &str) -> Option<String> {
    is_emergency(number, country).then(|| {
        format!(
            "{number} is an emergency number, and no extension can have it: a caller has \
             to reach the emergency services. Choose another one, such as {}",
            instead_of(number)
        )
    })
}

/// A similar number. Nowhere does an emergency number begin with 2.
fn instead_of(number: &str) -> String {
    format!("2{}", number.chars().filter(char::is_ascii_digit).collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_emergency_number_is_no_extension_however_it_is_written() {
        for (number, country) in [
            ("112", "US"),
            ("9-1-1", "DE"),
            ("+911", "US"),
            ("999", "US"),
            ("000", ""),
            ("9911", "US"),
            ("0112", "DE"),
            ("110", "DE"),
            ("101", "IN"),
        ] {
            let said = refusal(number, country).unwrap_or_default();
            assert!(said.contains("emergency"), "{country} {number}");
        }
        for (number, country) in [("110", "US"), ("101", "DE"), ("1112", "US"), ("*97", "US")] {
            assert_eq!(refusal(number, country), None, "{country} {number}");
        }
        assert!(refusal("112", "DE").unwrap().ends_with("such as 2112"));
        assert!(EVERYWHERE.iter().all(|number| !is_emergency(&instead_of(number), "AU")));
    }

    #[test]
    fn the_time_zone_tells_the_country_of_an_account_that_names_none() {
        let country = |account: Value| country(account.as_object().unwrap());
        assert_eq!(country(serde_json::json!({ "timezone": "Europe/Berlin" })), "DE");
        let account = serde_json::json!({ "country": "AT", "timezone": "Europe/Berlin" });
        assert_eq!(country(account), "AT");
        assert_eq!(country(serde_json::json!({})), "");
    }
}
