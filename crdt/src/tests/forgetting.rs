//! Deleted documents are forgotten when, and only when, every member has heard of it.

use std::collections::BTreeMap;

use proptest::prelude::*;
use serde_json::{Map, Value, json};

use super::durability::exchange;
use crate::limits::FORGOTTEN_MS;
use crate::testing::{DATABASE, Member, Members, fields, overview, read, store};
use crate::{Edit, Store, SyncMessage};

pub(super) const NOW_MS: u64 = 1_700_000_000_000;

/// Up to which of its changes `store` knows that `other` has everything.
pub(super) fn acknowledged(store: &Store, other: &Store) -> u64 {
    let received = store.receive(overview(other), &Members::new(5)).unwrap();
    received.in_step.first().map_or(0, |(_, sequence)| *sequence)
}

fn rows(store: &Store) -> usize {
    let count = |tables: &crate::records::Tables<_>| {
        let all = std::ops::Bound::Unbounded;
        let rows =
            [&tables.changes, &tables.states, &tables.feed, &tables.history, &tables.forgotten];
        Ok(rows.into_iter().map(|records| records.range(&[], all).unwrap().count()).sum())
    };
    store.read(count).unwrap()
}

#[test]
fn a_site_that_comes_back_after_a_month_loses_no_edit_and_resurrects_nothing() {
    let (here, there, away) = (store(), store(), store());
    let member = Member::new(1);
    for name in ["kept", "deleted", "edited"] {
        member.write(&here, name, Edit::Create(fields(json!({"n": 1, "old": 1}))));
    }
    exchange(&here, &there);
    exchange(&here, &away);
    let before = acknowledged(&here, &away);
    for name in ["deleted", "edited"] {
        member.write(&here, name, Edit::Delete);
    }
    member.write(&here, "kept", Edit::Patch(fields(json!({"old": null}))));
    exchange(&here, &there);
    // A month in which the others agree daily, and the site makes edits of its own.
    for day in 0..30 {
        let everybody = acknowledged(&here, &there).min(before);
        here.forget(DATABASE, everybody, NOW_MS + day * 86_400_000).unwrap();
    }
    Member::new(3).write(&away, "edited", Edit::Patch(fields(json!({"n": 2}))));
    Member::new(3).write(&away, "new", Edit::Create(fields(json!({"n": 3}))));
    exchange(&away, &there);
    exchange(&there, &here);
    for store in [&here, &there, &away] {
        let found = ["kept", "deleted", "edited", "new"].map(|name| read(store, name));
        assert_eq!(
            found,
            [json!({"n": 1}), json!(null), json!({"n": 2, "old": 1}), json!({"n": 3})]
        );
    }
}

#[test]
fn a_store_that_is_not_believed_forgets_only_when_it_is_told() {
    let full = store();
    let edge = store();
    let member = Member::new(1);
    member.write(&full, "gone", Edit::Create(fields(json!({"a": 1}))));
    member.write(&full, "gone", Edit::Delete);
    exchange(&full, &edge);
    edge.tidy(DATABASE, acknowledged(&edge, &full), NOW_MS).unwrap();
    let heard = acknowledged(&full, &edge);
    assert!(heard > 0);
    full.forget(DATABASE, heard, NOW_MS).unwrap();
    assert_ne!(overview(&full), overview(&edge));
    exchange(&full, &edge);
    assert_eq!(overview(&full), overview(&edge));
}

#[test]
fn what_every_member_has_heard_leaves_no_trace() {
    let (one, other, member) = (store(), store(), Member::new(1));
    let empty = rows(&one);
    for number in 0..20 {
        let name = format!("d{number}");
        member.write(&one, &name, Edit::Create(fields(json!({"a": 1}))));
        member.write(&one, &name, Edit::Patch(fields(json!({"a": 2}))));
        member.write(&one, &name, Edit::Delete);
    }
    exchange(&one, &other);
    assert!(!one.forget(DATABASE, acknowledged(&one, &other), NOW_MS).unwrap());
    assert_ne!(overview(&one), overview(&other));
    // The first to forget tells the other, and takes nothing back from it.
    exchange(&other, &one);
    let SyncMessage::Overview { digest } = overview(&one) else { panic!("no overview") };
    assert_eq!((digest, overview(&one)), (0, overview(&other)));

    // A document of the same name is a new one, on both.
    member.write(&other, "d7", Edit::Create(fields(json!({"b": 1}))));
    exchange(&one, &other);
    assert_eq!(read(&one, "d7"), json!({"b": 1}));
    let sequence = acknowledged(&one, &other);
    one.forget(DATABASE, sequence, NOW_MS + FORGOTTEN_MS + 1).unwrap();
    assert_eq!(
        (rows(&one), read(&one, "d7")),
        (empty + 3, json!({"b": 1})),
        "its changes, its state, its place in the feed"
    );
}

#[test]
fn a_document_that_is_made_anew_is_whole_for_those_who_have_forgotten_the_old_one() {
    let (one, other, member) = (store(), store(), Member::new(1));
    let value = json!({"a": {"x": 1}, "numbers": ["1", "2"], "flow": {"y": 1}, "empty": {}});
    member.write(&one, "d", Edit::Create(fields(value.clone())));
    member.write(&one, "d", Edit::Delete);
    exchange(&one, &other);
    one.forget(DATABASE, acknowledged(&one, &other), NOW_MS).unwrap();
    // Here the old one still lies below.
    member.write(&other, "d", Edit::Create(fields(value.clone())));
    exchange(&one, &other);
    assert_eq!((read(&one, "d"), read(&other, "d")), (value.clone(), value));
    assert_eq!(overview(&one), overview(&other));
}

#[test]
fn a_field_that_was_removed_alone_is_gone_for_good() {
    let (one, other, member) = (store(), store(), Member::new(1));
    member.write(
        &one,
        "d",
        Edit::Create(fields(json!({"a": 1, "b": {"x": 1, "y": 1}, "numbers": ["1", "2"]}))),
    );
    member.write(
        &one,
        "d",
        Edit::Patch(fields(json!({"a": null, "b": {"x": null}, "numbers": ["2"]}))),
    );
    exchange(&one, &other);
    let revision = one.get(DATABASE, "d").unwrap().unwrap().revision;
    one.forget(DATABASE, acknowledged(&one, &other), NOW_MS).unwrap();
    assert_eq!(one.get(DATABASE, "d").unwrap().unwrap().revision, revision, "nobody has edited it");
    member.write(&one, "d", Edit::Patch(fields(json!({"c": 1}))));
    exchange(&one, &other);
    let expected = json!({"b": {"y": 1}, "c": 1, "numbers": ["2"]});
    assert_eq!((read(&one, "d"), read(&other, "d")), (expected.clone(), expected));
}

#[test]
fn removed_fields_are_forgotten_too() {
    let (one, other, member) = (store(), store(), Member::new(1));
    member.write(&one, "d", Edit::Create(fields(json!({"a": 1}))));
    for number in 0..50 {
        let field = format!("temporary{number}");
        member.write(&one, "d", Edit::Patch(fields(json!({ field.clone(): 1 }))));
        member.write(&one, "d", Edit::Patch(fields(json!({ field: Value::Null }))));
    }
    exchange(&one, &other);
    let counting = |store: &Store| {
        store.history(DATABASE, "d").unwrap().iter().filter(|change| change.counts).count()
    };
    assert_eq!((counting(&one), counting(&other)), (51, 51));
    for store in [&one, &other] {
        let everything = store.changes(DATABASE, 0, 9).unwrap().last().unwrap().sequence;
        store.forget(DATABASE, everything, NOW_MS).unwrap();
        assert_eq!((counting(store), read(store, "d")), (1, json!({"a": 1})));
    }
    assert_eq!(overview(&one), overview(&other));
}

/// What three members do with two documents.
#[derive(Clone, Debug)]
enum Step {
    Write { node: usize, document: bool, edit: Edit },
    Meet { node: usize, other: usize },
    Forget { node: usize },
}

fn any_step() -> impl Strategy<Value = Step> {
    let scalar = (0..5_u8).prop_map(Value::from);
    let value = prop_oneof![
        1 => Just(Value::Null),
        2 => scalar.clone(),
        1 => proptest::collection::btree_map("[x-z]", scalar.clone(), 1..3)
            .prop_map(|map| json!(map)),
    ];
    // A new document sets every field, so that old fields brought back by an offline node do not
    // show in it.
    let new = proptest::collection::vec(scalar, 3).prop_map(|values| {
        let names = ["a", "b", "c"].map(str::to_owned);
        names.into_iter().zip(values).collect::<Map<String, Value>>()
    });
    let patch = proptest::collection::btree_map("[a-c]", value, 1..3)
        .prop_map(|map| map.into_iter().collect());
    let edit = prop_oneof![
        2 => new.prop_map(Edit::Create),
        4 => patch.prop_map(Edit::Patch),
        1 => Just(Edit::Delete),
    ];
    prop_oneof![
        4 => (0..3_usize, any::<bool>(), edit)
            .prop_map(|(node, document, edit)| Step::Write { node, document, edit }),
        4 => (0..3_usize, 1..3_usize).prop_map(|(node, next)| Step::Meet { node,
            other: (node + next) % 3 }),
        3 => (0..3_usize).prop_map(|node| Step::Forget { node }),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    /// A store that forgets what all members have seen reads the same as one that forgets nothing.
    #[test]
    fn nobody_notices_what_is_forgotten(steps in proptest::collection::vec(any_step(), 1..60)) {
        let (stores, elephant) = ([store(), store(), store()], store());
        let mut heard: BTreeMap<(usize, usize), u64> = BTreeMap::new();
        let meet = |node: usize, other: usize, heard: &mut BTreeMap<(usize, usize), u64>| {
            exchange(&stores[node], &stores[other]);
            for (one, other) in [(node, other), (other, node)] {
                heard.insert((one, other), acknowledged(&stores[one], &stores[other]));
            }
        };
        for step in steps {
            match step {
                Step::Write { node, document, edit } => {
                    let name = if document { "d" } else { "e" };
                    let written = Member::new(node as u8 + 1).try_write(&stores[node], name, edit);
                    if let Some(change) = written.ok().and_then(|written| written.change) {
                        elephant.merge(vec![change], &Members::new(3)).unwrap();
                    }
                }
                Step::Meet { node, other } => meet(node, other, &mut heard),
                Step::Forget { node } => {
                    let others = (0..3).filter(|other| *other != node);
                    let all = others.map(|other| heard.get(&(node,
                        other)).copied().unwrap_or_default()).min();
                    stores[node].forget(DATABASE, all.unwrap(), NOW_MS).unwrap();
                }
            }
        }
        for _ in 0..2 {
            [(0, 1), (1, 2), (2, 0)].into_iter().for_each(|(node, other)| meet(node, other,
                &mut heard));
        }
        for store in &stores {
            for name in ["d", "e"] {
                prop_assert_eq!(read(store, name), read(&elephant, name));
            }
            prop_assert_eq!(overview(store), overview(&stores[0]));
        }
    }
}
