//! `callflow`: continues with another callflow.

use super::{Module, Nature};
use crate::engine::{Move, Node, Turn};
use crate::schema::{Branch, Category, StepType, id_of};

static CALLFLOW_STEP: StepType = StepType {
    name: "callflow",
    label: "Go to another call flow",
    about: "Continues with another callflow",
    category: Category::Branch,
    settings: &[id_of("id", "Callflow", "The callflow to continue with", "callflow").required()],
    branches: &[Branch { key: "_", label: "The call flow was deleted" }],
    keys: None,
};

pub(super) struct Callflow;

impl Module for Callflow {
    fn declaration(&self) -> &'static StepType {
        &CALLFLOW_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let start = turn.program.callflows.get(turn.node.id());
        start.map_or_else(Move::next, |start| Move::Jump(*start))
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Jumps
    }
}
