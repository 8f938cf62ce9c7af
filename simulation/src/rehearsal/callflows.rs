//! An account's callflows, and which of their steps a call has been through.
//!
//! The switch gets each step with its cursor. These are compiled as a node compiles them, so a
//! cursor means the same here.

use std::collections::{BTreeMap, VecDeque};

use fipple_callflow::Routing;
use fipple_callflow::engine::{Account, Compiler, Cursor, Node, Program};
use fipple_callflow::number::normalized;
use fipple_emulator::Ledger;
use fipple_model::{Callflow, Document, Fields};
use fipple_pbx::accounts::types::CALLFLOW;

/// A step: its callflow's ID, and its place among that callflow's steps.
pub(super) type StepId = (String, u32);

pub(super) struct Callflows {
    pub(super) routing: Routing,
    country: String,
    /// By the ID of the callflow where they begin, whose own steps come first.
    programs: BTreeMap<String, Program>,
}

impl Callflows {
    pub(super) fn new(country: &str, documents: &BTreeMap<String, Fields>) -> Self {
        let all = || documents.iter().filter(|(_, fields)| Document(fields).is_a(CALLFLOW));
        let compile = |(id, fields): (&String, &Fields)| {
            let mut compiler = Compiler::new(Account::default(), id, fields);
            loop {
                let wanted = compiler.wanted();
                if wanted.is_empty() {
                    return (id.clone(), compiler.finish());
                }
                for (id, fields) in wanted.iter().filter_map(|id| documents.get_key_value(id)) {
                    compiler.add(id, fields);
                }
            }
        };
        Self {
            routing: Routing::new(country, all().map(|(id, fields)| (id.as_str(), fields))),
            country: country.to_owned(),
            programs: all().map(compile).collect(),
        }
    }

    pub(super) fn step(&self, (callflow, place): &StepId) -> &Node {
        &self.programs[callflow].nodes[*place as usize]
    }

    /// Every step of every callflow, parents first.
    pub(super) fn steps(&self) -> impl Iterator<Item = StepId> {
        self.programs.iter().flat_map(|(id, program)| {
            let all = (0..program.nodes.len() as u32).map(move |node| step_id(program, node));
            all.take_while(move |(owner, _)| owner == id)
        })
    }

    /// The step before this one, and the branch between them.
    pub(super) fn parent(&self, (callflow, place): &StepId) -> Option<(StepId, &str)> {
        self.programs[callflow].nodes.iter().zip(0..).find_map(|(node, parent)| {
            let (branch, _) = node.children.iter().find(|(_, child)| *child == place)?;
            Some(((callflow.clone(), parent), branch.as_str()))
        })
    }

    /// Whether a call to this number can come to a time condition, or to another number.
    pub(super) fn may_depend_on_time(&self, number: &str) -> bool {
        let mut steps = self.program_for(number).into_iter().flat_map(|program| &program.nodes);
        steps.any(|step| ["temporal_route", "transfer"].contains(&step.module.as_str()))
    }

    /// The steps that a leg has been through, in order. Those that only decide, or that were
    /// skipped, never reach the switch, but are on the way to the next one that does.
    pub(super) fn visited(&self, ledger: &Ledger, leg: &str) -> Vec<StepId> {
        // Steps come as arguments of a script, and as events while that is running.
        let executions = ledger.call(leg).into_iter().flat_map(|leg| &leg.executions);
        let scripts = executions.filter(|execution| execution.application == "lua");
        let mut sent = Vec::from_iter(scripts.map(|script| (script.started, &script.argument)));
        let events = ledger.fence(leg).into_iter().flat_map(|fence| &fence.events);
        sent.extend(events.map(|(at, body)| (*at, body)));
        sent.sort_by_key(|(at, _)| *at);
        let words = sent.iter().flat_map(|(_, text)| text.split_ascii_whitespace());
        let mut visited = Vec::new();
        let dialed = ledger.call(leg).map_or("", |leg| &leg.destination);
        let mut previous: Option<Cursor> = None;
        for cursor in words.filter_map(|word| word.parse::<Cursor>().ok()) {
            let (number, node) = match &previous {
                Some(previous) => (previous.route.number.as_str(), previous.node),
                None => (dialed, 0),
            };
            if number != cursor.route.number {
                visited.extend(self.way_to_transfer(number, node, &cursor.route.number));
            }
            let Some(program) = self.program_for(&cursor.route.number) else { continue };
            let from = previous.as_ref().filter(|previous| previous.program == cursor.program);
            let path = path(program, from.map_or(0, |previous| previous.node), cursor.node);
            visited.extend(path.into_iter().map(|node| step_id(program, node)));
            previous = Some(cursor);
        }
        visited.dedup();
        visited
    }

    /// The steps from one in a number's callflow to a `transfer` to `target`, if there is one.
    fn way_to_transfer(&self, number: &str, from: u32, target: &str) -> Vec<StepId> {
        let Some(program) = self.program_for(number) else { return Vec::new() };
        let leads_there = |(node, _): &(&Node, u32)| {
            let stored = node.settings().target().map(|it| normalized(it, &self.country));
            node.module == "transfer" && stored == Some(normalized(target, &self.country))
        };
        let transfers = program.nodes.iter().zip(0..).filter(leads_there);
        let ways = transfers.map(|(_, to)| path(program, from, to)).filter(|way| !way.is_empty());
        let shortest = ways.min_by_key(Vec::len).unwrap_or_default();
        shortest.into_iter().map(|node| step_id(program, node)).collect()
    }

    fn program_for(&self, number: &str) -> Option<&Program> {
        self.programs.get(&self.routing.select(number, true)?.callflow)
    }
}

/// The name of a callflow, or else its first number or pattern.
pub(super) fn name_of(fields: &Fields) -> &str {
    let callflow = Callflow(fields);
    let mut names =
        [callflow.name()].into_iter().chain(callflow.numbers()).chain(callflow.patterns());
    names.find(|name| !name.is_empty()).unwrap_or("without a name")
}

fn step_id(program: &Program, node: u32) -> StepId {
    let begun = program.callflows.iter().filter(|(_, first)| **first <= node);
    let owner = begun.max_by_key(|(_, first)| **first);
    owner.map(|(id, first)| (id.clone(), node - first)).unwrap_or_default()
}

/// The shortest way between two steps, with both of them; empty if there is none.
fn path(program: &Program, from: u32, to: u32) -> Vec<u32> {
    let mut came_from = BTreeMap::from([(from, None)]);
    let mut open = VecDeque::from([from]);
    while let Some(place) = open.pop_front() {
        let Some(node) = program.nodes.get(place as usize) else { break };
        if place == to {
            let mut path = Vec::from_iter(std::iter::successors(Some(to), |it| came_from[it]));
            path.reverse();
            return path;
        }
        let linked = program.callflows.get(node.id()).filter(|_| node.module == CALLFLOW);
        for next in linked.into_iter().chain(node.children.values()) {
            came_from.entry(*next).or_insert_with(|| {
                open.push_back(*next);
                Some(place)
            });
        }
    }
    Vec::new()
}
