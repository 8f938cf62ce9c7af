//! Values that must be unique across documents.

use serde_json::json;

use super::durability::exchange;
use crate::testing::{DATABASE, Member, fields, store, write};
use crate::{Edit, Error, Origin};

fn flow(numbers: &[&str]) -> Edit {
    Edit::Create(fields(json!({ "numbers": numbers })))
}

#[test]
fn a_number_belongs_to_one_document() {
    let (store, member) = (store(), Member::new(1));
    member.write(&store, "sales", flow(&["1", "2"]));
    let taken = member.try_write(&store, "support", flow(&["3", "2"])).unwrap_err();
    assert!(
        matches!(&taken, Error::Taken { value, document,
            .. } if value == "2" && document == "sales"),
        "{taken}"
    );
    member.write(&store, "sales", Edit::Patch(fields(json!({"numbers": ["1"]}))));
    member.write(&store, "support", flow(&["3", "2"]));
    assert!(store.conflicts().unwrap().is_empty());
}

#[test]
fn of_two_that_took_a_number_at_the_same_time_the_earlier_has_it_until_somebody_decides() {
    let (one, other) = (store(), store());
    let (first, second) = (Member::new(1), Member::new(2));
    let at = |time_ms| Origin { signer: &second, time_ms };
    one.write(&write("late", flow(&["1"])), Origin { signer: &first, time_ms: Some(2_000) })
        .unwrap();
    other.write(&write("early", flow(&["1", "2"])), at(Some(1_000))).unwrap();
    exchange(&one, &other);
    for store in [&one, &other] {
        let conflicts = store.conflicts().unwrap();
        let [conflict] = &conflicts[..] else { panic!("{conflicts:?}") };
        assert_eq!((conflict.index.as_str(), conflict.value.as_str()), ("number", "1"));
        let claimants = conflict.claimants.iter().map(|one| (one.document.as_str(), one.since_ms));
        assert_eq!(claimants.collect::<Vec<_>>(), [("early", 1_000), ("late", 2_000)]);
        assert_eq!(store.claimants("number", DATABASE, "1").unwrap(), conflict.claimants);
        // Documents that already have the value can still be edited.
        second.write(
            store,
            "late",
            Edit::Patch(fields(json!({ "note": store.databases(None, 9).unwrap().len() }))),
        );
    }
    one.write(&write("early", Edit::Patch(fields(json!({"numbers": ["2"]})))), at(Some(3_000)))
        .unwrap();
    exchange(&one, &other);
    assert!(one.conflicts().unwrap().is_empty() && other.conflicts().unwrap().is_empty());
    assert_eq!(other.claimants("number", DATABASE, "1").unwrap()[0].document, "late");
}

#[test]
fn a_node_that_does_not_know_the_time_takes_nothing_away() {
    let (one, other, member) = (store(), store(), Member::new(1));
    one.write(&write("lost", flow(&["1"])), Origin { signer: &member, time_ms: None }).unwrap();
    member.write(&other, "right", flow(&["1"]));
    exchange(&one, &other);
    assert_eq!(one.claimants("number", DATABASE, "1").unwrap()[0].document, "right");
}

#[test]
fn a_value_without_an_index_goes_to_the_first_claim_too() {
    let store = super::merging::merging();
    let member = Member::new(1);
    let edits = [
        ("a", Edit::Create(fields(json!({ "dial_in": [] })))),
        ("b", Edit::Create(fields(json!({ "dial_in": ["7"] })))),
        ("a", Edit::Patch(fields(json!({ "member": { "numbers": ["7"] } })))),
        ("b", Edit::Patch(fields(json!({ "name": "Edited last" })))),
        ("c", Edit::Create(fields(json!({ "dial_in": ["8"] })))),
    ];
    for (time_ms, (document, edit)) in (1_000..).zip(edits) {
        let origin = Origin { signer: &member, time_ms: Some(time_ms) };
        store.write(&write(document, edit), origin).unwrap();
    }
    let documents = ["a", "b", "c"].map(str::to_owned);
    let paths: &[&[&str]] = &[&["dial_in"], &["member", "numbers"]];
    let claimants = store.claimants_among(DATABASE, &documents, paths, "7").unwrap();
    let claimants = claimants.iter().map(|one| (one.document.as_str(), one.since_ms));
    assert_eq!(claimants.collect::<Vec<_>>(), [("b", 1_001), ("a", 1_002)]);
}
