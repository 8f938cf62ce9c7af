//! A queue's callback. The policy is asked when a caller enters, and again while it waits.

use fipple_callflow::engine::{Cursor, Facts, Outcome, Route, Then, Wanted, explain};
use fipple_callflow::{Privacy, callback_line};
use serde_json::json;

use super::office::{Attempt, CHICAGO, CUSTOMER, Office, step};

fn caller(number: &str) -> Facts {
    Facts { caller_number: number.to_owned(), is_answered: true, ..Facts::default() }
}

/// The number at which a queue offers to call this caller back.
fn offered(office: &Office, mut facts: Facts) -> Option<String> {
    let mut office = office.clone();
    office.set("support", json!({ "type": "queue", "breakout": { "dtmf": "1" } }));
    let flow = step("acdc_member", json!({ "id": "support" }));
    let program = office.world.compile(&flow, &json!([]));
    let cursor = Cursor::start("queue", Route::default());
    loop {
        let (decision, verdicts) = explain(&program, &cursor, &Outcome::default(), &facts);
        assert!(verdicts.is_empty(), "the caller's timeline would show {verdicts:?}");
        match decision.then {
            Then::Look(wanted) => office.look(wanted, &mut facts),
            Then::Run(step, _) => {
                let found = step.variables.into_iter().find(|it| it.0 == "fipple_queue_callback");
                return found.map(|(_, number)| number).filter(|number| !number.is_empty());
            }
            other => panic!("the caller does not wait: {other:?}"),
        }
    }
}

/// The legs that the switch gets for a callback to this caller ID.
pub(super) fn call_back(office: &Office, number: &str) -> Attempt {
    let (offered, mut facts) = (offered(office, caller(number)), Facts::default());
    // Without an offer, it stands for a callback that was promised before the restrictions.
    let number = offered.as_deref().unwrap_or(number);
    let line = loop {
        match callback_line(&office.world.account(), number, &facts) {
            Ok(line) => break line,
            Err(wanted) => office.look(wanted, &mut facts),
        }
    };
    let legs: Vec<_> = line.split('[').skip(1).map(str::to_owned).collect();
    assert_eq!(offered.is_some(), !legs.is_empty(), "the offer and the permit disagree: {line}");
    Attempt { legs, denial: None }
}

#[test]
fn only_an_outside_caller_who_shows_a_full_number_is_offered_a_callback() {
    let office = Office::new(CHICAGO);
    assert_eq!(offered(&office, caller("2125550177")).as_deref(), Some(CUSTOMER));
    for number in ["", "anonymous", "101", "411", "911", "+1212,sofia/x"] {
        assert_eq!(offered(&office, caller(number)), None, "{number}");
    }
    assert_eq!(offered(&office, Facts { device: Some("desk".into()), ..caller(CUSTOMER) }), None);
    let mut withheld = caller(CUSTOMER);
    let mode = vec![("number".to_owned(), Default::default())];
    withheld.live.insert(Wanted::Variable(Privacy::VARIABLE.to_owned()), mode);
    assert_eq!(offered(&office, withheld), None);
}
