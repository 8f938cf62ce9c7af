//! `privacy`: withholds the caller's name or number, for all steps that follow.

use super::Module;
use super::set_variables::set;
use super::transfer::dial_captured;
use crate::engine::{Move, Turn, text};
use crate::privacy::PRIVACY;

pub(super) struct Privacy;

impl Module for Privacy {
    fn name(&self) -> &'static str {
        "privacy"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["mode"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if !turn.is_first() {
            return if turn.node.children.is_empty() { dial_captured(turn) } else { Move::next() };
        }
        // A mode that nobody knows must not reveal the caller.
        let mode = Some(text(turn.data, "mode")).filter(|mode| ["name", "number"].contains(mode));
        set(turn, [(PRIVACY, mode.unwrap_or("full").to_owned())])
    }
}
