//! Erasing the history of a document.

use serde_json::json;

use super::durability::exchange;
use super::forgetting::acknowledged;
use super::merging::{merging, put};
use crate::limits::SHORT_HISTORY;
use crate::testing::{DATABASE, Member, fields, overview, read, store};
use crate::{Edit, Erasure, Error, Store};

fn erase(store: &Store, acknowledged: u64) -> Result<Erasure, Error> {
    store.erase_history((DATABASE, "d"), acknowledged, Member::new(1).origin())
}

/// The PINs in all changes that a store has kept.
fn pins(store: &Store) -> Vec<String> {
    store.latest_texts(DATABASE, "d", &["pin"]).unwrap().into_iter().collect()
}

/// Two stores whose document has had three PINs, one of them before automerge.
fn stores() -> [Store; 2] {
    let [here, there] = [store(), store()];
    for pin in ["1111", "2222", "3333"] {
        put(&here, 1, json!({ "pin": pin }));
        exchange(&here, &there);
        here.merge_from_now_on();
    }
    assert_eq!(pins(&there), ["1111", "2222", "3333"]);
    [here, there]
}

#[test]
fn every_store_keeps_only_the_present_fields_and_what_is_written_later() {
    let [here, there] = stores();
    assert!(matches!(erase(&here, acknowledged(&here, &there)), Ok(Erasure::Done(_))));
    exchange(&there, &here);
    for store in [&here, &there] {
        assert_eq!(read(store, "d"), json!({ "pin": "3333" }));
        assert_eq!(store.history(DATABASE, "d").unwrap().len(), 1);
    }
    assert_eq!(overview(&here), overview(&there));
    Member::new(1).write(&here, "d", Edit::Delete);
    put(&here, 1, json!({ "pin": "4444" }));
    assert_eq!(pins(&here), ["3333", "4444"]);
}

#[test]
fn an_edit_at_the_same_moment_survives_and_the_next_write_finishes_the_erasure() {
    let [here, there] = stores();
    erase(&here, acknowledged(&here, &there)).unwrap();
    Member::new(2).write(&there, "d", Edit::Patch(fields(json!({ "name": "late" }))));
    exchange(&here, &there);
    Member::new(1).write(&here, "d", Edit::Patch(fields(json!({ "floor": 2 }))));
    exchange(&here, &there);
    for store in [&here, &there] {
        assert_eq!(read(store, "d"), json!({ "pin": "3333", "name": "late", "floor": 2 }));
        assert_eq!(pins(store), ["3333"]);
    }
}

#[test]
fn a_refusal_says_why_and_erases_nothing() {
    let [here, there] = stores();
    let before = acknowledged(&here, &there);
    put(&here, 1, json!({ "pin": "4444" }));
    assert!(matches!(erase(&here, before), Ok(Erasure::NotAcknowledged)));
    assert_eq!(pins(&here).len(), 4);

    let (old, long) = (store(), merging());
    assert!(matches!(erase(&old, u64::MAX), Err(Error::NotFound { .. })));
    put(&old, 1, json!({ "pin": "1111" }));
    assert!(matches!(erase(&old, u64::MAX), Ok(Erasure::OldFormat)));
    (0..=SHORT_HISTORY).for_each(|number| put(&long, 1, json!({ "n": number })));
    assert!(matches!(erase(&long, u64::MAX), Ok(Erasure::TooLong)));
}
