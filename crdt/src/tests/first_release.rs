//! Until automerge is enabled, a store keeps the first release's format, so a downgrade is
//! possible.

use std::ops::Bound;

use minicbor::{Decode, Encode};
use serde_json::json;

use super::durability::exchange;
use super::forgetting::{NOW_MS, acknowledged};
use crate::change::{ChangeId, SignedChange};
use crate::codec::{decode_digest, encode, encode_digest};
use crate::records::{ReadTable, Records};
use crate::testing::{DATABASE, Member, fields, store};
use crate::{Edit, Store};

/// The records of the first release.
#[derive(Encode, Decode)]
struct DatabaseState {
    #[n(0)]
    sequence: u64,
    #[n(1)]
    #[cbor(encode_with = "encode_digest", decode_with = "decode_digest")]
    digest: u128,
    #[n(2)]
    counter: u64,
    #[n(3)]
    forgotten: u64,
}

#[derive(Encode, Decode)]
struct DocumentState {
    #[n(0)]
    #[cbor(encode_with = "encode_digest", decode_with = "decode_digest")]
    digest: u128,
    #[n(1)]
    sequence: u64,
    #[n(2)]
    live: bool,
    #[n(3)]
    history: u64,
}

#[derive(Encode, Decode)]
struct Forgotten {
    #[n(0)]
    at_ms: u64,
    #[n(1)]
    changes: Vec<ChangeId>,
    #[n(2)]
    sequence: u64,
}

/// Its operations, of which each says where it is: the rest is as it was.
const OPERATIONS: std::ops::RangeInclusive<u32> = 0..=4;

/// How many records a table has. All are exactly as these would have been written.
fn written_as<T: for<'b> Decode<'b, ()> + Encode<()>>(records: &Records<ReadTable>) -> usize {
    let rows = records.range(&[], Bound::Unbounded).unwrap().map(|row| row.unwrap().1);
    rows.map(|content| {
        let record: T = minicbor::decode(&content).unwrap();
        assert_eq!(encode(record), content);
    })
    .count()
}

fn has_old_changes(changes: &[SignedChange]) -> bool {
    changes.iter().all(|change| {
        let body = change.clone().read().unwrap();
        let kinds = body.operations().map(|operation| {
            let bytes = encode(operation);
            let mut decoder = minicbor::Decoder::new(&bytes);
            decoder.array().unwrap();
            decoder.u32().unwrap()
        });
        let bytes = encode(change);
        let mut decoder = minicbor::Decoder::new(&bytes);
        decoder.array().unwrap();
        decoder.u8().unwrap() == 1 && { kinds }.all(|kind| OPERATIONS.contains(&kind))
    })
}

/// Everything that leaves traces: edits, deletions, sets, flows, forgetting.
fn used() -> Store {
    let (here, there, member) = (store(), store(), Member::new(1));
    for number in 0..30 {
        let name = format!("d{}", number % 5);
        let content = fields(json!({
            "numbers": [number], "flow": {"module": "play"}, "sip": {"user": name}, "old": number
        }));
        let edit = match number {
            0..5 => Edit::Create(content),
            _ => Edit::Replace(content),
        };
        member.write(&here, &name, edit);
        member.write(&here, &name, Edit::Patch(fields(json!({"old": null}))));
    }
    member.write(&here, "d0", Edit::Delete);
    exchange(&here, &there);
    here.forget(DATABASE, acknowledged(&here, &there), NOW_MS).unwrap();
    member.write(&here, "d1", Edit::Delete);
    Member::new(2).write(&there, "d1", Edit::Patch(fields(json!({"late": true}))));
    exchange(&here, &there);
    here
}

#[test]
fn the_first_release_reads_what_is_written_before_the_upgrade() {
    let records = used().read(|tables| {
        let changes = tables.changes.range(&[], Bound::Unbounded)?.map(|row| row.unwrap().1);
        for content in changes {
            assert!(has_old_changes(&minicbor::decode::<Vec<SignedChange>>(&content).unwrap()));
        }
        assert_eq!(tables.contested.range(&[], Bound::Unbounded)?.count(), 0);
        Ok([
            written_as::<DatabaseState>(&tables.databases),
            written_as::<DocumentState>(&tables.states),
            written_as::<Forgotten>(&tables.forgotten),
            written_as::<SignedChange>(&tables.history),
            written_as::<(String, bool)>(&tables.feed),
            written_as::<u64>(&tables.buckets),
            written_as::<u64>(&tables.claims),
        ])
    });
    assert!(records.unwrap().iter().all(|count| *count > 0), "every table has some");
}
