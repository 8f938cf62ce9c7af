//! The checker on a compiled program. tests/services/test_warnings.py has each kind of fault.

use std::collections::BTreeSet;

use fipple_callflow::engine::{check, references};
use fipple_callflow::schema::check::{errors, flow_findings};
use fipple_callflow::schema::step;
use serde_json::json;

use crate::world::World;

#[test]
fn each_fault_is_reported_at_its_step() {
    let user = json!({
        "module": "user", "data": { "id": "ann" }, "children": { "_": { "module": "paly" } },
    });
    let flow = json!({ "module": "sleep", "data": { "seconds": 5 }, "children": { "_": user } });
    let world = World::new(&json!({ "acme": { "realm": "acme.example", "timezone": "UTC" } }));
    let program = world.compile(&flow, &json!(["^5(?!0)"]));
    let steps = |existing| Vec::from_iter(check(&program, &existing).into_iter().map(|it| it.step));
    let typo = "sleep > _ > user > _ > paly";
    assert_eq!(steps(references(&program)), ["callflow", "sleep", typo]);
    assert_eq!(steps(BTreeSet::new()), ["callflow", "sleep", "sleep > _ > user", typo]);
}

#[test]
fn faults_below_a_huge_name_take_little_memory() {
    let faulty: serde_json::Map<_, _> =
        (0..20_000).map(|key| (key.to_string(), 1.into())).collect();
    let inner = json!({ "module": "answer", "children": faulty });
    let flow = json!({ "module": "answer", "children": { "k".repeat(50_000): inner } });
    let warnings = flow_findings(flow.as_object().unwrap());
    let document = json!({ "flow": flow });
    let errors = errors(&[step("flow", "", "")], document.as_object().unwrap(), |_, _| true);
    let errors = Vec::from_iter(errors.into_iter().map(|(found, _)| found));
    assert_eq!(errors.last().unwrap().message.value, "has too many faults to list them all");
    for all in [warnings, errors] {
        let bytes: usize = all.iter().map(|found| found.path.len()).sum();
        assert!((1..2_000_000).contains(&bytes), "{bytes}");
    }
}
