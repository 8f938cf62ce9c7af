//! What each line says of itself, whatever else it contains.

use std::borrow::Cow;

use serde::Deserialize;

use super::search::Key;

/// Whom and what an entry is about, hashed.
pub(super) type Identity = [u8; 16];

/// The fields of a line by which it is found and recognized.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Head {
    pub(super) account: String,
    /// What kind of entry it is; empty for a call record.
    pub(super) kind: String,
    /// Its place in lists.
    pub(super) key: Key,
    /// It rises with each entry of a node.
    pub(super) number: u64,
    /// The node that stored it first, or, of a call record, that got it from the switch.
    pub(super) node: String,
    pub(super) identity: Identity,
    /// Which of several lines with the same identity is the latest.
    pub(super) mark: u64,
    /// An entry with the same identity and at least this mark makes the line a duplicate.
    pub(super) known_from: u64,
    /// Whether it is about the first leg of a call.
    pub(super) is_call: bool,
    /// The words by which it is found, besides those of call records.
    pub(super) terms: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Fields<'a> {
    #[serde(borrow)]
    account: Cow<'a, str>,
    #[serde(borrow)]
    kind: Cow<'a, str>,
    #[serde(borrow)]
    id: Cow<'a, str>,
    #[serde(borrow)]
    node: Cow<'a, str>,
    at_ms: u64,
    number: u64,
    revision: u64,
    terms: Vec<String>,
    #[serde(borrow)]
    uuid: Cow<'a, str>,
    #[serde(borrow)]
    call: Cow<'a, str>,
    #[serde(borrow)]
    source: Cow<'a, str>,
    created_at_ms: u64,
    ended_at_ms: u64,
    stored_at_ms: u64,
    term: u64,
    provisional: bool,
}

/// The source of a call record that was made from a damaged file.
pub const DAMAGED: &str = "damaged";

/// The mark of a provisional call record. It is below any other, so the switch's own is stored too.
pub(super) const PROVISIONAL: u64 = 1;

/// In the mark of a call record, the term comes before a time of so many bits.
const TIME_BITS: u32 = 44;

impl Head {
    /// Reads a line; none if it is damaged.
    pub(super) fn read(line: &str) -> Option<Self> {
        let fields: Fields<'_> = serde_json::from_str(line).ok()?;
        let head = if fields.kind.is_empty() { Self::of_call(fields) } else { Self::of(fields) };
        Some(head).filter(|head| !head.key.id.is_empty())
    }

    fn of(fields: Fields<'_>) -> Self {
        let Fields { account, kind, id, node, at_ms, number, revision, terms, .. } = fields;
        Self {
            identity: md5::compute(format!("{account}\0{kind}\0{id}")).0,
            mark: revision,
            known_from: revision,
            key: Key { at_ms, id: id.into_owned() },
            number,
            account: account.into_owned(),
            kind: kind.into_owned(),
            node: node.into_owned(),
            is_call: false,
            terms,
        }
    }

    fn of_call(fields: Fields<'_>) -> Self {
        let Fields { account, node, uuid, call, source, .. } = fields;
        // A leg ends before it starts if the switch's clock is set back meanwhile.
        let earliest_ms = fields.created_at_ms.min(fields.ended_at_ms);
        let term = fields.term << TIME_BITS;
        let (mark, known_from) = if fields.provisional {
            (PROVISIONAL, PROVISIONAL)
        } else {
            // Clients may use a UUID again for a later call. A damaged file may not say when the
            // leg started.
            (term | fields.ended_at_ms, if source == DAMAGED { 0 } else { term | earliest_ms })
        };
        Self {
            identity: md5::compute(&*uuid).0,
            mark,
            known_from,
            is_call: call == uuid,
            key: Key { at_ms: fields.ended_at_ms, id: uuid.into_owned() },
            number: fields.stored_at_ms,
            account: account.into_owned(),
            kind: String::new(),
            node: node.into_owned(),
            terms: Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Otherwise repair would copy it without end.
    #[test]
    fn every_line_is_a_duplicate_of_itself() {
        for line in [
            r#"{"uuid":"a","created_at_ms":5,"ended_at_ms":9}"#,
            r#"{"uuid":"a","created_at_ms":9,"ended_at_ms":5}"#,
            r#"{"uuid":"a","created_at_ms":9}"#,
            r#"{"uuid":"a","created_at_ms":5,"ended_at_ms":9,"term":2}"#,
            r#"{"uuid":"a","created_at_ms":5,"ended_at_ms":9,"provisional":true}"#,
            r#"{"kind":"event","id":"a","revision":3}"#,
        ] {
            let head = Head::read(line).unwrap();
            assert!(head.mark >= head.known_from, "{line}");
        }
    }
}
