//! `answer`: answers the call.

use super::{Module, Nature};
use crate::engine::{Application, Last, Move, Node, Stored, Turn};
use crate::schema::{Category, StepType, THEN};

static ANSWER_STEP: StepType = StepType {
    name: "answer",
    label: "Answer",
    about: "Answers the call, which steps that play audio do automatically",
    category: Category::Talk,
    settings: &[],
    branches: THEN,
    keys: None,
};

pub(super) struct Answer;

impl Module for Answer {
    fn declaration(&self) -> &'static StepType {
        &ANSWER_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        answer(turn, Last::Answered).unwrap_or_else(Move::next)
    }

    fn is_predictable(&self) -> bool {
        true
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Prepares
    }
}

/// Answers a call that has just arrived, unless it is answered.
pub(super) fn answer<'a>(turn: &Turn<'_>, state: impl Stored<'a>) -> Option<Move> {
    let is_needed = turn.is_first() && !turn.facts.is_answered;
    is_needed.then(|| Move::run(Application::new("answer", ""), state))
}
