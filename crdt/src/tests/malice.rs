//! What a member can do that is out of its mind, or means no good: not much.

use minicbor::bytes::ByteArray;
use serde_json::json;

use super::durability::exchange;
use crate::change::{Body, Change, ChangeId};
use crate::codec::encode;
use crate::limits::{MAX_COUNTER, MAX_OPERATIONS};
use crate::operation::{Operation, Operations};
use crate::testing::{DATABASE, Member, Members, fields, overview, read, store};
use crate::{Edit, SyncMessage};

#[test]
fn a_member_that_counts_too_far_wears_out_its_own_document_only() {
    let (mad, store) = (Member::new(2), store());
    let operations = Operations::from_iter([Operation::Put { path: vec!["a"], json: "1" }]);
    let body = Body {
        database: DATABASE,
        document: "mad",
        counter: MAX_COUNTER,
        time_ms: None,
        operations,
    };
    store.merge(vec![Change::sign(&mad, &body)], &Members::new(2)).unwrap();
    let member = Member::new(1);
    member.write(&store, "other", Edit::Create(fields(json!({"a": 1}))));
    member.write(&store, "other", Edit::Patch(fields(json!({"a": 2}))));
    assert_eq!(read(&store, "other"), json!({"a": 2}));
    let refused =
        member.try_write(&store, "mad", Edit::Patch(fields(json!({"a": 2})))).unwrap_err();
    assert!(refused.to_string().contains("delete it"), "{refused}");
    member.write(&store, "mad", Edit::Delete);
    assert_eq!(read(&store, "mad"), json!(null));
}

#[test]
fn a_document_can_be_deleted_after_a_delete_of_the_greatest_length() {
    let (store, member) = (store(), Member::new(1));
    let seen: Vec<ChangeId> = (0..MAX_OPERATIONS as u128)
        .map(|id| minicbor::decode(&encode(ByteArray::from(id.to_be_bytes()))).unwrap())
        .collect();
    let operations = Operations::from_iter([Operation::Delete { seen }]);
    let body = Body { database: DATABASE, document: "d", counter: 1, time_ms: None, operations };
    store.merge(vec![Change::sign(&member, &body)], &Members::new(1)).unwrap();
    member.write(&store, "d", Edit::Create(fields(json!({"a": 1}))));
    let delete = member.write(&store, "d", Edit::Delete);
    assert_eq!(read(&store, "d"), json!(null));
    assert!(
        crate::testing::store().merge(vec![delete], &Members::new(1)).unwrap().refused.is_empty()
    );
}

#[test]
fn names_that_could_be_taken_for_others_are_refused_before_anything_is_looked_up() {
    let (store, member) = (store(), Member::new(1));
    for document in ["", "a\0b", "a\n"] {
        let operations = Operations::from_iter([Operation::Put { path: vec!["a"], json: "1" }]);
        let body = Body { database: DATABASE, document, counter: 1, time_ms: None, operations };
        let merged = store.merge(vec![Change::sign(&member, &body)], &Members::new(1)).unwrap();
        assert!(merged.applied.is_empty() && merged.refused.len() == 1, "{document:?}: {merged:?}");
    }
}

/// Bytes that are changed here and there, the same each time.
fn damaged(valid: &[u8], seed: u64) -> Vec<u8> {
    let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mut below = |bound: usize| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        (state >> 11) as usize % bound.max(1)
    };
    let mut bytes = valid.to_vec();
    for _ in 0..=below(4) {
        let at = below(bytes.len());
        match below(4) {
            _ if bytes.is_empty() => {}
            0 => bytes[at] ^= 1 << below(8),
            1 => bytes[at] = [0, 0x7f, 0x80, 0xff, 0x9f, 0xbf, 0x1b, 0x3b][below(8)],
            2 => {
                let end = (at + below(9)).min(bytes.len());
                drop(bytes.drain(at..end));
            }
            _ => bytes.truncate(at),
        }
    }
    bytes
}

/// Every message of an exchange comes damaged in many ways before it comes whole.
#[test]
fn a_damaged_message_is_dealt_with_or_refused_and_harms_nothing() {
    let (one, other, member) = (store(), store(), Member::new(1));
    for number in 0..3 {
        let name = format!("d{number}");
        member.write(
            &one,
            &name,
            Edit::Create(fields(json!({ "number": number, "numbers": [number] }))),
        );
        member.write(
            &other,
            &format!("e{number}"),
            Edit::Create(fields(json!({ "flow": {"a": number} }))),
        );
    }
    member.write(&one, "d1", Edit::Delete);
    let everything = one.changes(DATABASE, 0, 9).unwrap().last().unwrap().sequence;
    one.forget(DATABASE, everything, 1).unwrap();
    let (mut message, mut turn, mut read_anyway) = (Some(overview(&one)), false, 0);
    while let Some(said) = message {
        turn = !turn;
        let receiver = if turn { &other } else { &one };
        let whole = said.to_bytes();
        for seed in 1..=3_000 {
            if let Ok(said) = SyncMessage::from_bytes(&damaged(&whole, seed)) {
                read_anyway += 1;
                // It may be refused.
                let _answer = receiver.receive(said, &Members::new(0));
            }
        }
        message = receiver.receive(said, &Members::new(1)).unwrap().reply;
    }
    assert!(read_anyway > 1_000, "{read_anyway} messages were still messages");
    exchange(&one, &other);
    assert_eq!(overview(&one), overview(&other));
    let found = ["d0", "d1", "d2", "e0"].map(|name| read(&one, name));
    let expected = [
        json!({"number": 0, "numbers": [0]}),
        json!(null),
        json!({"number": 2, "numbers": [2]}),
        json!({"flow": {"a": 0}}),
    ];
    assert_eq!(found, expected);
}
