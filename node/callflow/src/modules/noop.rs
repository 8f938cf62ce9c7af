//! `noop`: does nothing, and continues.

use super::{Module, Nature};
use crate::application::WARNINGS;
use crate::engine::{Move, Node, Turn, Wanted};
use crate::schema::{Category, StepType, THEN};

static NOOP_STEP: StepType = StepType {
    name: "noop",
    label: "Do nothing",
    about: "Continues with the next step",
    category: Category::Branch,
    settings: &[],
    branches: THEN,
    keys: None,
};

pub(super) struct Noop;

impl Module for Noop {
    fn declaration(&self) -> &'static StepType {
        &NOOP_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if let Some(warnings) = turn.data.get(WARNINGS) {
            turn.look(Wanted::Warnings(warnings.to_string()));
        }
        Move::next()
    }

    fn is_predictable(&self) -> bool {
        true
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Decides
    }
}
