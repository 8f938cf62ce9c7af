//! `hangup`: ends the call.

use super::screening::{DECLINED, Screened};
use super::{Module, Nature};
use crate::engine::{Move, Node, Turn};
use crate::schema::{Category, StepType};

static HANGUP_STEP: StepType = StepType {
    name: "hangup",
    label: "Hang up",
    about: "Ends the call",
    category: Category::End,
    settings: &[],
    branches: &[],
    keys: None,
};

pub(super) struct Hangup;

impl Module for Hangup {
    fn declaration(&self) -> &'static StepType {
        &HANGUP_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let cause = if Screened::of(turn.facts).is_some() { DECLINED } else { "NORMAL_CLEARING" };
        Move::HangUp(cause.to_owned())
    }

    fn is_predictable(&self) -> bool {
        true
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Ends
    }
}
