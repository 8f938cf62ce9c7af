//! `noop`: does nothing, and continues.

use super::{Module, Nature};
use crate::engine::{Move, Node, Turn};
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

    fn next(&self, _: &Turn<'_>) -> Move {
        Move::next()
    }

    fn is_predictable(&self) -> bool {
        true
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Decides
    }
}
