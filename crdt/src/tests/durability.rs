//! What a store makes of a disk that fails, fills up, or changes what it was given.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use proptest::prelude::*;
use serde_json::{Value, json};

use crate::records::{Records, bucket_key, key, key_below};
use crate::store::spoil;
use crate::testing::{
    DATABASE, Member, Members, SCHEMA, VolatileDisk, fields, overview, read, store,
};
use crate::{Edit, Error, StorageBackend, Store, SyncMessage};

fn create(value: Value) -> Edit {
    Edit::Create(fields(value))
}

fn patch(value: Value) -> Edit {
    Edit::Patch(fields(value))
}

#[test]
fn lists_feeds_and_indexes_go_page_by_page() {
    let (store, member) = (store(), Member::new(1));
    for name in ["c", "a", "b", "aa"] {
        member.write(&store, name, create(json!({ "name": name, "kind": "device" })));
    }
    let mut elsewhere = crate::testing::write("z", create(json!({"kind": "device"})));
    elsewhere.database = "another".to_owned();
    store.write(&elsewhere, member.origin()).unwrap();
    member.write(&store, "a", patch(json!({"kind": "user"})));
    member.write(&store, "c", Edit::Delete);

    let names = |after, limit| -> Vec<String> {
        store
            .list(DATABASE, after, limit)
            .unwrap()
            .into_iter()
            .map(|entry| entry.document)
            .collect()
    };
    assert_eq!(names(None, 2), ["a", "aa"]);
    assert_eq!(names(Some("aa"), 9), ["b"]);
    assert_eq!(store.databases(None, 1).unwrap(), [DATABASE]);
    assert_eq!(store.databases(Some(DATABASE), 9).unwrap(), ["another"]);
    assert_eq!(store.find(DATABASE, "kind", "device", None, 9).unwrap(), ["aa", "b"]);
    assert_eq!(store.find(DATABASE, "kind", "device", Some("aa"), 9).unwrap(), ["b"]);
    assert_eq!(store.find(DATABASE, "kind", "user", None, 9).unwrap(), ["a"]);

    let feed = |since, limit| -> Vec<(u64, String, bool)> {
        let entries = store.changes(DATABASE, since, limit).unwrap().into_iter();
        entries.map(|entry| (entry.sequence, entry.document, entry.deleted)).collect()
    };
    assert_eq!(feed(0, 2), [(3, "b".to_owned(), false), (4, "aa".to_owned(), false)]);
    assert_eq!(feed(4, 9), [(5, "a".to_owned(), false), (6, "c".to_owned(), true)]);
    assert_eq!(feed(6, 9), []);
}

#[test]
fn a_flipped_bit_is_noticed_and_mended() {
    let (store, member, other) = (store(), Member::new(1), crate::testing::store());
    for name in ["a", "b", "c"] {
        let change = member.write(&store, name, create(json!({ "name": name, "kind": "device" })));
        other.merge(vec![change], &Members::new(1)).unwrap();
    }
    let equal = overview(&store);
    let flip =
        |records: &mut Records<crate::records::WriteTable<'_>>, key: &[u8]| records.flip_bit(key);
    spoil(&store, |tables| {
        flip(&mut tables.documents, &key(&[DATABASE, "a"]));
        flip(&mut tables.changes, &bucket_key(DATABASE, "b"));
        flip(&mut tables.databases, &key(&[DATABASE]));
        flip(&mut tables.states, &bucket_key(DATABASE, "c"));
        flip(&mut tables.index, &key(&[DATABASE, "kind", "device", "c"]));
        flip(&mut tables.buckets, &key_below(&key(&[DATABASE]), &[crate::records::bucket("c")]));
    });
    assert!(matches!(
        store.get(DATABASE, "a"),
        Err(Error::DamagedRecord { table: "documents", .. })
    ));
    assert!(matches!(
        member.try_write(&store, "b", patch(json!({"x": 1}))),
        Err(Error::DamagedRecord { .. })
    ));

    assert_eq!(store.repair().unwrap(), [(DATABASE.to_owned(), "b".to_owned())]);
    assert_eq!(read(&store, "a"), json!({"name": "a", "kind": "device"}));
    assert_eq!(read(&store, "b"), json!({"name": "b", "kind": "device"}), "it is read as it was");
    assert_eq!(store.find(DATABASE, "kind", "device", None, 9).unwrap(), ["a", "b", "c"]);
    assert!(store.changes(DATABASE, 3, 9).unwrap().len() >= 2, "the feed goes on");

    assert_ne!(overview(&store), equal, "the others can tell that something is missing");
    exchange(&store, &other);
    assert_eq!(overview(&store), equal);
    assert_eq!(read(&store, "b"), json!({"name": "b", "kind": "device"}));
}

#[test]
fn a_document_whose_history_is_lost_can_be_written_where_there_is_no_other_copy() {
    let (store, member) = (store(), Member::new(1));
    member.write(&store, "a", create(json!({"x": 1, "y": 2})));
    spoil(&store, |tables| tables.changes.flip_bit(&bucket_key(DATABASE, "a")));
    store.repair().unwrap();
    member.write(&store, "a", patch(json!({"x": 3})));
    assert_eq!(read(&store, "a"), json!({"x": 3, "y": 2}));
}

#[test]
fn what_is_written_on_an_empty_store_wins_over_what_is_older_elsewhere() {
    let (there, here, member) = (store(), store(), Member::new(1));
    there.begin(1_000_000).unwrap();
    for number in 0..20 {
        let edit =
            if number == 0 { create(json!({"n": 0})) } else { patch(json!({ "n": number })) };
        member.write(&there, "d", edit);
    }
    // A second later somebody writes on a node that has lost its disk.
    here.begin(1_002_000).unwrap();
    Member::new(2).write(&here, "d", create(json!({"n": "new"})));
    here.begin(9_000_000).unwrap();
    exchange(&there, &here);
    assert_eq!((read(&there, "d"), read(&here, "d")), (json!({"n": "new"}), json!({"n": "new"})));
}

/// Lets two stores talk until they have nothing to say.
pub(super) fn exchange(one: &Store, other: &Store) {
    let (mut message, mut turn) = (Some(overview(one)), false);
    for _ in 0..1_000 {
        let Some(said) = message else { return };
        turn = !turn;
        let said = SyncMessage::from_bytes(&said.to_bytes()).unwrap();
        message = if turn { other } else { one }.receive(said, &Members::new(5)).unwrap().reply;
    }
    panic!("the stores do not stop talking");
}

#[test]
fn a_newer_store_is_left_alone() {
    let disk = VolatileDisk::default();
    spoil(&disk.store().unwrap(), |tables| {
        tables.store.put_value(&key(&["format"]), 2_u32).unwrap()
    });
    let opened = VolatileDisk::holding(disk.bytes()).store();
    assert!(matches!(opened, Err(Error::UnsupportedFormat { found: 2, supported: 1 })));
}

/// A disk that can be full.
#[derive(Clone, Debug)]
struct LimitedDisk {
    disk: VolatileDisk,
    full: Arc<AtomicBool>,
}

impl LimitedDisk {
    fn room(&self) -> io::Result<()> {
        if self.full.load(Ordering::Relaxed) {
            Err(io::ErrorKind::StorageFull.into())
        } else {
            Ok(())
        }
    }
}

impl StorageBackend for LimitedDisk {
    fn len(&self) -> io::Result<u64> {
        self.disk.len()
    }
    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.disk.read(offset, out)
    }
    fn set_len(&self, len: u64) -> io::Result<()> {
        self.room().and_then(|()| self.disk.set_len(len))
    }
    fn sync_data(&self) -> io::Result<()> {
        self.disk.sync_data()
    }
    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.room().and_then(|()| self.disk.write(offset, data))
    }
}

#[test]
fn a_full_disk_refuses_writes_and_not_reads_until_there_is_room() {
    let full = Arc::new(AtomicBool::new(false));
    let disk = LimitedDisk { disk: VolatileDisk::default(), full: full.clone() };
    let open = move || {
        let disk = disk.clone();
        Store::open(move || Ok(Box::new(disk.clone())), SCHEMA).unwrap()
    };
    let store = open();
    let member = Member::new(1);
    member.write(&store, "a", create(json!({"x": 1})));
    full.store(true, Ordering::Relaxed);
    assert!(matches!(
        member.try_write(&store, "a", patch(json!({"x": 2}))),
        Err(Error::Storage { .. })
    ));
    let refused = member.try_write(&store, "a", patch(json!({"x": 2}))).unwrap_err();
    assert!(
        matches!(refused, Error::WritesRefused { .. })
            && refused.to_string().contains("can be read"),
        "{refused}"
    );
    assert_eq!(read(&store, "a"), json!({"x": 1}));
    assert!(store.recover().is_err() && store.refusal().is_some());
    assert_eq!(store.list(DATABASE, None, 9).unwrap().len(), 1);
    drop(store);
    let store = open();
    assert!(
        store.refusal().is_some() && read(&store, "a") == json!({"x": 1}),
        "it is read though it was full at the start"
    );
    full.store(false, Ordering::Relaxed);
    store.recover().unwrap();
    member.write(&store, "a", patch(json!({"x": 3})));
    assert_eq!((read(&store, "a"), store.refusal()), (json!({"x": 3}), None));
}

#[test]
fn a_damaged_file_is_told_and_replaced() {
    let disk = VolatileDisk::holding(vec![7; 8192]);
    assert!(matches!(disk.store(), Err(Error::DamagedStore { .. })));
    let (disk, member) = (VolatileDisk::default(), Member::new(1));
    let store = disk.store().unwrap();
    member.write(&store, "a", create(json!({"x": 1})));
    store.replace(|| disk.set_len(0)).unwrap();
    assert_eq!(read(&store, "a"), json!(null));
    member.write(&store, "a", create(json!({"x": 2})));
}

/// redb keeps the description of a table behind its name.
#[test]
fn a_damaged_description_of_a_table_does_not_end_the_program() {
    let (disk, member) = (VolatileDisk::default(), Member::new(1));
    member.write(&disk.store().unwrap(), "device", create(json!({ "number": 1 })));
    let bytes = disk.bytes();
    let name = b"states";
    let is_name = |place: &usize| bytes[*place..].starts_with(name);
    let names: Vec<_> = (0..bytes.len()).filter(is_name).collect();
    assert!(!names.is_empty());
    for place in names.into_iter().flat_map(|place| place + name.len()..place + 100) {
        let mut damaged = bytes.clone();
        damaged[place] ^= 4;
        if let Ok(store) = VolatileDisk::holding(damaged).store() {
            let _damage_may_be_reported = store.get(DATABASE, "device");
        }
    }
}

/// With a wrong count, redb creates the first table anew, and panics over another while it is open.
#[test]
fn a_damaged_count_of_tables_does_not_end_the_program() {
    let (disk, member) = (VolatileDisk::default(), Member::new(1));
    member.write(&disk.store().unwrap(), "device", create(json!({ "number": 1 })));
    let names = b"bucketschanges";
    for bit in 0..8 {
        let mut damaged = disk.bytes();
        for page in damaged.chunks_mut(4_096) {
            if page.windows(names.len()).any(|bytes| bytes == names) {
                page[2] ^= 1 << bit;
            }
        }
        let opened = VolatileDisk::holding(damaged).store();
        assert!(matches!(opened, Err(Error::DamagedStore { .. })), "bit {bit}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    /// The power fails at any moment, and any part of what was under way has reached the disk.
    #[test]
    fn every_acknowledged_write_outlives_a_power_failure(
        operations in 0_usize..400,
        survivors in prop_oneof![Just(0), Just(u64::MAX), any::<u64>()],
    ) {
        let (disk, member) = (VolatileDisk::default(), Member::new(1));
        drop(disk.store().unwrap());
        let disk = disk.restart(0);
        disk.fail_after(operations);
        let mut acknowledged = 0;
        if let Ok(store) = disk.store() {
            for number in 0..30 {
                let value = json!({ "number": number });
                let edit = if number < 3 { create(value) } else { patch(value) };
                if member.try_write(&store, &format!("device{}", number % 3), edit).is_err() {
                    break;
                }
                acknowledged += 1;
            }
        }
        let store = disk.restart(survivors).store().unwrap();
        let found = [0, 1, 2].map(|device| read(&store, &format!("device{device}")));
        let after = |writes: i64| [0, 1, 2].map(|device| {
            let last = (0..writes).rev().find(|number| number % 3 == device);
            last.map_or(Value::Null, |number| json!({ "number": number }))
        });
        // The failed write may have been kept: an error does not promise otherwise.
        prop_assert!(found == after(acknowledged) || found == after(acknowledged + 1));
        member.write(&store, "afterwards", create(json!({})));
    }

    /// Whatever byte of the file a disk changes, nothing wrong is read, and nothing ends the
    /// program.
    #[test]
    fn no_flipped_bit_is_taken_for_the_truth(place in any::<prop::sample::Index>(),
    bit in 0..8_u8) {
        let (disk, member) = (VolatileDisk::default(), Member::new(1));
        let store = disk.store().unwrap();
        for number in 0..20 {
            member.write(&store, &format!("device{number}"), create(json!({ "number": number })));
        }
        drop(store);
        let mut bytes = disk.bytes();
        let place = place.index(bytes.len());
        bytes[place] ^= 1 << bit;
        let Ok(store) = VolatileDisk::holding(bytes).store() else { return Ok(()) };
        for number in 0..20 {
            if let Ok(Some(entry)) = store.get(DATABASE, &format!("device{number}")) {
                prop_assert_eq!(entry.fields(), fields(json!({ "number": number })));
            }
        }
        // It may fail, and says so.
        let _outcome = store.repair();
    }
}
