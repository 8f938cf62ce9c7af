//! `callflow`: continues with another callflow.

use super::{Module, Nature, Refers, needs_id};
use crate::engine::{Move, Node, Turn};

pub(super) struct Callflow;

impl Module for Callflow {
    fn name(&self) -> &'static str {
        "callflow"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["id"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let start = turn.program.callflows.get(turn.node.id());
        start.map_or_else(Move::next, |start| Move::Jump(*start))
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::compiled(node.id())
    }

    fn problem(&self, node: &Node) -> Option<String> {
        needs_id(node, "callflow")
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Jumps
    }
}
