//! What automerge makes of documents that several people edit.

use proptest::prelude::*;
use serde_json::{Value, json};

use super::documents::{any_edit, any_fields};
use super::durability::exchange;
use super::forgetting::{NOW_MS, acknowledged};
use crate::change::{Body, Change};
use crate::limits::GENERATION_BYTES;
use crate::merging::name::name_bytes;
use crate::operation::{Operation, Operations};
use crate::testing::{DATABASE, Member, Members, fields, overview, read, store};
use crate::{Edit, Store};

/// A store that has automerge merge documents.
pub(super) fn merging() -> Store {
    let store = store();
    store.merge_from_now_on();
    store
}

pub(super) fn put(store: &Store, member: u8, value: Value) {
    let edit = match read(store, "d") {
        Value::Null => Edit::Create(fields(value)),
        _ => Edit::Replace(fields(value)),
    };
    Member::new(member).write(store, "d", edit);
}

/// Two people who are cut off from each other edit a document. What both see afterwards.
fn merged(before: Value, one: Value, other: Value) -> Value {
    let (here, there) = (merging(), merging());
    put(&here, 1, before);
    exchange(&here, &there);
    put(&here, 2, one);
    put(&there, 3, other);
    exchange(&here, &there);
    assert_eq!(overview(&here), overview(&there));
    assert_eq!(read(&here, "d"), read(&there, "d"));
    read(&here, "d")
}

#[test]
fn a_list_has_what_both_have_inserted_where_they_did() {
    let list = |names: &[&str]| json!({ "members": names });
    assert_eq!(
        merged(
            list(&["anna", "bert", "carl"]),
            list(&["anna", "dora", "bert", "carl"]),
            list(&["anna", "bert", "emil"])
        ),
        list(&["anna", "dora", "bert", "emil"])
    );
}

fn flow(module: &str, data: Value, children: Value) -> Value {
    json!({ "flow": { "module": module, "data": data, "children": children } })
}

#[test]
fn both_branches_of_a_flow_are_there_and_no_step_is_mixed() {
    let (one, two) = (json!({"module": "user"}), json!({"module": "voicemail"}));
    assert_eq!(
        merged(
            flow("menu", json!({"id": "welcome"}), json!({"1": one})),
            flow("menu", json!({"id": "welcome"}), json!({"1": one, "2": two})),
            flow("menu", json!({"id": "christmas"}), json!({"1": one})),
        ),
        flow("menu", json!({"id": "christmas"}), json!({"1": one, "2": two}))
    );
    assert_eq!(
        merged(
            flow("device", json!({"id": "phone"}), json!({})),
            flow("menu", json!({"id": "welcome"}), json!({})),
            flow("device", json!({"id": "phone", "timeout": 30}), json!({})),
        ),
        flow("menu", json!({"id": "welcome"}), json!({}))
    );
}

#[test]
fn a_document_of_an_older_program_becomes_an_automerge_document_with_its_next_write() {
    let (here, there) = (store(), store());
    let before = json!({"name": "Desk", "numbers": ["100", "101"], "flow": {"module": "user"}});
    put(&here, 1, before);
    exchange(&here, &there);
    let claimed = |store: &Store, number| store.claimants("number", DATABASE, number).unwrap();
    let since = claimed(&here, "100");
    // One node of the older program edits it, while another writes the first automerge change.
    Member::new(3).write(&there, "d", Edit::Patch(fields(json!({"name": "Front desk"}))));
    here.merge_from_now_on();
    Member::new(2).write(
        &here,
        "d",
        Edit::Patch(fields(json!({"numbers": ["100", "101", "102"]}))),
    );
    assert_eq!(claimed(&here, "100"), since, "it has had the number since then");
    there.merge_from_now_on();
    exchange(&here, &there);
    let after = json!({
        "name": "Front desk", "numbers": ["100", "101", "102"], "flow": {"module": "user"}
    });
    assert_eq!((read(&here, "d"), read(&there, "d")), (after.clone(), after.clone()));
    Member::new(3).write(&there, "d", Edit::Patch(fields(json!({"ring": 20}))));
    exchange(&here, &there);
    assert_eq!(read(&here, "d")["name"], after["name"]);
    assert_eq!(read(&here, "d"), read(&there, "d"));
}

#[test]
fn two_nodes_that_convert_a_document_at_the_same_time_lose_nothing_and_double_nothing() {
    let (here, there) = (store(), store());
    put(&here, 1, json!({"endpoints": [{"id": "a"}, {"id": "b"}], "name": "Sales"}));
    exchange(&here, &there);
    here.merge_from_now_on();
    there.merge_from_now_on();
    Member::new(2).write(&here, "d", Edit::Patch(fields(json!({"x": 1}))));
    let endpoints = json!({"endpoints": [{"id": "a"}, {"id": "b"}, {"id": "c"}]});
    Member::new(3).write(&there, "d", Edit::Patch(fields(endpoints)));
    exchange(&here, &there);
    let expected = json!({
        "endpoints": [{"id": "a"}, {"id": "b"}, {"id": "c"}], "name": "Sales", "x": 1
    });
    assert_eq!((read(&here, "d"), read(&there, "d")), (expected.clone(), expected));
}

#[test]
fn a_contested_field_is_shown_until_somebody_decides() {
    let (here, there) = (merging(), merging());
    put(&here, 1, json!({"name": "Desk", "floor": 1}));
    exchange(&here, &there);
    put(&here, 2, json!({"name": "Front desk", "floor": 1}));
    put(&there, 3, json!({"name": "Reception", "floor": 1}));
    exchange(&here, &there);
    let name = read(&here, "d")["name"].clone();
    for store in [&here, &there] {
        let contested = store.contested().unwrap();
        let [(path, values)] = &contested[0].fields[..] else { panic!("{contested:?}") };
        assert_eq!((&path[..], values.len()), (&["name".to_owned()][..], 2));
        assert_eq!(values.last(), Some(&name), "it counts");
    }
    Member::new(1).write(&here, "d", Edit::Patch(fields(json!({"floor": 2}))));
    assert_eq!(here.contested().unwrap().len(), 1, "that was another field");
    // To confirm the present value is a decision too.
    Member::new(1).write(&here, "d", Edit::Patch(fields(json!({ "name": name }))));
    exchange(&here, &there);
    assert!(here.contested().unwrap().is_empty() && there.contested().unwrap().is_empty());
    assert_eq!(read(&there, "d"), json!({"name": name, "floor": 2}));
}

#[test]
fn a_field_is_remembered_with_the_texts_that_it_had_lately() {
    let store = merging();
    let texts = |store: &Store| store.latest_texts(DATABASE, "d", &["sip", "user"]).unwrap();
    put(&store, 1, json!({"sip": {"user": "anna"}, "n": 0}));
    for number in 0..40 {
        put(&store, 1, json!({"sip": {"user": "anna"}, "n": number + 1}));
    }
    put(&store, 1, json!({"sip": {"user": "bert"}, "n": 0}));
    assert_eq!(texts(&store), ["anna", "bert"].map(str::to_owned).into());
    Member::new(1).write(&store, "d", Edit::Delete);
    assert_eq!(texts(&store), ["anna", "bert"].map(str::to_owned).into());
}

#[test]
fn any_earlier_state_can_be_read() {
    let store = merging();
    for number in 0..20 {
        put(&store, 1, json!({"n": number, "list": [number]}));
    }
    let history = store.history(DATABASE, "d").unwrap();
    assert_eq!(history.len(), 20);
    assert_eq!(history.iter().filter(|change| change.counts).count(), 1);
    for (number, change) in history.iter().enumerate() {
        let fields = store.fields_after(DATABASE, "d", change.id).unwrap().unwrap();
        assert_eq!(Value::Object(fields), json!({"n": number, "list": [number]}));
    }
}

#[test]
fn a_long_history_begins_anew_once_everybody_has_it_and_late_edits_survive() {
    let (here, there, away) = (merging(), merging(), merging());
    put(&here, 1, json!({"n": 0, "list": ["a", "b"], "away": 0}));
    exchange(&here, &away);
    let size = |store: &Store| store.stored_bytes(DATABASE, "d").unwrap();
    for number in 1..300 {
        Member::new(1).write(&here, "d", Edit::Patch(fields(json!({ "n": number }))));
    }
    exchange(&here, &there);
    exchange(&here, &away);
    assert!(size(&here) > GENERATION_BYTES);
    let everybody = acknowledged(&here, &there).min(acknowledged(&here, &away));
    here.forget(DATABASE, everybody, NOW_MS).unwrap();
    // Somebody edits the old generation at the same moment.
    let late = json!({"away": 7, "list": ["a", "late", "b"]});
    Member::new(3).write(&away, "d", Edit::Patch(fields(late)));
    Member::new(1).write(&here, "d", Edit::Patch(fields(json!({"n": 300}))));
    exchange(&here, &there);
    assert!(size(&here) < GENERATION_BYTES / 4 && size(&there) < GENERATION_BYTES / 4);
    exchange(&there, &away);
    exchange(&there, &here);
    let expected = json!({"n": 300, "list": ["a", "late", "b"], "away": 7});
    for store in [&here, &there, &away] {
        assert_eq!(read(store, "d"), expected);
        assert_eq!(overview(store), overview(&here));
    }
    // The next write absorbs the late edit, and what it was built on.
    Member::new(2).write(&there, "d", Edit::Patch(fields(json!({"n": 301}))));
    exchange(&there, &away);
    exchange(&there, &here);
    for store in [&here, &there, &away] {
        assert_eq!(read(store, "d"), json!({"n": 301, "list": ["a", "late", "b"], "away": 7}));
        assert!(size(store) < GENERATION_BYTES / 4);
    }
}

#[test]
fn an_object_that_has_survived_its_removal_can_be_emptied() {
    for (remover, editor) in [(2, 3), (3, 2)] {
        for (here, there) in [(store(), store()), (merging(), merging())] {
            put(&here, 1, json!({"a": {"b": {}}}));
            exchange(&here, &there);
            put(&here, remover, json!({}));
            put(&there, editor, json!({"a": {"b": {"c": 1}}}));
            exchange(&here, &there);
            for emptied in [json!({"a": {"b": {}}}), json!({"a": {}})] {
                put(&here, 1, emptied.clone());
                exchange(&here, &there);
                assert_eq!(read(&there, "d"), emptied);
            }
        }
    }
}

/// What three members do with a document.
#[derive(Clone, Debug)]
enum Step {
    Write {
        node: usize,
        edit: Edit,
    },
    Meet {
        node: usize,
        other: usize,
    },
    /// From now on the node runs the new program.
    Upgrade {
        node: usize,
    },
}

fn any_step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => (0..3_usize, any_edit()).prop_map(|(node, edit)| Step::Write { node, edit }),
        3 => (0..3_usize, 1..3_usize)
            .prop_map(|(node, next)| Step::Meet { node, other: (node + next) % 3 }),
        1 => (0..3_usize).prop_map(|node| Step::Upgrade { node }),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    #[test]
    fn stores_agree_whatever_was_written_and_whenever_they_were_upgraded(
        steps in proptest::collection::vec(any_step(), 1..40),
        last in any_fields(),
    ) {
        let stores = [store(), store(), store()];
        for step in steps {
            match step {
                Step::Write { node, edit } => {
                    let _refused = Member::new(node as u8 + 1).try_write(&stores[node], "d", edit);
                }
                Step::Meet { node, other } => exchange(&stores[node], &stores[other]),
                Step::Upgrade { node } => stores[node].merge_from_now_on(),
            }
        }
        let meet = || {
            for (one, other) in [(0, 1), (1, 2), (2, 0), (0, 1), (1, 2)] {
                exchange(&stores[one], &stores[other]);
            }
        };
        meet();
        for store in &stores {
            prop_assert_eq!(read(store, "d"), read(&stores[0], "d"));
            prop_assert_eq!(overview(store), overview(&stores[0]));
        }
        // Whatever the document has been through, it can be written.
        let edit = match read(&stores[1], "d") {
            Value::Null => Edit::Create(last.clone()),
            _ => Edit::Replace(last.clone()),
        };
        Member::new(2).try_write(&stores[1], "d", edit).unwrap();
        meet();
        for store in &stores {
            let mut written = read(store, "d");
            // Of a set each element counts once.
            written["numbers"] = last.get("numbers").cloned().unwrap_or_default();
            let mut wanted = Value::Object(last.clone());
            wanted["numbers"] = written["numbers"].clone();
            prop_assert_eq!(written, wanted);
        }
    }
}

/// Everything that a member could send who alters changes, and signs them correctly.
#[test]
fn altered_changes_harm_nothing() {
    (0..2).for_each(try_altered_changes);
}

fn try_altered_changes(round: u64) {
    let (here, there, hostile) = (merging(), merging(), Member::new(2));
    put(&here, 1, json!({"a": 1, "list": [1, {"b": "text"}, 3], "flow": {"module": "play"}}));
    exchange(&here, &there);
    let edit = json!({"list": [1, {"b": "other"}, 4, 3], "flow": {"module": "menu"}});
    let change = Member::new(1).write(&there, "d", Edit::Patch(fields(edit)));
    let valid = change.clone().read().unwrap().merges.unwrap().changes[0].bytes.clone();
    let mut taken = 0;
    for seed in round * 2_000..(round + 1) * 2_000 {
        let mut bytes = valid.clone();
        for byte in 0..=seed % 4 {
            let random = (seed * 4 + byte + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
            let place = 9 + (random >> 20) as usize % (bytes.len() - 9);
            bytes[place] = match random >> 62 {
                0 => 0xff,
                1 => 0,
                2 => bytes[place] ^ 1 << (random >> 59 & 7),
                _ => (random >> 50) as u8,
            };
        }
        let Some(bytes) = name_bytes(bytes) else { continue };
        let mut changes = vec![(&*bytes).into()];
        if seed % 4 == 0 {
            // The whole is refused, or nothing of it.
            changes.insert(0, (&*valid).into());
        }
        let merge = Operation::Merge { generation: seed % 2, changes };
        let operations = Operations::from_iter([merge]);
        let (counter, time_ms) = (seed, None);
        let body = Body { database: DATABASE, document: "d", counter, time_ms, operations };
        let merged = here.merge(vec![Change::sign(&hostile, &body)], &Members::new(2)).unwrap();
        taken += merged.applied.len();
    }
    assert!(taken > 5, "{taken}");
    let elsewhere = merging();
    exchange(&here, &elsewhere);
    assert_eq!(read(&here, "d"), read(&elsewhere, "d"), "what was refused has left traces");
    exchange(&here, &there);
    assert_eq!((read(&here, "d"), overview(&here)), (read(&there, "d"), overview(&there)));
    put(&there, 1, json!({"a": 2}));
    exchange(&here, &there);
    assert_eq!((read(&here, "d"), read(&there, "d")), (json!({"a": 2}), json!({"a": 2})));
}

/// Nodes of different releases compute these hashes, so a new automerge must not change them.
#[test]
fn changes_have_the_recorded_hashes() {
    let store = merging();
    let edits = [
        Edit::Create(fields(json!({ "name": "Desk", "numbers": ["101", "102"], "flow": {} }))),
        Edit::Replace(fields(json!({ "name": "Hall", "numbers": ["102", "103"], "rings": 2.5 }))),
    ];
    let ids = edits.map(|edit| Member::new(1).write(&store, "d", edit).id().to_string());
    assert_eq!(ids, ["7aaee31946d658d8fbbf97033ec68e42", "9846c7b41d44f2be9feed944aa50266e"]);
}
