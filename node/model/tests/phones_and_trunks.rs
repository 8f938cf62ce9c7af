//! Defaults and inheritance, also with the values that `fipple docs put` lets through: flags and
//! numbers as text, empty strings and nulls.
#![cfg(test)]

use fipple_model::{Device, Fields, Party, Principal, RateOverride, Trunk, User, no_fields};
use serde_json::{Value, json};

fn fields(value: &Value) -> &Fields {
    value.as_object().unwrap()
}

#[test]
fn the_callback_number_follows_the_documented_order() {
    let shows = |number: &str| json!({ "number": number });
    let id = |sos, other| json!({ "emergency": shows(sos), "external": shows(other) });
    let order = [
        "/0/emergency_location/callback_number",
        "/2/emergency_sites/west/callback_number",
        "/0/caller_id/emergency/number",
        "/1/caller_id/emergency/number",
        "/2/emergency_location/callback_number",
        "/2/caller_id/emergency/number",
        "/0/caller_id/external/number",
        "/1/caller_id/external/number",
        "/2/caller_id/external/number",
    ];
    for unset in [json!(null), json!(""), json!(" "), json!({})] {
        let mut all = json!([
            { "emergency_location": { "callback_number": "0" }, "caller_id": id("2", "6") },
            { "zone": "west", "caller_id": id("3", "7") },
            { "emergency_location": { "callback_number": "4" }, "caller_id": id("5", "8"),
              "emergency_sites": { "west": { "callback_number": "1" } } },
        ]);
        for (rank, path) in order.into_iter().enumerate() {
            let party = Party::of(fields(&all[0]), all[1].as_object(), fields(&all[2]));
            assert_eq!(party.callback_number(), Some(&*rank.to_string()), "{path} {unset}");
            *all.pointer_mut(path).unwrap() = unset.clone();
        }
    }
}

#[test]
fn a_hot_desk_guest_does_not_move_the_phone() {
    let account = json!({
        "emergency_location": { "street_address": "1 Main St", "callback_number": "+11" },
        "emergency_sites": { "west": { "street_address": "2 Oak St", "callback_number": "+12" } },
    });
    let user = json!({ "zone": "west" });
    for (guest, zone, address) in [("ann", Some("west"), "2 Oak St"), ("bob", None, "1 Main St")] {
        let device =
            json!({ "owner_id": "ann", "zone": "", "hotdesk": { "users": { guest: {} } } });
        let party = Party::of(fields(&device), user.as_object(), fields(&account));
        assert_eq!(party.zone(), zone);
        assert_eq!(party.location(party.callback_number().unwrap(), None).address, address);
        let owner = User::new("ann", fields(&user));
        assert_eq!(Device::new("", fields(&device)).zone(Some(owner)), Some("west"));
    }
}

#[test]
fn a_blank_setting_is_inherited() {
    let account = json!({ "pvt_emergency_gateway": "hq", "language": "de-de" });
    for (gateway, language) in [(json!(""), json!("inherit")), (json!(null), json!(""))] {
        let device = json!({ "pvt_emergency_gateway": gateway, "language": language });
        let party = Party::of(fields(&device), None, fields(&account));
        assert_eq!((party.emergency_gateway(), party.language()), (Some("hq"), Some("de-de")));
    }
}

#[test]
fn a_gateway_inherits_from_its_trunk() {
    let trunk = json!({ "ping": "false", "from_uri_realm": "trunk.example", "gateways": [
        { "username": "a", "password": "b", "ping": null, "realm": "own.example" },
        { "username": "a", "password": "b", "register": "false", "ping": "true" },
        { "username": "a", "password": null, "format_from_uri": "false" },
    ] });
    let trunk = Trunk::new("", fields(&trunk));
    let flags =
        trunk.gateways().map(|it| [it.registers(), it.is_pinged(), it.has_caller_in_from()]);
    assert_eq!(Vec::from_iter(flags), [[true, false, false], [false, true, true], [false; 3]]);
    let realms = trunk.gateways().next().unwrap().realms();
    assert_eq!(Vec::from_iter(realms), ["trunk.example", "own.example"]);
}

#[test]
fn a_price_written_as_text_is_not_free() {
    let rate = json!({
        "prefix": 49, "rate_cost": "0.25", "rate_surcharge": "NaN", "rate_increment": "6",
        "rate_minimum": null,
    });
    let rate = RateOverride::of(&rate);
    assert_eq!(rate.prefix().as_deref(), Some("49"));
    assert_eq!((rate.per_minute(), rate.connection_fee()), (0.25, 0.0));
    assert_eq!((rate.increment_seconds(), rate.minimum_seconds()), (6, 60));
}

#[test]
fn a_malformed_enabled_flag_refuses_logins() {
    let allows = |flag: Value| Principal::of(&json!({ "enabled": flag })).allows_logins();
    assert!(Principal(no_fields()).allows_logins());
    assert_eq!([json!(true), json!("true")].map(allows), [true; 2]);
    assert_eq!([json!(null), json!("")].map(allows), [false; 2]);
    assert_eq!([json!(false), json!("false"), json!("no"), json!(0)].map(allows), [false; 4]);
}
