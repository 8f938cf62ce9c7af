//! Takes bytes as they are taken from strangers and members, and says what came of them: for the
//! fuzz targets of `node/fuzz`, and for the tests below, which change valid messages in every way.

use minicbor::{Decode, Encode};

use super::door::{Answer, Ask};
use super::facts::{FactBook, Heard};
use super::frames::Pieces;
use super::registry::Book;
use super::token::JoinToken;
use fipple_protocol::NodeId;

/// A question or an answer at the door. What can be read is the same when it is written and read
/// again.
pub fn door(bytes: &[u8]) -> bool {
    reads::<Ask>(bytes) | reads::<Answer>(bytes)
}

fn reads<M: for<'b> Decode<'b, ()> + Encode<()>>(bytes: &[u8]) -> bool {
    let Ok(message) = minicbor::decode::<M>(bytes) else { return false };
    let written = minicbor::to_vec(&message).unwrap_or_default();
    let again = minicbor::decode::<M>(&written)
        .map(|message| minicbor::to_vec(&message).unwrap_or_default());
    assert_eq!(again.ok(), Some(written));
    true
}

/// Statements about who belongs, each behind two bytes with its length, for a node that knows the
/// cluster's first one.
pub fn statements(founder: NodeId, mut bytes: &[u8]) -> usize {
    let mut all = Vec::new();
    while let Some((length, rest)) = bytes.split_first_chunk::<2>() {
        let (one, rest) = rest.split_at(rest.len().min(usize::from(u16::from_be_bytes(*length))));
        all.push(one);
        bytes = rest;
    }
    let mut book = Book::new("lab", founder);
    let merged = book.merge(0, &all);
    assert!(merged.news.len() + merged.refused.len() <= all.len());
    assert_eq!(book.merge(0, &all).news.len(), 0, "what is known is no news");
    merged.news.len()
}

/// Facts that somebody brings.
pub fn facts(bytes: &[u8]) -> bool {
    matches!(FactBook::default().hear(bytes, |_| true), Heard::News(_))
}

/// A packet of QUIC, once it is opened.
pub fn packet(bytes: &[u8]) -> bool {
    let pieces = Pieces::of(bytes);
    (pieces.handshake + pieces.other) as usize <= bytes.len()
}

/// What somebody types as a join token.
pub fn token(text: &str) -> bool {
    text.parse::<JoinToken>().is_ok_and(|token| token.to_string() == text.trim().to_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::door::Enrolment;
    use crate::facts::Facts;
    use crate::tests::TestDirectory;
    use crate::{Load, Role, found};

    /// Changes of a message: in each a few bytes are flipped, cut out, doubled or put in, the same
    /// each time.
    fn changed(valid: &[u8], count: u64) -> impl Iterator<Item = Vec<u8>> {
        (1..=count).map(move |seed| {
            let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
            let mut below = |bound: usize| {
                state ^= state << 13;
                state ^= state >> 7;
                state ^= state << 17;
                (state >> 11) as usize % bound.max(1)
            };
            let mut bytes = valid.to_vec();
            for _ in 0..=below(4) {
                let (at, length) = (below(bytes.len()), below(9));
                let end = (at + length).min(bytes.len());
                match below(5) {
                    0 if at < bytes.len() => bytes[at] ^= 1 << below(8),
                    1 if at < bytes.len() => {
                        bytes[at] = [0, 0x7f, 0x80, 0xff, 0x9f, 0xbf, 0x1b, 0x3b][below(8)]
                    }
                    2 => drop(bytes.drain(at..end)),
                    3 => {
                        drop(bytes.splice(
                            at..at,
                            valid[at.min(valid.len())..end.min(valid.len())].to_vec(),
                        ))
                    }
                    _ => bytes.truncate(at),
                }
            }
            bytes
        })
    }

    #[test]
    fn what_strangers_ask_is_read_or_refused_however_it_is_damaged() {
        let enrolment = Enrolment {
            token: NodeId::from_bytes([1; 16]),
            issuer: NodeId::from_bytes([2; 16]),
            proof: [3; 32],
            name: "newcomer".into(),
            role: Some(Role::Edge),
            zone: Some("west".into()),
            release: None,
            if_taken: Some(crate::IfTaken::Number),
        };
        let valid = [
            minicbor::to_vec(Ask::Enrol(enrolment)).unwrap(),
            minicbor::to_vec(Ask::Renew { credentials: vec![vec![7; 50].into(); 3] }).unwrap(),
            minicbor::to_vec(Answer::Refused { why: "no".into(), for_good: true }).unwrap(),
        ];
        for valid in valid {
            assert!(door(&valid));
            for bytes in changed(&valid, 20_000) {
                door(&bytes);
            }
        }
    }

    #[tokio::test]
    async fn what_members_say_is_read_or_refused_however_it_is_damaged() {
        let directory = TestDirectory::new("fuzzing");
        let host = directory.host();
        let identity = found(&host, "lab", "one").unwrap();
        let book = Book::load(&host).unwrap().unwrap();
        let framed = |one: &[u8]| [&(one.len() as u16).to_be_bytes(), one].concat();
        let all: Vec<u8> = book.all().flat_map(framed).collect();
        assert_eq!(statements(identity.id(), &all), 2);
        changed(&all, 2_000).for_each(|bytes| assert!(statements(identity.id(), &bytes) <= 2));

        let own = Facts {
            name: "one".into(),
            address: "192.0.2.1:7400".into(),
            api_address: None,
            zone: "west".into(),
            weight: 1,
            version: "0.1.0".into(),
            started_at_ms: 1,
            incarnation: 1,
            revision: 0,
            leaving: false,
            switches: Vec::new(),
            certificate_expires_at_ms: 1,
            load: Load::default(),
            relays: Vec::new(),
            site_address: None,
            call_format: Some(3),
            document_format: Some(2),
            log_format: Some(1),
            is_sender: Some(true),
            gives_tickets: Some(true),
            is_steward: Some(true),
            stream_address: None,
            storage: None,
            paths: None,
            more_switches: None,
        };
        let signed = own.sign(&identity).unwrap().0;
        assert!(facts(&signed));
        for damaged in changed(&signed, 2_000) {
            assert!(!facts(&damaged) || damaged.starts_with(&signed), "{damaged:x?}");
        }
    }

    #[test]
    fn packets_are_looked_through_however_they_are_damaged() {
        // An acknowledgement, a piece of a handshake, one of a stream, and a datagram.
        let valid = [
            &[0x02, 5, 0, 1, 0, 1, 1][..],
            &[0x06, 0, 2, 7, 7],
            &[0x0e, 2, 5, 1, 7],
            &[0x31, 2, 7, 7],
        ];
        for bytes in changed(&valid.concat(), 50_000) {
            assert!(packet(&bytes));
        }
    }

    #[test]
    fn a_token_is_read_or_refused_however_it_is_damaged() {
        let valid = format!("{}::{}", "0123456789abcdef".repeat(2), "fedcba9876543210".repeat(4));
        assert!(token(&valid));
        for bytes in changed(valid.as_bytes(), 20_000) {
            token(&String::from_utf8_lossy(&bytes));
        }
    }
}
