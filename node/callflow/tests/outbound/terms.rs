//! What a permit or a denial says, and what must keep working.

use fipple_callflow::Privacy;
use serde_json::json;

use super::office::{
    Arrival, Attempt, BERLIN, CHICAGO, CUSTOMER, LONDON, OWN_NUMBER, Office, step,
};
use super::ways::Way;

const MOBILE: &str = "+4915112345678";
pub(crate) const TARIFF: &str = "0.05/0/60/60/0/EUR/provider/retail/Germany";

impl Attempt {
    /// The number that the first gateway gets, or else the denial's code.
    pub(crate) fn result(&self) -> &str {
        match self.legs.first() {
            Some(leg) => leg.rsplit('/').next().unwrap(),
            None => self.denial.as_ref().map_or("", |denial| denial.code()),
        }
    }

    pub(crate) fn all_have(&self, text: &str) -> bool {
        !self.legs.is_empty() && self.legs.iter().all(|leg| leg.contains(text))
    }

    fn none_has(&self, text: &str) -> bool {
        !self.legs.is_empty() && !self.legs.iter().any(|leg| leg.contains(text))
    }
}

/// An office that can neither call nor pay for the PSTN.
fn locked_down(timezone: &str) -> Office {
    let mut office = Office::new(timezone);
    office.deny("ann", "national").deny("ann", "mobile").deny("ann", "international");
    office.set("acme", json!({ "tariffs": {} }));
    office
}

#[test]
fn every_way_carries_the_price_all_limits_and_the_callers_privacy() {
    for way in Way::with_chosen_number() {
        let mut office = Office::new(BERLIN);
        office.set("acme", json!({ "tariffs": { MOBILE: TARIFF } }));
        office.set("limits", json!({ "resource_consuming_calls": 500 }));
        office.set("provider/limits", json!({ "resource_consuming_calls": 1 }));
        office.world.channel.insert(Privacy::VARIABLE.to_owned(), "full".to_owned());
        way.configure(&mut office, "015112345678");
        let call = way.call(&office, "015112345678");
        assert!(call.all_have("fipple_price=0.05/"), "{way:?}: {call:?}");
        assert!(call.all_have("fipple_slots=acme/500+provider/1"), "{way:?}: {call:?}");
        let has_caller = ![Way::Fax, Way::Probe].contains(&way);
        assert_eq!(call.all_have("sip_h_Privacy=id"), has_caller, "{way:?}: {call:?}");
        assert!(call.none_has(CUSTOMER), "{way:?}: {call:?}");
    }
}

#[test]
fn a_callback_carries_the_price_and_all_limits_and_reaches_no_other_pbx() {
    let mut office = Office::new(BERLIN);
    office.set("acme", json!({ "tariffs": { MOBILE: TARIFF } }));
    office.set("limits", json!({ "resource_consuming_calls": 500 }));
    office.set("provider/limits", json!({ "resource_consuming_calls": 1 }));
    let call = Way::Callback.call(&office, "015112345678");
    assert!(call.all_have("fipple_price=0.05/"), "{call:?}");
    assert!(call.all_have("fipple_slots=acme/500+provider/1"), "{call:?}");
    let mut office = locked_down(BERLIN);
    office.set("trunk", json!({ "rules": [r"^2\d\d$"] }));
    assert!(Way::Callback.call(&office, "204").legs.is_empty());
}

#[test]
fn a_denial_names_the_rule_and_whose_it_is() {
    let denial = Office::new(BERLIN).deny("reseller", "mobile").dial(MOBILE).denial.unwrap();
    assert_eq!(denial.to_string(), "mobile calls are barred for a parent account");
    assert_eq!(denial.rule().unwrap(), "call_restriction.mobile");
    assert_eq!(denial.holder().unwrap().id, "reseller");
}

#[test]
fn an_ordinary_office_keeps_local_dialing_and_service_codes() {
    for (timezone, numbers) in [
        (BERLIN, &["4412345", "44123", "115", "116117"][..]),
        (LONDON, &["79460321", "496012", "101", "111", "116123"]),
        (CHICAGO, &["5550123", "211", "311", "711", "811", "988"]),
    ] {
        let mut office = Office::new(timezone);
        office.deny("acme", "international");
        for number in numbers {
            assert_eq!(office.dial(number).result(), *number);
        }
    }
    assert_eq!(Office::new("UTC").dial("0304412345").result(), "0304412345");
}

#[test]
fn only_free_short_codes_need_no_rights_and_no_rate() {
    assert_eq!(locked_down(BERLIN).dial("116117").result(), "116117");
    assert_eq!(locked_down(LONDON).dial("111").result(), "111");
    assert_eq!(locked_down(CHICAGO).dial("988").result(), "988");
    let mut office = Office::new(BERLIN);
    let tariffs = json!({ "+4911833": TARIFF });
    office.set("acme", json!({ "pvt_allowed_classes": ["premium"], "tariffs": tariffs }));
    assert!(office.dial("11833").all_have("fipple_price=0.05/"));
    assert_eq!(office.dial("204").result(), "no_price");
}

#[test]
fn a_trunks_rule_reaches_another_pbx_by_every_way() {
    for way in Way::with_chosen_number() {
        let mut office = locked_down(BERLIN);
        office.set("trunk", json!({ "rules": [r"^2\d\d$"] }));
        way.configure(&mut office, "204");
        assert_eq!(way.call(&office, "204").result(), "204", "{way:?}");
        office.set("reseller", json!({ "enabled": "false" }));
        assert_eq!(way.call(&office, "204").result(), "disabled", "{way:?}");
    }
}

#[test]
fn another_pbxs_extensions_may_look_like_public_numbers() {
    for (timezone, rule, number) in [
        ("Europe/Paris", r"^3\d{3}$", "3649"),
        (CHICAGO, r"^4\d\d$", "411"),
        ("Australia/Sydney", r"^1\d{5}$", "131234"),
    ] {
        let mut office = locked_down(timezone);
        office.set("trunk", json!({ "pvt_account_id": "acme", "rules": [rule] }));
        assert_eq!(office.dial(number).result(), number);
    }
}

#[test]
fn a_callflow_makes_an_explicit_route_only_on_the_accounts_own_trunk() {
    let mut office = locked_down(BERLIN);
    office.callflow(r"^2\d\d$", step("resources", json!({})));
    assert_eq!(office.dial("204").result(), "restricted");
    office.set("trunk", json!({ "pvt_account_id": "acme" }));
    assert_eq!(office.dial("204").result(), "204");
    assert_eq!(office.dial("304").result(), "restricted");
}

#[test]
fn the_number_behind_an_access_code_is_judged() {
    let mut office = Office::new(BERLIN);
    office.deny("ann", "international").set("trunk", json!({ "rules": [r"^9(\d+)$"] }));
    assert_eq!(office.dial("90304412345").result(), "0304412345");
    assert_eq!(office.dial("9005355501234").result(), "restricted");
    assert_eq!(office.dial("911833").result(), "not_allowed");
}

#[test]
fn an_emergency_call_needs_no_callflow_and_has_no_limit_or_privacy() {
    let mut office = locked_down(BERLIN);
    office.callflow("no_match", step("hangup", json!({})));
    office.callflow(r"^11\d$", step("device", json!({ "id": "lobby" })));
    office.set("provider/limits", json!({ "resource_consuming_calls": 0 }));
    for number in ["110", "999", "*67110"] {
        let call = office.call(Arrival { number, transferor: Some("desk"), ..Arrival::default() });
        assert!(call.all_have("fipple_emergency=") && call.all_have(OWN_NUMBER), "{call:?}");
        assert!(call.none_has("fipple_slots") && call.none_has("Privacy"), "{call:?}");
    }
    assert_eq!(office.call(Arrival { number: "110", ..Arrival::default() }).result(), "");
}

#[test]
fn an_extension_keeps_a_national_emergency_number_but_never_112() {
    let mut office = Office::new(BERLIN);
    for (number, result) in [("110", ""), ("112", "112")] {
        office.callflow(number, step("device", json!({ "id": "lobby" })));
        assert_eq!(office.dial(number).result(), result);
    }
}
