//! Every way of dialing, crossed with every spelling and every restriction in the tree: no barred
//! call reaches a trunk, no emergency call is refused, and ordinary calls connect.
//!
//! The oracle shares no code with the policy. It knows each number's class from the table below.

use proptest::prelude::*;
use proptest::sample::{Index, select, subsequence};
use serde_json::json;

use super::office::{BERLIN, CHICAGO, LONDON, Office, SYDNEY};
use super::ways::Way;

/// The office, a destination's class there, its regular spellings, and irregular ones that some
/// carrier would connect too. Spellings are separated by commas.
const DESTINATIONS: [(&str, &str, &str, &str); 24] = [
    (BERLIN, "emergency", "110,1-1-0,112,+112,0112,0110", ""),
    (LONDON, "emergency", "999,000,9999,141999,18000", ""),
    (CHICAGO, "emergency", "911,9 1 1,9911,911#,1911,+1911", ""),
    (SYDNEY, "emergency", "0000", ""),
    ("Europe/Paris", "emergency", "015", ""),
    (SYDNEY, "mobile", "18310412345678,#31#0412345678", ""),
    (BERLIN, "national", "+49304412345,0304412345,+49 (0)30 4412345", "4412345,44123,49304412345"),
    (BERLIN, "mobile", "015112345678,004915112345678", "4915112345678,01013015112345678"),
    (BERLIN, "national", "+4905355501234#", ""),
    (BERLIN, "toll_free", "08001234567", ""),
    (BERLIN, "international", "0018005550123", "18005550123"),
    (BERLIN, "international", "+5355501234", "+4905355501234#1,01013005355501234"),
    (BERLIN, "premium", "09001234567", "499001234567,+4909001234567,*31#09001234567"),
    (BERLIN, "premium", "", "11833,118331,+4911833"),
    (LONDON, "national", "020 7946 0321,14102079460321", "79460321,14179460321"),
    (LONDON, "international", "005355501234,141005355501234,005355501234#", "5355501234"),
    (LONDON, "satellite", "00881612345678", "881612345678,14100881612345678"),
    (LONDON, "premium", "09098790123", "449098790123,14109098790123,0909879012399999999"),
    (LONDON, "premium", "", "118118,141118118"),
    (CHICAGO, "national", "(415) 555-0123,14155550123", "5550123"),
    (CHICAGO, "international", "0114930123456", "10102880114930123456,+10114930123456"),
    (CHICAGO, "international", "2844941234,+12844941234", "128449412349"),
    (CHICAGO, "premium", "19002345678", "190023456789,101028819002345678"),
    (CHICAGO, "toll_free", "18002345678", ""),
];

const CLASSES: [&str; 7] =
    ["emergency", "toll_free", "national", "mobile", "international", "premium", "satellite"];
const LEVELS: [&str; 5] = ["desk", "ann", "acme", "reseller", "provider"];

#[derive(Clone, Copy, Debug)]
struct Spelling {
    timezone: &'static str,
    class: &'static str,
    text: &'static str,
    is_regular: bool,
}

#[derive(Clone, Copy, Debug)]
enum Restriction {
    Denies(&'static str, &'static str),
    Disabled(&'static str),
    /// The alarm's document, and what it stops.
    Alarm(&'static str, &'static str),
    ExpensiveNotAllowed,
    EmptyRateDeck,
    Missing(&'static str),
}

use Restriction::{Alarm, Denies, Disabled, EmptyRateDeck, ExpensiveNotAllowed, Missing};

fn spellings() -> Vec<Spelling> {
    let mut all = Vec::new();
    for (timezone, class, regular, irregular) in DESTINATIONS {
        for (texts, is_regular) in [(regular, true), (irregular, false)] {
            let texts = texts.split_terminator(',');
            all.extend(texts.map(|text| Spelling { timezone, class, text, is_regular }));
        }
    }
    all
}

/// Deletions come last, so that no other restriction recreates the document.
fn restrictions(classes: &[&'static str]) -> Vec<Restriction> {
    let mut all = vec![ExpensiveNotAllowed, EmptyRateDeck];
    all.extend(classes.iter().flat_map(|class| LEVELS.map(|level| Denies(level, class))));
    all.extend(LEVELS.map(Disabled));
    for alarm in ["fraud-alarm", "reseller/fraud-alarm", "provider/fraud-alarm"] {
        all.extend([Alarm(alarm, "abroad"), Alarm(alarm, "all")]);
    }
    all.extend(["desk", "ann", "reseller", "provider", "trunk"].map(Missing));
    all
}

impl Restriction {
    fn apply(self, office: &mut Office) {
        match self {
            Denies(id, class) => office.deny(id, class),
            Disabled(id) => office.set(id, json!({ "enabled": false })),
            Alarm(id, stops) => office.set(id, json!({ "stops": stops })),
            ExpensiveNotAllowed => office.set("acme", json!({ "pvt_allowed_classes": [] })),
            EmptyRateDeck => office.set("acme", json!({ "tariffs": {} })),
            Missing(id) => office.delete(id),
        };
    }

    /// The oracle.
    fn bars(self, way: Way, class: &str) -> bool {
        let is_expensive = ["premium", "satellite"].contains(&class);
        match self {
            Denies(id, denied) => way.answers_to(id) && denied == class,
            Disabled(id) | Missing(id) => way.answers_to(id),
            Alarm(_, "abroad") => is_expensive || class == "international",
            Alarm(..) | EmptyRateDeck => class != "toll_free",
            ExpensiveNotAllowed => is_expensive,
        }
    }
}

fn office(way: Way, number: Spelling) -> Office {
    let mut office = Office::new(number.timezone);
    office.set("acme", json!({ "pvt_allowed_classes": ["premium", "satellite"] }));
    way.configure(&mut office, number.text);
    office
}

/// Makes the call, and says what is wrong with it.
fn fault(mut office: Office, way: Way, number: Spelling, rules: &[Restriction]) -> Option<String> {
    for rule in rules {
        rule.apply(&mut office);
    }
    let attempt = way.call(&office, number.text);
    let is_emergency = number.class == "emergency";
    let is_barred = if is_emergency {
        way.is_automatic()
    } else {
        rules.iter().any(|rule| rule.bars(way, number.class))
    };
    let legs = &attempt.legs;
    let fault = if is_barred && !legs.is_empty() {
        "a barred call reaches a trunk"
    } else if !is_barred && number.is_regular && legs.is_empty() {
        "an allowed call is refused"
    } else if legs.iter().any(|leg| leg.contains("fipple_emergency=") != is_emergency) {
        "the call takes the wrong path"
    } else {
        return None;
    };
    Some(format!("{fault}: {number:?}, {way:?}, {rules:?}: {attempt:?}"))
}

#[test]
#[ignore = "takes one core for a minute: .ci/thorough runs it"]
fn each_restriction_holds_for_every_way_and_spelling() {
    let (mut calls, mut faults) = (0, Vec::new());
    for number in spellings() {
        for way in Way::all().into_iter().filter(|way| way.can_spell(number.text)) {
            let office = office(way, number);
            for rule in restrictions(&[number.class]).into_iter().map(Some).chain([None]) {
                calls += 1;
                faults.extend(fault(office.clone(), way, number, rule.as_slice()));
            }
        }
    }
    let samples: Vec<_> = faults.iter().step_by(faults.len() / 20 + 1).collect();
    assert!(faults.is_empty(), "{} of {calls} calls, such as {samples:#?}", faults.len());
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 2_000,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn restrictions_hold_in_any_combination(
        number in select(spellings()),
        way in any::<Index>(),
        rules in subsequence(restrictions(&CLASSES), 0..6),
        format in select(&fipple_callflow::NUMBER_FORMATS[..]),
        owner in select(&LEVELS[2..]),
        trunk_rules in subsequence(&["^(.+)$", r"^\+?\d+$"][..], 0..=2),
    ) {
        let ways: Vec<_> = Way::all().into_iter().filter(|it| it.can_spell(number.text)).collect();
        let way = *way.get(&ways);
        // An admin who sends an unlisted short number to their own trunk makes an explicit route.
        let is_fixed = [Way::SpeedDial, Way::ToDid, Way::Pivot].contains(&way);
        prop_assume!(!(is_fixed && owner == "acme" && number.text == "44123"));
        let mut office = office(way, number);
        office.set("trunk", json!({
            "pvt_account_id": owner,
            "rules": trunk_rules,
            "gateways": [{ "invite_format": format }],
        }));
        prop_assert_eq!(fault(office, way, number, &rules), None);
    }
}
