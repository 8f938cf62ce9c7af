//! Documents that an earlier version of the program has written, with fewer indexes.

use serde_json::json;

use crate::testing::{DATABASE, Member, SCHEMA, VolatileDisk, fields};
use crate::{Edit, Error, Index, Order, Schema, Scope};

#[test]
fn documents_are_found_by_an_index_that_is_newer_than_they() {
    let disk = VolatileDisk::default();
    let earlier = disk.store_with(Schema { indexes: &SCHEMA.indexes[1..], ..SCHEMA }).unwrap();
    earlier.complete_indexes().unwrap();
    for (name, kind) in [("a", "lamp"), ("b", "bell"), ("c", "lamp")] {
        Member::new(1).write(&earlier, name, Edit::Create(fields(json!({ "kind": kind }))));
    }
    drop(earlier);
    let store = disk.store().unwrap();
    let lamps = || store.find(DATABASE, "kind", "lamp", None, 10).unwrap();
    assert!(lamps().is_empty());
    store.complete_indexes().unwrap();
    assert_eq!(lamps(), ["a", "c"]);
    Member::new(1).write(&store, "a", Edit::Delete);
    assert_eq!(lamps(), ["c"]);
}

#[test]
fn documents_of_other_types_give_up_a_value_that_belongs_to_one_type() {
    const FLOWS: Scope = Scope::OfType { within: &Scope::Everywhere, field: "kind", name: "flow" };
    let indexes = &[Index { name: "number", path: &["numbers"], unique: Some(FLOWS) }];
    let create = |kind: &str| Edit::Create(fields(json!({ "kind": kind, "numbers": ["100"] })));
    let (disk, member) = (VolatileDisk::default(), Member::new(1));
    member.write(&disk.store().unwrap(), "first list", create("list"));
    let store = disk.store_with(Schema { indexes, ..SCHEMA }).unwrap();
    store.complete_indexes().unwrap();
    member.write(&store, "sales", create("flow"));
    member.write(&store, "second list", create("list"));
    let claimants = store.claimants("number", DATABASE, "100").unwrap();
    assert_eq!(claimants.iter().map(|one| &*one.document).collect::<Vec<_>>(), ["sales"]);
    assert!(store.conflicts().unwrap().is_empty());

    let turned = Edit::Patch(fields(json!({ "kind": "flow" })));
    for (name, edit) in [("support", create("flow")), ("second list", turned)] {
        let refused = member.try_write(&store, name, edit).unwrap_err();
        assert!(matches!(refused, Error::Taken { .. }), "{name}: {refused}");
    }
}

#[test]
fn an_order_catches_up_with_what_a_version_without_it_has_written() {
    const ORDERS: &[Order] =
        &[Order { name: "rank", key: |fields| Some(fields.get("rank")?.as_str()?.to_owned()) }];
    let (disk, member) = (VolatileDisk::default(), Member::new(1));
    let rank = |rank: &str| fields(json!({ "rank": rank }));
    let open = |orders| {
        let store = disk.store().unwrap().with_orders(orders);
        store.complete_indexes().unwrap();
        store
    };
    let listed = |from| -> Vec<String> {
        let entries = open(ORDERS).in_order(DATABASE, ("rank", ""), from, 10).unwrap();
        entries.iter().map(|entry| entry.document.clone()).collect()
    };
    for (name, value) in [("a", "3"), ("b", "2"), ("c", "2")] {
        member.write(&open(ORDERS), name, Edit::Create(rank(value)));
    }
    assert_eq!(listed(("2", "c")), ["c", "a"]);
    member.write(&open(&[]), "a", Edit::Patch(rank("1")));
    assert_eq!(listed(("", "")), ["a", "b", "c"]);
}
