//! What is said at the door and signed by members, byte for byte as it was recorded for version 1:
//! see `protocol/tests/wire`.

use std::collections::BTreeMap;

use fipple_protocol::peer::WireVersions;
use minicbor::{Decode, Encode};
use ring::signature::Ed25519KeyPair;

use super::*;
use crate::door::{Answer, Ask, Enrolment};
use crate::registry::{Signed, Statement};
use crate::trust::{Renewal, Welcome};
use crate::versions::Release;
use fipple_protocol::Fence;

const NODE: NodeId = NodeId::from_bytes([0x5a; 16]);

fn write<M: Encode<()> + for<'b> Decode<'b, ()>>(message: M) -> Vec<u8> {
    let bytes = minicbor::to_vec(&message).unwrap();
    let again: M = minicbor::decode(&bytes).unwrap();
    assert_eq!(minicbor::to_vec(again).unwrap(), bytes);
    bytes
}

fn door() -> Vec<(&'static str, Vec<u8>)> {
    let enrolment = Enrolment {
        token: NODE,
        issuer: NODE,
        proof: [1; 32],
        name: "one".into(),
        role: Some(Role::Edge),
        zone: Some("west".into()),
        release: Some(Release { name: "0.1.0".into(), speaks: WireVersions::up_to(1) }),
        if_taken: None,
    };
    let release = Release { name: "0.1.0".into(), speaks: WireVersions::up_to(1) };
    let renewal = || Renewal {
        certificate: vec![vec![1].into(), vec![2].into()],
        authorities_pem: "pem".into(),
    };
    let welcome = Welcome {
        cluster_name: "lab".into(),
        founder: NODE,
        statements: vec![vec![3].into()],
        renewal: renewal(),
    };
    let (newcomer, exporter) = ([2; 32], [3; 32]);
    vec![
        ("enrol", write(Ask::Enrol(enrolment.clone()))),
        ("redeem", write(Ask::Redeem { newcomer, exporter, enrolment })),
        ("renew", write(Ask::Renew { credentials: vec![vec![1].into()] })),
        ("compare", write(Ask::Compare(release.clone()))),
        (
            "welcome",
            write(Answer::Welcome {
                welcome,
                members: vec!["a:1".into()],
                zone: Some("west".into()),
            }),
        ),
        (
            "renewed",
            write(Answer::Renewed { statements: vec![vec![1].into()], renewal: Some(renewal()) }),
        ),
        ("refused", write(Answer::Refused { why: "no".into(), for_good: true })),
        ("compared", write(Answer::Compared(release))),
    ]
}

fn signed() -> Vec<(&'static str, Vec<u8>)> {
    let key = Ed25519KeyPair::from_seed_unchecked(&[7; 32]).unwrap();
    let sign = |statement| Signed::new(&key, statement).bytes;
    let (node, role, zone, name) = ([1; 32], Role::Edge, Some("west".into()), "one".into());
    let admission = sign(Statement::Admission { node, role, zone, name, at_ms: 5 });
    let id = Signed::read(&admission).unwrap().id;
    let exclusion =
        Statement::Exclusion { node: NODE, reason: Exclusion::Revoked, keeps: vec![id], at_ms: 5 };
    let switch = SwitchFact {
        name: "fs1".into(),
        zone: "west".into(),
        address: "192.0.2.1:8021".into(),
        link: SwitchLink::Attached,
        fence: Some(Fence::Strict),
        trouble: Some(SwitchTrouble::Silent),
        run: Some(7),
        restarted_at_ms: Some(8),
        health: None,
        is_held_apart: None,
    };
    let facts = Facts {
        name: "one".into(),
        address: "192.0.2.1:7400".into(),
        api_address: Some("192.0.2.1:8000".into()),
        zone: "west".into(),
        weight: 1,
        version: "0.1.0".into(),
        started_at_ms: 1,
        incarnation: 2,
        revision: 3,
        leaving: true,
        switches: vec![switch],
        certificate_expires_at_ms: 9,
        load: Load { calls: 10, events_per_second: 11 },
        relays: vec![NODE],
        site_address: Some("10.0.0.1:7400".into()),
        call_format: None,
        document_format: None,
        log_format: None,
        is_sender: None,
        gives_tickets: None,
        is_steward: None,
        stream_address: None,
        more_switches: None,
        storage: None,
        paths: None,
    };
    vec![
        ("admission", admission),
        ("admin-key", sign(Statement::AdminKey { key: [2; 32], replaces: None })),
        ("exclusion", sign(exclusion)),
        ("authority", sign(Statement::Authority { key: [3; 32], number: 1, at_ms: 5 })),
        ("confirmation", sign(Statement::Confirmation { of: id })),
        ("facts", write(facts)),
    ]
}

#[test]
fn version_1_is_written_and_read_as_it_was_recorded() {
    let recorded: BTreeMap<_, _> = include_str!("wire_version_1.txt")
        .lines()
        .filter_map(|line| line.split_once(' '))
        .collect();
    let mut missing = String::new();
    for (name, bytes) in door().into_iter().chain(signed()) {
        let digits: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        match recorded.get(name) {
            Some(recorded) => {
                assert_eq!(
                    &digits, recorded,
                    "{name} is written otherwise than version 1 writes it"
                )
            }
            None => missing.push_str(&format!("{name} {digits}\n")),
        }
    }
    assert!(missing.is_empty(), "add to wire_version_1.txt, and change nothing there:\n{missing}");
}

#[test]
fn words_of_later_versions_are_passed_over_in_facts() {
    // A switch whose link, fence and trouble are all of kind 99, and with one field more.
    let later = [
        &[0x89, 0x63][..],
        b"fs1",
        &[0x64],
        b"west",
        &[0x60],
        &[0x18, 99],
        &[0x18, 99],
        &[0x18, 99],
        &[7, 8, 9],
    ];
    let fact: SwitchFact = minicbor::decode(&later.concat()).unwrap();
    assert_eq!((fact.link, fact.fence, fact.trouble), (SwitchLink::Unreachable, None, None));
    assert_eq!((fact.run, fact.restarted_at_ms), (Some(7), Some(8)));
    // And one of before there was anything but the first four.
    let earlier = [&[0x84, 0x63][..], b"fs1", &[0x64], b"west", &[0x60, 2]].concat();
    let fact: SwitchFact = minicbor::decode(&earlier).unwrap();
    assert_eq!(
        (fact.link, fact.fence, fact.trouble, fact.run),
        (SwitchLink::Attached, None, None, None)
    );
}
