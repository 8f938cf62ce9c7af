//! Finds the faults in a callflow that people can fix.

use std::collections::{BTreeMap, BTreeSet};

use super::Node;
use super::program::{PROGRAM_MAX_NODES, Program};
use super::values::{missing_setting, wrong_settings};
use crate::modules::{MODULES, Nature, module};
use crate::routing::pattern;
use crate::schema::{Reference, references_of_node};

/// A fault in a callflow.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Problem {
    /// The step, by the modules and branches that lead to it: `menu > 1 > device`. In another
    /// callflow, its ID comes first: `night: play`.
    pub step: String,
    /// What is wrong, and what to do.
    pub text: String,
}

/// The IDs of all documents that the steps name.
pub fn references(program: &Program) -> BTreeSet<String> {
    program.nodes.iter().flat_map(documents_of).map(|it| it.value).collect()
}

fn documents_of(node: &Node) -> impl Iterator<Item = Reference> + use<> {
    references_of_node(node).into_iter().filter(|it| !it.target.kinds().is_empty())
}

/// Finds unknown modules, wrong settings, dead ends, loops and missing documents. `existing` has
/// those of the [`references`] that exist.
pub fn check(program: &Program, existing: &BTreeSet<String>) -> Vec<Problem> {
    check_with_kinds(program, &existing.iter().map(|id| (id.clone(), String::new())).collect())
}

/// Also finds documents of the wrong kind. `existing` has the `pvt_type` of each, if that is known.
pub fn check_with_kinds(program: &Program, existing: &BTreeMap<String, String>) -> Vec<Problem> {
    let mut problems = Vec::new();
    if program.nodes.len() >= PROGRAM_MAX_NODES {
        let text = format!(
            "it has more than {PROGRAM_MAX_NODES} steps, with the callflows that it leads to. \
             Calls skip the rest: split it, and connect the parts with `transfer`"
        );
        problems.push(Problem { step: "callflow".to_owned(), text });
    }
    for text in program.patterns.iter().filter(|text| pattern(text).is_none()) {
        let text = format!(
            "no call fits the pattern `{text}`: close its brackets, and use neither (?=…) nor (?!…)"
        );
        problems.push(Problem { step: "callflow".to_owned(), text });
    }
    let mut seen = BTreeSet::new();
    let begin = |(id, start): (&String, &u32)| {
        (*start, if *start == 0 { String::new() } else { format!("{id}: ") })
    };
    let mut rest: Vec<(u32, String)> = program.callflows.iter().map(begin).collect();
    while let Some((index, way)) = rest.pop() {
        let Some(node) = program.nodes.get(index as usize).filter(|_| seen.insert(index)) else {
            continue;
        };
        let step = format!("{way}{}", node.module);
        let texts = problems_at(program, index, existing);
        problems.extend(texts.into_iter().map(|text| Problem { step: step.clone(), text }));
        let children = node.children.iter();
        rest.extend(children.map(|(branch, child)| (*child, format!("{step} > {branch} > "))));
    }
    problems.sort();
    problems.dedup();
    problems
}

fn problems_at(program: &Program, index: u32, existing: &BTreeMap<String, String>) -> Vec<String> {
    let node = &program.nodes[index as usize];
    let name = &node.module;
    let Some(module) = module(name) else {
        let all: Vec<_> = MODULES.iter().map(|module| module.name()).collect();
        return vec![format!(
            "fipple has no module `{name}`, so calls go on with `_`. It has {}",
            all.join(", ")
        )];
    };
    let declared = module.declaration();
    let own = module.problem(node).or_else(|| missing_setting(declared, &node.data));
    let mut texts: Vec<String> = own.into_iter().collect();
    texts.extend(wrong_settings(declared, &node.data));
    for Reference { value: id, target, .. } in documents_of(node) {
        match existing.get(&id) {
            None => texts.push(format!(
                "the account has no document `{id}`: create it, or name another one"
            )),
            Some(kind) if kind.is_empty() || target.kinds().contains(&kind.as_str()) => {}
            Some(kind) => {
                let wanted = target.kinds().join(" or ");
                texts.push(format!("`{id}` is a {kind} document, and this step needs a {wanted}"));
            }
        }
    }
    match module.nature(node) {
        Nature::Ends if !node.children.is_empty() => {
            texts.push(format!("nothing can follow `{name}`: remove the steps below it"));
        }
        Nature::Prepares if node.children.is_empty() => {
            texts.push(format!(
                "the call ends here, so `{name}` is of no use: add a step below it, under `_`"
            ));
        }
        Nature::Decides if !node.children.contains_key("_") && !node.children.is_empty() => {
            texts.push(
                "a call that fits none of the branches ends here: add a step under `_`".to_owned(),
            );
        }
        _ => {}
    }
    for branch in node.children.keys().filter(|branch| !module.can_choose(node, branch)) {
        texts.push(format!("no call takes the branch `{branch}`: rename or remove it"));
    }
    if module.nature(node) == Nature::Jumps && leads_back(program, index) {
        texts.push(
            "calls come back here without doing anything, and go to the operator's fallback: let \
             the callflow play something first, or end it"
                .to_owned(),
        );
    }
    texts
}

/// Whether a call can come back to this step without running an application.
fn leads_back(program: &Program, index: u32) -> bool {
    let mut seen = BTreeSet::new();
    let mut rest = vec![index];
    while let Some(at) = rest.pop() {
        let Some(node) = program.nodes.get(at as usize) else { continue };
        let jump = program.callflows.get(node.id());
        let next: Vec<u32> = match module(&node.module).map(|module| module.nature(node)) {
            Some(Nature::Jumps) => jump.into_iter().copied().collect(),
            Some(Nature::Decides) | None => node.children.values().copied().collect(),
            _ => Vec::new(),
        };
        if next.contains(&index) {
            return true;
        }
        rest.extend(next.into_iter().filter(|next| seen.insert(*next)));
    }
    false
}
