//! When all is quiet, the nodes of each group have the same documents: what one of them
//! acknowledged as written is in them, and what it acknowledged as deleted is not.

use fipple_crdt::Entry;

use super::{Checker, Finding, Rest, Verdict};
use crate::cases;
use crate::engine::Place;
use crate::filing::Filed;
use crate::groups::{CUT_OFF, Group};
use crate::workload::WRITTEN_FIELD;

pub(super) struct ReplicasConverge;

impl Checker for ReplicasConverge {
    fn invariant(&self) -> &'static str {
        "replicas converge"
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        let mut replicas = Vec::new();
        for group in &rest.groups.all {
            let documents = equal(&rest.documents, group)?;
            group.nodes.iter().try_for_each(|node| self.judge_own(rest, *node, documents))?;
            if !group.full_members.is_empty() {
                replicas.push((group, equal(&rest.filed, group)?));
            }
        }
        rest.writes.iter().try_for_each(|write| self.judge_filed(write, &replicas))
    }
}

impl ReplicasConverge {
    /// Judges what a node has written into its own document.
    fn judge_own(&self, rest: &Rest<'_>, node: usize, documents: &[Entry]) -> Verdict {
        let Some(number) = rest.acknowledged.get(&node) else { return Ok(()) };
        let document = format!("member.{}", rest.world.node_id(node));
        let found = documents.iter().find(|entry| entry.document == document);
        let value = found.and_then(|entry| entry.fields().get(WRITTEN_FIELD)?.as_u64());
        cases::judged(self.invariant());
        if value.is_some_and(|value| value >= *number) {
            return Ok(());
        }
        let value = value.map_or("no value".to_owned(), |value| value.to_string());
        Err(Finding::new(format!(
            "{} acknowledged that it wrote {number}, but its document has {value}",
            Place::Node(node)
        )))
    }

    /// A group must have a write if one of its nodes had it.
    fn judge_filed(&self, write: &Filed, replicas: &[(&Group, &[Entry])]) -> Verdict {
        let had_it = |group: &Group| group.nodes.iter().any(|node| write.holders.contains(node));
        let mut lacking = replicas.iter().filter(|(_, documents)| !write.fact.holds(documents));
        if let Some((group, _)) = lacking.find(|(group, _)| had_it(group)) {
            cases::judged(self.invariant());
            let node = Place::Node(group.nodes[0]);
            return Err(Finding::new(format!("{}, but not at {node}", write.fact)));
        }
        let is_kept = replicas.iter().any(|(_, documents)| write.fact.holds(documents));
        let excuse = if write.holders.is_empty() { "only copy destroyed" } else { CUT_OFF };
        cases::count(self.invariant(), (!is_kept).then_some(excuse));
        Ok(())
    }
}

/// What the nodes of a group have, if they have the same.
fn equal<'a>(
    documents: &'a [(usize, Option<Vec<Entry>>)],
    group: &Group,
) -> Result<&'a [Entry], Finding> {
    let mut documents = documents.iter().filter(|(node, _)| group.nodes.contains(node));
    let Some((first, Some(expected))) = documents.next() else {
        let node = Place::Node(group.nodes[0]);
        return Err(Finding::new(format!("cannot read the documents of {node}")));
    };
    for (node, documents) in documents {
        let node = Place::Node(*node);
        let Some(documents) = documents else {
            return Err(Finding::new(format!("cannot read the documents of {node}")));
        };
        if documents != expected {
            let first = Place::Node(*first);
            let finding = format!(
                "{node} and {first} have different documents: {documents:?} and {expected:?}"
            );
            return Err(Finding::new(finding));
        }
    }
    Ok(expected)
}
