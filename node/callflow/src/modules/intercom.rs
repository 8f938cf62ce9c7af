//! `intercom`: calls the dialled extension, whose phones answer by themselves.

use fipple_model::Callflow;

use super::Module;
use super::device::{DELAY, RING_TIME, member};
use super::transfer::capture;
use crate::attempts::Attempts;
use crate::engine::{Move, Turn};
use crate::phones::devices_called_by;
use crate::schema::{BranchKeys, Category, StepType, UNANSWERED, ignored};

static INTERCOM_STEP: StepType = StepType {
    name: "intercom",
    label: "Intercom",
    about: "Calls the captured extension with auto-answer",
    category: Category::Dial,
    settings: &[RING_TIME, DELAY, ignored("action"), ignored("barge_calls")],
    branches: UNANSWERED,
    keys: Some(BranchKeys::HangupCause),
};

pub(super) struct Intercom;

impl Module for Intercom {
    fn declaration(&self) -> &'static StepType {
        &INTERCOM_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let Some(extension) = capture(turn) else { return Move::next() };
        let first = turn.callflow(&extension).and_then(Callflow::first_step);
        let group = first.and_then(|step| devices_called_by(turn, step)).unwrap_or_default();
        let members = group.iter().map(|device| member(device, turn.data)).collect();
        Attempts { groups: vec![members], answers_itself: true, ..Attempts::default() }.next(turn)
    }
}
