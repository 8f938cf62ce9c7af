//! The empty twin of `simulated.rs`.

use super::Planted;
use crate::change::Change;

pub(crate) fn has_short_histories() -> bool {
    false
}

#[derive(Default)]
pub(crate) struct Bugs {}

impl Bugs {
    pub(crate) fn has(&self, _: Planted) -> bool {
        false
    }
}

pub(crate) fn without_bases(_: &[Change], new: Vec<Change>) -> Vec<Change> {
    new
}
