//! `noop`: does nothing, and continues.

use super::{Module, Nature};
use crate::engine::{Move, Node, Turn};

pub(super) struct Noop;

impl Module for Noop {
    fn name(&self) -> &'static str {
        "noop"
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
