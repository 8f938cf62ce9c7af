//! `intercom`: calls the dialled extension, whose phones answer by themselves.

use fipple_model::Callflow;

use super::device::member;
use super::transfer::capture;
use super::{Module, is_failure};
use crate::attempts::Attempts;
use crate::engine::{Move, Node, Turn};
use crate::phones::devices_called_by;

pub(super) struct Intercom;

impl Module for Intercom {
    fn name(&self) -> &'static str {
        "intercom"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["timeout"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let Some(extension) = capture(turn) else { return Move::next() };
        let first = turn.callflow(&extension).and_then(Callflow::first_step);
        let group = first.and_then(|step| devices_called_by(turn, step)).unwrap_or_default();
        let members = group.iter().map(|device| member(device, turn.data)).collect();
        Attempts { groups: vec![members], answers_itself: true, ..Attempts::default() }.next(turn)
    }

    fn can_choose(&self, _: &Node, branch: &str) -> bool {
        is_failure(branch)
    }
}
