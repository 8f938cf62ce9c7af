//! Numbers as people dial them, and settings as they mistype them.

use serde_json::json;

use super::office::{BERLIN, CHICAGO, LONDON, Office, SYDNEY, step};
use super::terms::TARIFF;
use super::ways::Way;

#[test]
fn a_withhold_prefix_hides_the_caller_and_the_rest_is_priced() {
    for (timezone, dialed, number) in [
        (LONDON, "14102079460321", "+442079460321"),
        (SYDNEY, "18310412345678", "+61412345678"),
        (BERLIN, "#31#0304412345#", "+49304412345"),
        ("Pacific/Auckland", "0197032345678", "+6432345678"),
    ] {
        for way in Way::with_chosen_number().into_iter().filter(|way| way.can_spell(dialed)) {
            let mut office = Office::new(timezone);
            office.deny("acme", "international");
            office.set("acme", json!({ "tariffs": { number: TARIFF } }));
            way.configure(&mut office, dialed);
            let call = way.call(&office, dialed);
            assert_eq!(call.result(), &number[1..], "{way:?} {dialed}");
            assert!(call.all_have("Privacy=id") && call.all_have("fipple_price"), "{call:?}");
        }
    }
}

#[test]
fn a_local_number_gets_the_callers_area_code_for_its_rate() {
    for (timezone, own, dialed, result) in [
        (CHICAGO, "+13125550100", "5550123", "13125550123"),
        (LONDON, "020 7946 0100", "79460123", "442079460123"),
        (CHICAGO, "+18002345678", "5550123", "no_area_code"),
        (LONDON, "+447400123456", "79460123", "no_area_code"),
        (BERLIN, "+49304412300", "4412345", "no_area_code"),
    ] {
        let tariffs = json!({ "+13125550123": TARIFF, "+442079460123": TARIFF });
        let account = json!({ "tariffs": tariffs, "caller_id": { "external": { "number": own } } });
        assert_eq!(Office::new(timezone).set("acme", account).dial(dialed).result(), result);
    }
}

#[test]
fn a_callflow_keeps_an_emergency_alias() {
    let mut office = Office::new(LONDON);
    assert_eq!(office.dial("9999#").result(), "999");
    office.callflow("9999", step("device", json!({ "id": "lobby" })));
    assert_eq!([office.dial("9999").result(), office.dial("9999#").result()], ["", ""]);
    office.callflow("9999", step("resources", json!({})));
    assert_eq!(office.dial("9999").result(), "9999");
}

#[test]
fn an_alias_yields_only_to_an_extension_range() {
    for (timezone, rule, dialed, sent) in [
        (LONDON, r"^9\d{3}$", "9999", "9999"),
        (LONDON, r"^\d{3,4}$", "9999", "9999"),
        (LONDON, r"^9\d{3}$", "9911", "911"),
        (LONDON, r"^9(\d{3})$", "9999", "999"),
        (LONDON, r"^9\d+$", "9999", "999"),
        (CHICAGO, "^1?911$", "1911", "911"),
        (BERLIN, r"^1\d\d$", "110", "110"),
    ] {
        let mut office = Office::new(timezone);
        office.callflow(rule, step("resources", json!({})));
        assert_eq!(office.dial(dialed).result(), sent, "{rule} {dialed}");
    }
    for (owner, sent) in [("acme", "9999"), ("provider", "999")] {
        let trunk = json!({ "pvt_account_id": owner, "rules": [r"^9\d{3}$", "^999$"] });
        assert_eq!(Office::new(LONDON).set("trunk", trunk).dial("9999").result(), sent);
    }
}

#[test]
fn a_final_hash_does_not_hide_a_forwarding_target() {
    let mut office = Office::new(BERLIN);
    office.delete(r"^\*67(.+)$").callflow(r"^\*67(\d+)$", step("privacy", json!({})));
    Way::ForwardedWithheld.configure(office.deny("desk", "mobile"), "015112345678#");
    assert_eq!(Way::ForwardedWithheld.call(&office, "").result(), "restricted");
}

#[test]
fn stored_typos_are_read_on_the_safe_side() {
    for (key, is_barred) in [
        ("internatonal", true),
        ("International", true),
        ("international_2", false),
        ("internal", false),
    ] {
        let call = Office::new(BERLIN).deny("reseller", key).dial("+442079460321");
        assert_eq!(call.legs.is_empty(), is_barred, "{key}");
    }
    for (mode, is_hidden) in [("ful", true), ("None", false), ("default", false)] {
        let options = json!({ "caller_id_options": { "outbound_privacy": mode } });
        let call = Office::new(BERLIN).set("ann", options).dial("0304412345");
        assert_eq!(call.all_have("Privacy=id"), is_hidden, "{mode}");
    }
}
