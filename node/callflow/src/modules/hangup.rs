//! `hangup`: ends the call.

use super::{Module, Nature};
use crate::engine::{Move, Node, Turn};

pub(super) struct Hangup;

impl Module for Hangup {
    fn name(&self) -> &'static str {
        "hangup"
    }

    fn next(&self, _: &Turn<'_>) -> Move {
        Move::HangUp("NORMAL_CLEARING".to_owned())
    }

    fn is_predictable(&self) -> bool {
        true
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Ends
    }
}
