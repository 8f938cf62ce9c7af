//! `privacy`: withholds the caller's name or number, for all steps that follow.

use fipple_model::{view, words};

use super::Module;
use super::set_variables::set;
use super::transfer::dial_captured;
use crate::engine::{Move, Turn};
use crate::privacy::PRIVACY;

view! {
    struct Settings {
        /// A mode that nobody knows must not reveal the caller.
        mode: Mode = "mode" or Mode::Full;
    }
}

words! {
    enum Mode {
        Full = "full",
        Name = "name",
        Number = "number",
    }
}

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
        set(turn, [(PRIVACY, Settings(turn.data).mode().word().to_owned())])
    }
}
