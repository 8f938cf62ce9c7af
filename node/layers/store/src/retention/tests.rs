use serde_json::{Value, json};

use super::*;
use crate::journal::{Sieve, day_of};

const NOW_MS: u64 = 1_800_000_000_000;

fn erasing(number: &str, country: &str) -> Rules {
    let subject = Subject::Caller(Caller::new(number, "shop", country).unwrap());
    Rules::of([("1".to_owned(), Order { at_ms: NOW_MS, account: "shop".into(), subject })].into())
}

fn sifted(rules: &Rules, line: &Value) -> Value {
    rules.sift(line.to_string()).map(|line| line.parse().unwrap()).unwrap_or_default()
}

#[test]
fn a_number_is_found_in_every_spelling_and_no_other_is() {
    let rules = erasing("030 23125 042", "DE");
    assert!(!json!(rules.orders()).to_string().contains("23125042"));
    let is_found = |text: &str| rules.mentions("shop", NOW_MS, text.into());
    for same in [
        "+493023125042",
        "00493023125042",
        "493023125042",
        "03023125042",
        "+49 (0)30 23125-042",
        "(030) 23125 042",
        "sip:+493023125042@192.0.2.1:5060",
        "9901#493023125042",
        "9901493023125042",
        "Call 030/23125042. 5 times!",
    ] {
        assert!(is_found(same), "{same}");
    }
    for other in ["+433023125042", "+43 3023125042", "030231250421", "04023125042", "042", "ü+"] {
        assert!(!is_found(other), "{other}");
    }
    assert!(!erasing("+493023125042", "US").mentions("shop", 0, "3023125042".into()));
    assert!(erasing("(202) 555-0143", "US").mentions("shop", 0, "1-202-555-0143".into()));
    assert_eq!(Caller::new("101", "shop", "DE"), None);
}

#[test]
fn other_tenants_later_calls_and_amounts_stay() {
    let rules = erasing("+493023125042", "DE");
    let cdr = |account, ended_at_ms, (number, name)| {
        json!({
            "account": account, "ended_at_ms": ended_at_ms, "price": "3023.125042",
            "caller_id_number": number, "caller_id_name": name,
        })
    };
    let (caller, nobody) = (("03023125042", "Caller"), ("erased", ""));
    assert_eq!(sifted(&rules, &cdr("shop", NOW_MS, caller)), cdr("shop", NOW_MS, nobody));
    for spared in [cdr("shop", NOW_MS + 1, caller), cdr("other", NOW_MS, caller)] {
        assert_eq!(sifted(&rules, &spared), spared);
    }
    let pot = |number| {
        let pot = format!("pot 1 3023125042 0\nhold leg {number} 60\nend\n");
        json!({ "account": "shop", "kind": "pot", "content": { "pot": pot } })
    };
    assert_eq!(sifted(&rules, &pot("+493023125042")), pot("erased"));
}

#[test]
fn a_line_with_unexpected_types_stays() {
    let line = json!({ "account": null, "kind": 7, "seller": {} });
    assert_eq!(sifted(&erasing("+493023125042", "DE"), &line), line);
}

#[test]
fn an_account_inherits_the_nearest_period_or_else_the_longest() {
    let set = [("", 10), ("top", 400), ("reseller", 30)].map(|(id, days)| (id.to_owned(), days));
    let tree = vec!["top".to_owned(), "reseller".to_owned()];
    let periods = Periods {
        set: [(Category::Texts, set.into())].into(),
        trees: [("shop".to_owned(), tree), ("alone".to_owned(), Vec::new())].into(),
    };
    let days = |account| periods.days(account, Category::Texts, Some(90)).unwrap();
    assert_eq!(["shop", "alone", "unknown", "reseller"].map(days), [30, 10, 400, 30]);
    assert_eq!(periods.days("shop", Category::Cdrs, Some(90)), Some(90));
}

#[test]
fn record_days_needs_a_confirmed_clock_and_hides_nothing() {
    let line = json!({ "account": "shop", "kind": "sms", "at_ms": NOW_MS });
    let after = |days: Option<u64>| Rules {
        now_ms: days.map(|days| NOW_MS + days * 86_400_000),
        record_days: 90,
        ..erasing("+493023125042", "DE")
    };
    let is_kept = |days| after(days).fate(&line.to_string(), day_of(NOW_MS)).rest.is_some();
    assert_eq!([None, Some(90), Some(91)].map(is_kept), [true, true, false]);
    assert_eq!(sifted(&after(Some(91)), &line), line);
}

#[test]
fn a_late_copy_of_an_erased_accounts_charges_is_read_when_they_are_due() {
    let order = Order { at_ms: NOW_MS, account: "shop".into(), subject: Subject::Account };
    let rules = Rules { record_days: 90, ..Rules::of([("1".to_owned(), order)].into()) };
    let cdr = json!({ "account": "shop", "seller": "top", "answered_at_ms": NOW_MS });
    let day = day_of(NOW_MS);
    assert_eq!(rules.fate(&cdr.to_string(), day).due, Some(rules.earliest_due(day)));
}
