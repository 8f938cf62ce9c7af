//! The checker's rules that depend on how steps run: dead ends, unreachable branches and loops.

use fipple_message::message;
use fipple_model::Step;

use super::Node;
use super::program::{PROGRAM_MAX_NODES, Program};
use crate::modules::{Nature, module};
use crate::schema::Finding;

/// The faults of one step that do not follow from the declarations of its settings.
pub fn step_findings(step: Step<'_>) -> Vec<Finding> {
    let name = step.module();
    let Some(module) = module(name).filter(|_| !step.data().is_skipped()) else {
        return Vec::new();
    };
    let children = step.children().filter(|(_, child)| !child.is_placeholder());
    let children = children.map(|(key, _)| (key.to_owned(), 0)).collect();
    let node = Node { module: name.to_owned(), data: step.data().0.clone(), children };
    let own = module.problem(&node).map(|(path, why)| Finding::new(path, "invalid", why));
    let mut found = Vec::from_iter(own);
    let (nature, is_last) = (module.nature(&node), node.children.is_empty());
    let dead_end = match nature {
        Nature::Prepares if is_last => {
            Some(message!("the call ends here, so `{0}` is of no use: add a step after it", name))
        }
        Nature::Decides if !is_last && node.child("_").is_none() => {
            Some(message!("a call that fits no branch ends here: add the default branch `_`"))
        }
        _ => None,
    };
    found.extend(dead_end.map(|why| Finding::new("children", "dead_end", why)));
    for key in node.children.keys() {
        let unreachable = |why| Finding::new(&format!("children.{key}"), "unreachable", why);
        if nature == Nature::Ends {
            found.push(unreachable(message!("nothing can follow `{0}`: remove this step", name)));
        } else if !module.can_choose(&node, key) {
            let why = message!("no call takes the branch `{0}`", key);
            let keys = module.declaration().branches.iter().map(|it| it.key);
            found.push(unreachable(why).suggesting(key, keys));
        }
    }
    found
}

/// The fault of a callflow together with those that it leads to.
pub fn program_finding(program: &Program) -> Option<Finding> {
    if program.nodes.len() >= PROGRAM_MAX_NODES {
        let why = message!(
            "calls skip all but {0} steps of it and the callflows that it leads to: connect the \
             parts with `transfer`",
            PROGRAM_MAX_NODES
        );
        return Some(Finding::new("flow", "maxItems", why));
    }
    let why = message!("calls loop between callflows without hearing anything, and then fail");
    has_silent_loop(program).then(|| Finding::new("flow", "loop", why))
}

/// Whether a call can return to a step without running an application.
fn has_silent_loop(program: &Program) -> bool {
    let successors = |node: &Node| match module(&node.module).map(|it| it.nature(node)) {
        _ if node.settings().is_skipped() => Vec::from_iter(node.child("_")),
        Some(Nature::Jumps) => Vec::from_iter(program.callflows.get(node.id()).copied()),
        Some(Nature::Decides) | None => node.children.values().copied().collect(),
        _ => Vec::new(),
    };
    let next: Vec<_> = program.nodes.iter().map(successors).collect();
    // A topological sort leaves the steps of a loop over.
    let mut ways_in = vec![0_usize; next.len()];
    next.iter().flatten().for_each(|to| ways_in[*to as usize] += 1);
    let mut free: Vec<_> = (0..next.len()).filter(|at| ways_in[*at] == 0).collect();
    while let Some(at) = free.pop() {
        for to in next[at].iter().map(|to| *to as usize) {
            ways_in[to] -= 1;
            free.extend((ways_in[to] == 0).then_some(to));
        }
    }
    ways_in.iter().any(|count| *count > 0)
}
