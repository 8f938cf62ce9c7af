//! Reads the numbers in a carrier's INVITE.

use super::{calling_code, is_possible, normalized};
use crate::text::is_plain;

/// Where carriers put the DID, most reliable first. `To` keeps the first number of a forwarded
/// call (RFC 7315, section 4.2).
pub const DID_SOURCES: [&str; 3] = ["Request-URI", "P-Called-Party-ID", "To"];

/// The longest number that the dialplan accepts.
const DID_MAX: usize = 64;

/// Fewer digits could be a local number that happens to begin like the calling code.
const UNMISTAKABLE_DIGITS: usize = 10;

/// The channel variable for a DID source, in lowercase; none if the switch discards that header.
pub fn did_variable(source: &str) -> Option<String> {
    let name = source.to_ascii_lowercase();
    let is_kept = name == "diversion" || name.starts_with("p-") || name.starts_with("x-");
    match name.as_str() {
        "request-uri" => Some("sip_req_user".to_owned()),
        "to" => Some("sip_to_user".to_owned()),
        "p-asserted-identity" | "p-preferred-identity" => None,
        _ => (is_kept && is_plain(&name, "-_")).then(|| format!("sip_h_{name}")),
    }
}

/// The number in a header: a SIP or tel URI, with or without a display name, or the number alone.
pub fn did_in(value: &str) -> Option<String> {
    let uri = value.split_once('<').map_or(value, |(_, uri)| uri);
    let user = uri.split(['@', ';', '>', ',']).next()?;
    let user = user.split_once(':').map_or(user, |(_, user)| user).trim();
    let number = user.replace("%2B", "+").replace("%2b", "+");
    is_did(&number).then_some(number)
}

/// Whether the dialplan takes it for a called number.
pub(crate) fn is_did(text: &str) -> bool {
    let rest = text.strip_prefix('+').unwrap_or(text);
    (1..=DID_MAX).contains(&rest.len()) && is_plain(rest, "_.*#-")
}

/// A caller's number in E.164, if it has that form. `format` and `country` are the trunk's.
pub fn caller_in_e164(number: &str, format: &str, country: &str) -> Option<String> {
    let country = if matches!(format, "npan" | "1npan") { "US" } else { country };
    let as_dialed = Some(normalized(number, country)).filter(|it| it.starts_with('+'));
    let with_plus = Some(format!("+{number}")).filter(|it| is_possible(it));
    if format == "strip_plus" {
        return with_plus.or(as_dialed);
    }
    let code = calling_code(country);
    let is_domestic = !code.is_empty() && number.starts_with(code);
    as_dialed.or(with_plus.filter(|_| is_domestic && number.len() >= UNMISTAKABLE_DIGITS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_did_is_found_in_each_form_of_a_header() {
        for value in [
            "+4930123",
            "sip:+4930123@telco.example:5060",
            "\"Lee, Ann\" <sips:%2B4930123;npdi@telco.example>;reason=unknown, <sip:1@a>",
            "<tel:+4930123>",
        ] {
            assert_eq!(did_in(value).as_deref(), Some("+4930123"), "{value}");
        }
        for value in ["", "<>", "gw+a-b-1", "1 2", "<sip:${x}@a>", &"1".repeat(65)] {
            assert_eq!(did_in(value), None, "{value}");
        }
    }

    #[test]
    fn a_caller_is_read_by_the_trunks_format_and_country() {
        for (number, format, country, expected) in [
            ("491715550123", "strip_plus", "DE", Some("+491715550123")),
            ("01715550123", "strip_plus", "DE", Some("+491715550123")),
            ("33612345678", "strip_plus", "DE", Some("+33612345678")),
            ("491715550123", "e164", "DE", Some("+491715550123")),
            ("3125550100", "npan", "DE", Some("+13125550100")),
            ("33612345678", "e164", "DE", None),
            ("101", "strip_plus", "DE", None),
            ("anonymous", "strip_plus", "DE", None),
        ] {
            assert_eq!(caller_in_e164(number, format, country).as_deref(), expected, "{number}");
        }
    }
}
