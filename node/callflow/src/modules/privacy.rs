//! `privacy`: withholds the caller's name or number, for all steps that follow.

use fipple_model::{view, words};

use super::Module;
use super::set_variables::set;
use super::transfer::dial_captured;
use crate::engine::{Move, Turn};
use crate::privacy::PRIVACY;
use crate::schema::{Category, Preset, StepType, THEN, ignored, word};

static PRIVACY_STEP: StepType = StepType {
    name: "privacy",
    label: "Withhold the caller ID",
    about: "Withholds the caller ID, and dials the captured digits if no step follows",
    category: Category::CallerId,
    settings: &[
        word(
            "mode",
            "Withhold",
            "What is withheld. `yes` means `full`",
            &["full", "name", "number", "yes"],
        )
        .labeled(&["Name and number", "Name", "Number", ""])
        .assumes(Preset::Word("full")),
        ignored("action"),
        ignored("endpoint_strategy"),
    ],
    branches: THEN,
    keys: None,
};

view! {
    pub(super) struct Settings {
        /// A mode that nobody knows must not reveal the caller.
        mode: Mode = "mode" or Mode::Full;
    }
}

words! {
    pub(super) enum Mode {
        Full = "full",
        Name = "name",
        Number = "number",
    }
}

pub(super) struct Privacy;

impl Module for Privacy {
    fn declaration(&self) -> &'static StepType {
        &PRIVACY_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if !turn.is_first() {
            return if turn.node.children.is_empty() { dial_captured(turn) } else { Move::next() };
        }
        set(turn, [(PRIVACY, Settings(turn.data).mode().word().to_owned())])
    }
}
