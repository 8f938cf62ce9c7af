//! Emergency numbers. No new extension may have one: callers would reach the wrong party.

use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_callflow::number::{ALWAYS_EMERGENCY, OUTSIDE_LINE_EMERGENCY, emergency_meant};
pub use fipple_callflow::number::{account_country as country, is_emergency};
use fipple_callflow::policy::Ranges;
use fipple_model::{Callflow, Trunk};
use fipple_store::documents::{Documents, TYPE_INDEX, database_of};

/// What every switch sends to its emergency gateway, whatever the country: see `site.xml` and
/// `phones.xml` in `deploy/freeswitch`.
pub const EVERYWHERE: [&str; 6] = {
    let (plain, prefixed) = (ALWAYS_EMERGENCY, OUTSIDE_LINE_EMERGENCY);
    [plain[0], plain[1], plain[2], plain[3], prefixed[0], prefixed[1]]
};

/// Whether this is an emergency number, or an alias such as 0110, which an extension may have.
pub fn may_be_emergency(number: &str, country: &str) -> bool {
    emergency_meant(number, country).is_some()
}

/// An account's extension ranges, which may overlap emergency numbers.
pub async fn ranges(documents: &Documents, account: &str, country: &str) -> Result<Ranges, Error> {
    let (database, mut callflows, mut trunks) = (database_of(account), Vec::new(), Vec::new());
    for (kind, found) in [("callflow", &mut callflows), ("resource", &mut trunks)] {
        for entry in documents.find_all(&database, TYPE_INDEX, kind).await? {
            let fields = entry.fields();
            if Callflow(&fields).patterns().chain(Trunk::new("", &fields).rules()).next().is_some()
            {
                found.push((entry.document.clone(), fields));
            }
        }
    }
    Ok(Ranges::new(country, callflows, &trunks))
}

/// Why a number cannot be an extension, and what to do instead; none if it can.
pub fn refusal(number: &str, country: &str) -> Option<Message> {
    is_emergency(number, country).then(|| {
        message!(
            "{0} is an emergency number, and no extension can have it: a caller has \
             to reach the emergency services. Choose another one, such as {1}",
            number,
            instead_of(number)
        )
    })
}

/// A similar number. No emergency number is a 2 followed by another one.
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
            ("105", "PE"),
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
        let country = |account: serde_json::Value| country(account.as_object().unwrap());
        assert_eq!(country(serde_json::json!({ "timezone": "Europe/Berlin" })), "DE");
        let account = serde_json::json!({ "country": "AT", "timezone": "Europe/Berlin" });
        assert_eq!(country(account), "AT");
        let account = serde_json::json!({ "country": "USA", "timezone": "America/Chicago" });
        assert_eq!(country(account), "US");
        assert_eq!(country(serde_json::json!({ "country": "USA" })), "");
        assert_eq!(country(serde_json::json!({})), "");
    }
}
