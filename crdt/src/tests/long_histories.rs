//! Documents with more changes than one delete can name.

use serde_json::json;

use super::durability::exchange;
use super::forgetting::{NOW_MS, acknowledged};
use super::merging::{merging, put};
use crate::limits::{GENERATION_BYTES, SHORT_HISTORY};
use crate::testing::{DATABASE, Member, Members, fields, overview, read};
use crate::{Edit, Store};

const EDITS: usize = SHORT_HISTORY + 50;

fn edit(store: &Store, number: usize) {
    Member::new(1).write(store, "d", Edit::Patch(fields(json!({ "n": number }))));
}

/// Two stores with a long history, and one that has been away since it began.
fn stores() -> [Store; 3] {
    let [here, there, away] = [merging(), merging(), merging()];
    put(&here, 1, json!({ "n": 0, "name": "hook" }));
    exchange(&here, &away);
    (1..=EDITS).for_each(|number| edit(&here, number));
    exchange(&here, &there);
    [here, there, away]
}

#[test]
fn a_long_history_is_deleted_while_a_member_is_away() {
    let [here, there, away] = stores();
    let first = Member::new(1).write(&here, "d", Edit::Delete);
    assert_eq!(read(&here, "d"), json!(null));
    there.merge(vec![first], &Members::new(1)).unwrap();
    assert_eq!(read(&there, "d"), json!({ "n": EDITS, "name": "hook" }), "no earlier state shows");
    for other in [&there, &away] {
        exchange(&here, other);
        assert_eq!((read(other, "d"), overview(other)), (json!(null), overview(&here)));
    }
    put(&away, 3, json!({ "name": "new" }));
    exchange(&away, &here);
    assert_eq!(read(&here, "d"), json!({ "name": "new" }));
}

#[test]
fn a_long_history_begins_anew_in_steps_once_everybody_has_it() {
    let [here, there, away] = stores();
    for number in [1_000, 2_000] {
        exchange(&here, &away);
        let everybody = acknowledged(&here, &there).min(acknowledged(&here, &away));
        here.forget(DATABASE, everybody, NOW_MS).unwrap();
        edit(&here, number);
        for other in [&there, &away] {
            exchange(&here, other);
            assert_eq!(read(other, "d"), json!({ "n": number, "name": "hook" }));
        }
    }
    for store in [&here, &there, &away] {
        assert!(store.stored_bytes(DATABASE, "d").unwrap() < GENERATION_BYTES / 4);
    }
}
