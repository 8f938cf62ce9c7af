//! When all is quiet, every node has the same documents: what a node acknowledged as written is in
//! them, and what it acknowledged as deleted is not.

use fipple_crdt::Entry;
use serde_json::Value;

use super::{Checker, Finding, Rest, Verdict};
use crate::cases;
use crate::engine::Place;
use crate::workload::WRITTEN_FIELD;

pub(super) struct ReplicasConverge;

impl Checker for ReplicasConverge {
    fn invariant(&self) -> &'static str {
        "replicas converge"
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        let writes = rest.acknowledged.len() + rest.expected.len() + rest.listed.len();
        cases::judged_many(self.invariant(), writes);
        let expected = equal(&rest.documents)?;
        for (node, number) in rest.acknowledged {
            let document = format!("member.{}", rest.world.node_id(*node));
            let found = expected.iter().find(|entry| entry.document == document);
            let value = found.and_then(|entry| entry.fields().get(WRITTEN_FIELD)?.as_u64());
            if value.is_none_or(|value| value < *number) {
                let node = Place::Node(*node);
                let value = value.map_or("no value".to_owned(), |value| value.to_string());
                return Err(Finding::new(format!(
                    "{node} acknowledged that it wrote {number}, but its document has {value}"
                )));
            }
        }
        let filed = equal(&rest.filed)?;
        for (name, should_be_there) in rest.expected {
            let is_there = filed.iter().any(|entry| entry.document == *name);
            if is_there != *should_be_there {
                let problem = match should_be_there {
                    true => "written, but it is missing",
                    false => "deleted, but it is still there",
                };
                return Err(Finding::new(format!("{name} was acknowledged as {problem}")));
            }
        }
        let fields = filed.iter().find(|entry| entry.document == "list").map(Entry::fields);
        let numbers = fields.as_ref().and_then(|fields| fields["numbers"].as_array());
        let is_listed =
            |number: &u64| numbers.is_some_and(|all| all.contains(&Value::from(*number)));
        match rest.listed.iter().find(|number| !is_listed(number)) {
            None => Ok(()),
            Some(lost) => Err(Finding::new(format!(
                "{lost} was added to a list but is missing from it: {numbers:?}"
            ))),
        }
    }
}

/// What all nodes have, if they have the same.
fn equal(documents: &[(usize, Option<Vec<Entry>>)]) -> Result<&[Entry], Finding> {
    let Some((first, Some(expected))) = documents.first() else {
        return Err(Finding::new("cannot read the documents of the first node".to_owned()));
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
