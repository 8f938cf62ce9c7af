//! Finds the settings of a carrier that calls would have to ignore.

use fipple_model::{AssertedIdentity, Gateway, Trunk};

use super::invite::{HEADERS_MAX, is_codec, is_header};
use super::numbers::{CALLED, CALLING};
use crate::dial::is_number;
use crate::engine::Fields;
use crate::number::{Class, did_variable, is_did};
use crate::routing::pattern;

/// What is wrong with the settings of a carrier, by field.
pub fn carrier_problems(carrier: &Fields) -> Vec<(&'static str, String)> {
    let (carrier, mut problems) = (Trunk::new("", carrier), Vec::new());
    let formatters =
        CALLED.into_iter().chain(CALLING).flat_map(|name| carrier.outbound_formatters(name));
    let patterns = carrier
        .rules()
        .map(|regex| ("rules", regex))
        .chain(carrier.caller_id_rules().map(|regex| ("cid_rules", regex)))
        .chain(formatters.filter_map(|rule| Some(("formatters", rule.regex()?))));
    for (field, regex) in patterns.filter(|(_, regex)| pattern(regex).is_none()) {
        problems.push((field, format!("{regex:?} is not a regular expression")));
    }
    let rewritten = [CALLED, CALLING].concat();
    for name in carrier.formatters().keys().filter(|name| !rewritten.contains(name)) {
        problems.push(("formatters", format!("{name:?} is none of {}", rewritten.join(", "))));
    }
    let is_class =
        |name: &str| Class::ALL.iter().any(|one| [one.name(), one.name_in_kazoo()].contains(&name));
    for name in carrier.classifiers().keys().filter(|name| !is_class(name)) {
        let classes = Class::ALL.map(Class::name).join(", ");
        problems.push(("classifiers", format!("{name:?} is none of {classes}")));
    }
    let asserted = match carrier.asserted_identity() {
        AssertedIdentity::Fixed(number) => Some(number),
        AssertedIdentity::Account | AssertedIdentity::Caller => None,
    };
    for (field, number) in
        [("caller_id_number", carrier.fixed_caller_id()), ("asserted_identity", asserted)]
    {
        if let Some(number) = number.filter(|number| !is_number(number)) {
            problems.push((field, format!("{number:?} is not a number such as +13125550100")));
        }
    }
    if let Some(source) = carrier.did_source().filter(|it| did_variable(it).is_none()) {
        let known = "use Request-URI, To, Diversion, or a P- or X- header";
        problems.push(("did_source", format!("{source:?} cannot have the DID: {known}")));
    }
    problems.extend(super::headers::problem(carrier).map(|it| ("allowed_headers", it)));
    let of_gateways = carrier.gateways().flat_map(gateway_problems);
    problems.extend(of_gateways.map(|problem| ("gateways", problem)));
    problems
}

fn gateway_problems(gateway: Gateway<'_>) -> Vec<String> {
    let codecs = gateway.codecs().filter(|name| !is_codec(name));
    let mut problems: Vec<_> =
        codecs.map(|name| format!("{name:?} is not a codec such as PCMA")).collect();
    for (name, _) in gateway.headers().filter(|(name, value)| !is_header(name, value)) {
        problems.push(format!(
            "the header {name:?} cannot be sent: its name has to be Privacy or begin with X- or \
             P-, and its value a short text without commas, quotes, square brackets, braces or $"
        ));
    }
    if gateway.has_login_in_contact() && !gateway.username().is_some_and(|it| is_did(it.trim())) {
        problems.push("login_in_contact needs a username of letters, digits and +._-".to_owned());
    }
    if gateway.headers().count() > HEADERS_MAX {
        problems.push(format!("a gateway can have {HEADERS_MAX} headers"));
    }
    problems
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn each_setting_without_an_effect_is_named() {
        let fields = |carrier: Value| -> Vec<_> {
            carrier_problems(carrier.as_object().unwrap()).into_iter().map(|one| one.0).collect()
        };
        let headers = json!({ "X-Trunk": "a=1;b", "out": { "Privacy": "id" }, "in": {} });
        let right = json!({
            "cid_rules": ["^\\+49"], "asserted_identity": "caller", "classifiers": { "did_us": {} },
            "gateways": [{ "codecs": ["G722"], "custom_sip_headers": headers }],
        });
        assert_eq!(fields(right), [""; 0]);
        let headers = json!({ "Route": "<sip:192.0.2.1>", "X-A": "a,b", "X-B": "${b}" });
        let wrong = json!({
            "cid_rules": ["("], "formatters": { "contact": {} }, "classifiers": { "cell": {} },
            "caller_id_number": "Office",
            "gateways": [{ "codecs": ["PCMA,PCMU"], "custom_sip_headers": headers }],
        });
        let expected = ["cid_rules", "formatters", "classifiers", "caller_id_number"];
        assert_eq!(fields(wrong), [expected, ["gateways"; 4]].concat());
    }
}
