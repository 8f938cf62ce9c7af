//! Where a late copy of a CDR comes from.
//!
//! Feeds list CDRs in the order in which each node stored them, so a repaired copy looks new. Its
//! provenance tells whether a reader has already had it from another node.

use fipple_protocol::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::copies::Fields;
use super::head::Head;

const FIELD: &str = "copied";

/// How many earlier holders a CDR names, at 50 bytes each: the first and the latest ones.
const HOLDERS_MAX: usize = 4;

#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Provenance {
    /// The earlier holders, and when each stored it.
    from: Vec<(String, u64)>,
    /// Since when all nodes could list it. None if its node may have been cut off until now.
    #[serde(skip_serializing_if = "Option::is_none")]
    listed_ms: Option<u64>,
}

impl Provenance {
    pub(super) fn of(line: &str) -> Self {
        #[derive(Deserialize)]
        struct Line {
            copied: Provenance,
        }
        let read = line.contains("\"copied\":").then(|| serde_json::from_str::<Line>(line).ok());
        read.flatten().map(|line| line.copied).unwrap_or_default()
    }

    /// Whether a reader is past it on an earlier holder, given its position on each node.
    pub(super) fn was_read(&self, position: impl Fn(NodeId) -> u64) -> bool {
        self.from.iter().any(|(node, at_ms)| node.parse().is_ok_and(|it| *at_ms <= position(it)))
    }

    pub(super) fn was_listed_by(&self, time_ms: u64) -> bool {
        self.listed_ms.is_some_and(|listed_ms| listed_ms <= time_ms)
    }

    fn add(&mut self, holder: String, stored_ms: u64) {
        self.from.push((holder, stored_ms));
        if self.from.len() > HOLDERS_MAX {
            self.from.remove(1);
        }
    }
}

/// Changes the provenance of a CDR. Other entries have none.
fn changed(line: &str, change: impl FnOnce(&mut Provenance, Head)) -> String {
    let head = Head::read(line).filter(|head| head.kind.is_empty());
    let fields = head.and_then(|head| Some((head, serde_json::from_str::<Fields>(line).ok()?)));
    let Some((head, mut fields)) = fields else { return line.to_owned() };
    let mut provenance = Provenance::of(line);
    change(&mut provenance, head);
    fields.insert(FIELD.to_owned(), serde_json::to_value(provenance).unwrap_or_default());
    Value::Object(fields).to_string()
}

/// The first copy of a line that no other node took when it was written.
pub(super) fn delayed(line: &str, holder: NodeId) -> String {
    changed(line, |provenance, head| provenance.add(holder.to_string(), head.number))
}

/// A copy that replaces a lost one.
pub(super) fn repaired(line: &str, holder: NodeId, target: NodeId) -> String {
    changed(line, |provenance, head| {
        provenance.listed_ms.get_or_insert(head.number);
        provenance.add(holder.to_string(), head.number);
        // The target has lost its line, so a reader can be past it there without having it.
        let target = target.to_string();
        if let Some(lost) = provenance.from.iter().position(|(node, _)| *node == target) {
            provenance.from.truncate(lost);
        }
    })
}

/// A line from a backup.
pub(super) fn restored(line: &str) -> String {
    changed(line, |provenance, head| {
        provenance.listed_ms.get_or_insert(head.number);
        if provenance.from.is_empty() {
            provenance.add(head.node, head.number);
        }
    })
}

#[cfg(test)]
mod tests {
    use super::super::testing::id;
    use super::*;

    const CDR: &str = r#"{"uuid":"leg","stored_at_ms":100}"#;

    #[test]
    fn only_readers_that_are_past_the_original_skip_the_copy() {
        let copy = Provenance::of(&repaired(CDR, id(1), id(2)));
        assert!(copy.was_read(|node| if node == id(1) { 100 } else { 0 }));
        assert!(!copy.was_read(|node| if node == id(1) { 99 } else { 500 }));
        assert!(copy.was_listed_by(100) && !copy.was_listed_by(99));
        assert!(!Provenance::of(&delayed(CDR, id(1))).was_listed_by(500));
    }

    #[test]
    fn two_copies_never_defer_to_each_other() {
        let back = repaired(&repaired(CDR, id(1), id(2)), id(2), id(1));
        assert!(!Provenance::of(&back).was_read(|_| u64::MAX));
    }
}
