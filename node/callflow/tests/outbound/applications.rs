//! Nothing that an application's steps lead to is an emergency call.

use fipple_callflow::policy::Reason;
use serde_json::{Value, json};

use super::office::{Arrival, Attempt, BERLIN, Office, step};

const URL: &str = "https://crm.example/";

/// An office whose extension 2000 runs this flow, and whose 3000 calls the number.
fn office(flow: Value, number: &str) -> Office {
    let mut office = Office::new(BERLIN);
    office.callflow("3000", step("transfer", json!({ "target": number })));
    office.callflow("2000", flow);
    office
}

fn call(office: &Office, device: Option<&str>, digits: &str) -> Attempt {
    office.call(Arrival { number: "2000", device, digits, ..Arrival::default() })
}

fn flows_to(number: &str) -> Vec<Value> {
    let transfer = |target: &str| step("transfer", json!({ "target": target }));
    let mut later = step("answer", json!({}));
    later["children"]["_"] = transfer(number);
    vec![
        transfer(number),
        transfer(&format!("*67{number}")),
        transfer("3000"),
        step("callflow", json!({ "id": "3000" })),
        step("resources", json!({ "to_did": number })),
        step("offnet", json!({ "to_did": number })),
        step("disa", json!({})),
        later,
    ]
}

#[test]
fn steps_that_call_for_help_in_a_callflow_do_not_for_an_application() {
    // The switch of the tests has 2222 as an emergency number of its own.
    for number in ["112", "110", "0110", "2222"] {
        for flow in flows_to(number) {
            for device in [None, Some("desk")] {
                let stored = call(&office(flow.clone(), number), device, number);
                assert!(!stored.legs.is_empty(), "{number} {flow}: {stored:?}");

                let mut office = office(step("pivot", json!({ "voice_url": URL })), number);
                office.set("server", json!({ "uri": URL, "asked": {}, "answer": flow }));
                let Attempt { legs, denial } = call(&office, device, number);
                assert_eq!(legs, [""; 0], "{number} {flow}");
                assert_eq!(denial.unwrap().reason, Reason::ApplicationEmergency, "{flow}");
            }
        }
    }
}

#[test]
fn the_failure_branch_of_a_pivot_is_the_accounts_own() {
    let mut pivot = step("pivot", json!({ "voice_url": URL }));
    pivot["children"]["_"] = step("transfer", json!({ "target": "112" }));
    assert!(call(&office(pivot, "112"), None, "").legs[0].contains("fipple_emergency=112"));
}

#[test]
fn a_phone_gets_help_although_an_application_routes_all_its_calls() {
    let mut office = Office::new(BERLIN);
    office.callflow("no_match", step("pivot", json!({ "voice_url": URL })));
    office
        .set("server", json!({ "uri": URL, "asked": {}, "answer": step("resources", json!({})) }));
    for number in ["112", "110", "0110", "*67112"] {
        assert!(office.dial(number).legs[0].contains("fipple_emergency="), "{number}");
    }
}
