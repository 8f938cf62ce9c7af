//! A trunk's settings for emergency calls. The switch applies them itself, without a node: see
//! `fipple_emergency.lua`.

use fipple_model::{Gateway, IdentityHeader};
use fipple_protocol::Inert;

use super::invite::{codecs_and_headers, identity};
use super::numbers::in_format;
use crate::dial::is_number;
use crate::number::calling_code;
use crate::text;

/// Stands for the part of a number that no format changes.
const SUBSCRIBER: &str = "2025550123";

/// What an emergency call through one gateway carries. Nothing in it can refuse or limit a call.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct EmergencyInvite {
    /// The tech prefix.
    pub prefix: String,
    /// What follows the number.
    pub suffix: String,
    /// The leg's headers and codecs, as in a dial string.
    pub variables: String,
    /// Rules such as `+49=0 +=00`. The first that matches replaces the start of the caller ID.
    pub caller_format: String,
    /// The only caller ID that the carrier accepts, if it has one.
    pub fixed_caller: String,
    /// The variables for its identity header, with `%s` for the caller ID. Empty if the switch's
    /// own `P-Asserted-Identity` does.
    pub identity: String,
}

impl EmergencyInvite {
    /// `country` is that of the trunk's account. Invalid settings are left out.
    pub fn new(gateway: Gateway<'_>, country: &str) -> Self {
        let number = Some(gateway.affix(SUBSCRIBER)).filter(|it| is_number(it)).unwrap_or_default();
        let (prefix, suffix) = number.rsplit_once(SUBSCRIBER).unwrap_or_default();
        let country = gateway.trunk.country().unwrap_or(country);
        let identity = match gateway.trunk.identity_header() {
            IdentityHeader::Asserted => String::new(),
            _ => Inert::join(identity(gateway, "%s", false), ",").into(),
        };
        Self {
            identity,
            prefix: prefix.to_owned(),
            suffix: suffix.to_owned(),
            variables: Inert::join(codecs_and_headers(gateway, true), ",").into(),
            caller_format: rules(gateway.caller_id_format().unwrap_or_default(), country),
            fixed_caller: gateway.trunk.fixed_caller_id().map(text::number).unwrap_or_default(),
        }
    }
}

/// What a format makes of domestic, North American and all other numbers.
fn rules(format: &str, country: &str) -> String {
    // No country has the calling code 999.
    let starts = [(calling_code(country), ""), ("1", ""), ("", "999")];
    let rules = starts.into_iter().filter(|start| *start != ("", "")).filter_map(|(code, rest)| {
        let (from, rest) = (format!("+{code}"), format!("{rest}{SUBSCRIBER}"));
        let formatted = in_format(&format!("{from}{rest}"), format, country);
        formatted.strip_suffix(&rest).filter(|to| *to != from).map(|to| format!("{from}={to}"))
    });
    let mut rules: Vec<_> = rules.collect();
    rules.dedup();
    rules.join(" ")
}

#[cfg(test)]
mod tests {
    use fipple_model::Trunk;
    use serde_json::{Value, json};

    use super::*;

    fn invite(gateway: Value) -> EmergencyInvite {
        let trunk = json!({ "gateways": [gateway] });
        let gateway = Trunk::new("telco", trunk.as_object().unwrap()).gateways().next().unwrap();
        EmergencyInvite::new(gateway, "DE")
    }

    #[test]
    fn it_has_the_prefix_headers_and_codecs_but_no_privacy() {
        let found = invite(json!({
            "prefix": "1234", "codecs": ["PCMA"],
            "custom_sip_headers": { "X-Token": "t", "Privacy": "id" },
        }));
        assert_eq!(found.prefix, "1234");
        assert_eq!(found.variables, "absolute_codec_string=^^:PCMA,sip_h_X-Token=t");
    }

    #[test]
    fn invalid_settings_never_reach_the_dial_string() {
        let found = invite(json!({
            "prefix": "1@example.com,", "codecs": ["${x}"], "custom_sip_headers": { "X-A": "]\n" },
        }));
        assert_eq!(found, EmergencyInvite::default());
    }

    #[test]
    fn formats_become_prefix_rules() {
        assert_eq!(rules("national", "DE"), "+49=0 +1=001 +=00");
        assert_eq!(rules("npan", "US"), "+1= +=011");
        assert_eq!(rules("e164", "US"), "");
    }
}
