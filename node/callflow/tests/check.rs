//! The checker on a compiled program. tests/services/test_warnings.py has each kind of fault.

use std::collections::BTreeSet;

use fipple_callflow::engine::{check, references};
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
