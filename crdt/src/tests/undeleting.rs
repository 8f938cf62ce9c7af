//! Deletions that a concurrent edit undoes.

use proptest::prelude::*;
use serde_json::{Map, Value, json};

use super::durability::exchange;
use super::forgetting::{NOW_MS, acknowledged};
use super::merging::{merging, put};
use crate::testing::{DATABASE, Member, VolatileDisk, fields, overview, read};
use crate::{Edit, Erasure, OnUndelete, Store};

fn rule(_: &str, fields: &Map<String, Value>) -> OnUndelete {
    match fields.get("kind").and_then(Value::as_str) {
        Some("user") => OnUndelete::Flag,
        Some("trunk") => OnUndelete::List,
        _ => OnUndelete::Ignore,
    }
}

/// A store without a rule behaves like one of 0.3.0.
fn watching() -> Store {
    merging().with_undelete_rule(rule)
}

fn patch(store: &Store, member: u8, change: Value) {
    Member::new(member).write(store, "d", Edit::Patch(fields(change)));
}

/// Whether the document is listed, and whether it is flagged.
fn state(store: &Store) -> (bool, bool) {
    let is_listed = !store.undeleted(None).unwrap().is_empty();
    assert_eq!(store.undeleted(Some(DATABASE)).unwrap(), store.undeleted(None).unwrap());
    assert_eq!(store.undeleted(Some("account")).unwrap(), []);
    (is_listed, read(store, "d")["pvt_undeleted"] == true)
}

/// One store deletes the document while the other edits it.
fn undo(kind: &str, deleting: &Store, editing: &Store) {
    put(deleting, 1, json!({ "kind": kind, "name": "Night" }));
    exchange(deleting, editing);
    Member::new(1).write(deleting, "d", Edit::Delete);
    patch(editing, 2, json!({ "name": "Day" }));
    exchange(deleting, editing);
}

/// `first` forgets what both have, and tells the other.
fn forget(first: &Store, other: &Store) {
    first.forget(DATABASE, acknowledged(first, other), NOW_MS + 1).unwrap();
    exchange(other, first);
    assert_eq!(overview(first), overview(other));
}

#[test]
fn every_store_agrees_even_one_that_joins_through_an_older_release() {
    let [deleting, older, joining] = [watching(), merging(), watching()];
    undo("user", &deleting, &older);
    assert_eq!(state(&deleting), (true, true));
    forget(&older, &deleting);
    patch(&older, 2, json!({ "floor": 2 }));
    exchange(&older, &deleting);
    exchange(&older, &joining);
    assert_eq!(read(&older, "d"), json!({ "kind": "user", "name": "Day", "floor": 2 }));
    for store in [&deleting, &joining] {
        assert_eq!(state(store), (true, true));
        assert_eq!(read(store, "d")["name"], "Day");
        assert_eq!(store.undeleted(None).unwrap()[0].deleted_at_ms, Some(NOW_MS));
    }
}

#[test]
fn the_rule_says_what_is_listed_and_flagged() {
    for (kind, expected) in [("trunk", (true, false)), ("message", (false, false))] {
        let [here, there] = [watching(), watching()];
        undo(kind, &here, &there);
        forget(&here, &there);
        assert_eq!([state(&here), state(&there)], [expected; 2], "{kind}");
    }
}

#[test]
fn only_a_decision_ends_it() {
    let [here, there] = [watching(), watching()];
    undo("user", &here, &there);
    forget(&here, &there);
    put(&there, 2, json!({ "kind": "user", "name": "Replaced" }));
    patch(&there, 2, json!({ "pvt_undeleted": null, "floor": 1 }));
    exchange(&here, &there);
    let heard = acknowledged(&here, &there);
    let erased = here.erase_history((DATABASE, "d"), heard, Member::new(1).origin());
    assert!(matches!(erased, Ok(Erasure::Done(_))));
    patch(&here, 1, json!({ "floor": 3 }));
    exchange(&here, &there);
    here.repair().unwrap();
    assert_eq!([state(&here), state(&there)], [(true, true); 2]);

    patch(&there, 2, json!({ "pvt_kept": "a" }));
    exchange(&here, &there);
    assert_eq!([state(&here), state(&there)], [(false, false); 2]);
    let kept = json!({ "kind": "user", "name": "Replaced", "floor": 3, "pvt_kept": "a" });
    assert_eq!(read(&here, "d"), kept);
}

#[test]
fn opposite_decisions_are_a_conflict_again() {
    let [here, there] = [watching(), watching()];
    undo("user", &here, &there);
    Member::new(1).write(&here, "d", Edit::Delete);
    assert_eq!(state(&here), (false, false));
    patch(&there, 2, json!({ "pvt_kept": "a" }));
    exchange(&here, &there);
    assert_eq!([state(&here), state(&there)], [(true, true); 2]);
    assert_eq!(read(&here, "d")["name"], "Day");

    Member::new(2).write(&there, "d", Edit::Delete);
    exchange(&here, &there);
    forget(&here, &there);
    for store in [&here, &there] {
        assert_eq!((read(store, "d"), state(store)), (Value::Null, (false, false)));
        assert_eq!(store.history_bytes(DATABASE, "d").unwrap(), 0);
    }
}

#[test]
fn a_document_that_is_created_again_has_no_conflict() {
    for is_forgotten in [false, true] {
        let [here, there] = [watching(), watching()];
        put(&here, 1, json!({ "kind": "user", "name": "First" }));
        exchange(&here, &there);
        // Two deletions at once undo nothing either.
        Member::new(1).write(&here, "d", Edit::Delete);
        Member::new(2).write(&there, "d", Edit::Delete);
        exchange(&here, &there);
        assert_eq!(read(&there, "d"), Value::Null);
        if is_forgotten {
            here.forget(DATABASE, acknowledged(&here, &there), NOW_MS).unwrap();
        }
        let second = Edit::Create(fields(json!({ "kind": "user", "name": "Second" })));
        let created = Member::new(1).write(&here, "d", second);
        there.merge(vec![created], &crate::testing::Members::new(2)).unwrap();
        assert_eq!([state(&here), state(&there)], [(false, false); 2]);
        exchange(&here, &there);
        assert_eq!([state(&here), state(&there)], [(false, false); 2]);
    }
}

#[test]
fn a_deletion_by_an_older_release_is_listed_but_not_flagged() {
    let [older, newer, third] = [merging(), watching(), watching()];
    undo("user", &older, &newer);
    exchange(&older, &third);
    forget(&older, &newer);
    patch(&newer, 2, json!({ "floor": 2 }));
    exchange(&third, &newer);
    assert_eq!([state(&newer), state(&third)], [(true, false); 2]);
    patch(&newer, 2, json!({ "pvt_kept": "a" }));
    exchange(&third, &newer);
    assert_eq!([state(&newer), state(&third)], [(false, false); 2]);
}

#[test]
fn an_upgrade_finds_what_came_back_before_it() {
    for (deleting, expected) in [(merging(), (true, false)), (watching(), (true, true))] {
        let disk = VolatileDisk::default();
        let older = disk.store().unwrap();
        older.merge_from_now_on();
        undo("user", &deleting, &older);
        forget(&older, &deleting);
        drop(older);
        let upgraded = disk.store().unwrap().with_undelete_rule(rule);
        upgraded.complete_indexes().unwrap();
        assert_eq!(state(&upgraded), expected);
    }
}

#[test]
fn the_flag_survives_a_backup() {
    let [here, there, restored] = [watching(), watching(), watching()];
    undo("user", &here, &there);
    put(&restored, 3, read(&here, "d"));
    assert_eq!(state(&restored), (true, true));
    patch(&restored, 3, json!({ "pvt_kept": "a" }));
    assert_eq!(state(&restored), (false, false));
    assert_eq!(read(&restored, "d")["name"], "Day");
}

#[derive(Clone, Copy, Debug)]
enum Step {
    /// Creates the document, or edits it.
    Write,
    Delete,
    Keep,
    /// Exchanges changes with the next store.
    Meet,
    /// All meet, and this one forgets what they have.
    Forget,
}

fn meet_all(stores: &[Store; 3]) {
    for (one, other) in [(0, 1), (1, 2), (2, 0), (0, 1), (1, 2)] {
        exchange(&stores[one], &stores[other]);
    }
}

proptest! {
    #[test]
    fn stores_agree_whatever_is_edited_deleted_kept_and_forgotten(
        steps in proptest::collection::vec(
            (0..3_usize, prop::sample::select(
                &[Step::Write, Step::Write, Step::Delete, Step::Keep, Step::Meet, Step::Forget][..],
            )),
            1..30,
        ),
    ) {
        let stores = [watching(), watching(), watching()];
        for (count, (node, step)) in steps.into_iter().enumerate() {
            let (store, member) = (&stores[node], node as u8 + 1);
            let next = &stores[(node + 1) % 3];
            match (step, read(store, "d").is_null()) {
                (Step::Write, true) => put(store, member, json!({ "kind": "user", "n": count })),
                (Step::Write, false) => patch(store, member, json!({ "n": count })),
                (Step::Delete, false) => drop(Member::new(member).write(store, "d", Edit::Delete)),
                (Step::Keep, false) => {
                    patch(store, member, json!({ "pvt_kept": count }));
                    prop_assert_eq!(state(store), (false, false));
                }
                (Step::Delete | Step::Keep, true) => {}
                (Step::Meet, _) => exchange(store, next),
                (Step::Forget, _) => {
                    meet_all(&stores);
                    let was_flagged = state(store).1;
                    store.forget(DATABASE, acknowledged(store, next), NOW_MS).unwrap();
                    prop_assert!(state(store).1 || !was_flagged);
                }
            }
        }
        meet_all(&stores);
        let joining = watching();
        exchange(&stores[0], &joining);
        for store in &stores {
            prop_assert_eq!(read(store, "d"), read(&joining, "d"));
            prop_assert_eq!(state(store), state(&joining));
        }
    }
}
