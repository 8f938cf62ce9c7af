//! The checker's findings for a compiled program. These are public paths of 0.2.0.

use std::collections::{BTreeMap, BTreeSet};

use fipple_model::Step;
use serde_json::{Value, json};

use super::{Node, Program, program_finding};
use crate::schema::check::flow_findings;
use crate::schema::{Reference, advice, references_of_node};

/// A fault in a callflow.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Problem {
    /// The step, by the modules and branches that lead to it: `menu > 1 > device`. In another
    /// callflow, its ID comes first: `night: play`.
    pub step: String,
    /// What is wrong, and what to do.
    pub text: String,
}

fn documents(node: &Node) -> impl Iterator<Item = Reference> {
    references_of_node(node).into_iter().filter(|it| !it.target.kinds().is_empty())
}

/// The IDs of all documents that the steps name.
pub fn references(program: &Program) -> BTreeSet<String> {
    program.nodes.iter().flat_map(documents).map(|it| it.value).collect()
}

/// Finds unknown modules, wrong settings, dead ends, loops and missing documents. `existing` has
/// those of the [`references`] that exist.
pub fn check(program: &Program, existing: &BTreeSet<String>) -> Vec<Problem> {
    check_with_kinds(program, &existing.iter().map(|id| (id.clone(), String::new())).collect())
}

/// Also finds documents of the wrong kind. `existing` has the `pvt_type` of each, if that is known.
pub fn check_with_kinds(program: &Program, existing: &BTreeMap<String, String>) -> Vec<Problem> {
    let patterns = program.patterns.iter().filter_map(|it| advice::number_pattern(it));
    let whole = patterns.chain(program_finding(program).map(|it| it.message));
    let mut problems =
        Vec::from_iter(whole.map(|why| Problem { step: "callflow".to_owned(), text: why.value }));
    let begin = |(id, start): (&String, &u32)| {
        (*start, if *start == 0 { String::new() } else { format!("{id}: ") })
    };
    let mut rest = Vec::from_iter(program.callflows.iter().map(begin));
    let mut seen = BTreeSet::new();
    while let Some((index, way)) = rest.pop() {
        let Some(node) = program.nodes.get(index as usize).filter(|_| seen.insert(index)) else {
            continue;
        };
        let step = format!("{way}{}", node.module);
        let texts = faults(node, existing).into_iter();
        problems.extend(texts.map(|text| Problem { step: step.clone(), text }));
        rest.extend(
            node.children.iter().map(|(key, child)| (*child, format!("{step} > {key} > "))),
        );
    }
    problems.sort();
    problems
}

fn faults(node: &Node, existing: &BTreeMap<String, String>) -> Vec<String> {
    // Each child has its own turn, so a faultless step stands in for it.
    let children: Value =
        node.children.keys().map(|key| (key, json!({ "module": "hangup" }))).collect();
    let step = json!({ "module": node.module, "data": node.data, "children": children });
    let own = flow_findings(Step::of(&step).0).into_iter();
    let missing = documents(node).filter(|it| {
        let fits = |kind: &String| kind.is_empty() || it.target.kinds().contains(&kind.as_str());
        !existing.get(&it.value).is_some_and(fits)
    });
    let missing = missing
        .map(|it| format!("the account has no {} `{}`", it.target.kinds().join(" or "), it.value));
    own.map(|it| format!("{}: {}", it.path, it.message.value)).chain(missing).collect()
}
