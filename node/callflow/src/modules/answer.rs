//! `answer`: answers the call.

use super::{Module, Nature};
use crate::engine::{Application, Last, Move, Node, Stored, Turn};

pub(super) struct Answer;

impl Module for Answer {
    fn name(&self) -> &'static str {
        "answer"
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
