//! The empty twin of `planted.rs`, for the binary that ships.

use fipple_cluster::planted::Bugs;
use fipple_protocol::call::Place;
use fipple_protocol::peer::{CallEvent, CallSnapshot, Response};

pub(super) struct CallBugs;

impl CallBugs {
    pub(super) fn new(_: Bugs) -> Self {
        Self
    }

    pub(super) fn take(&self, _: &CallSnapshot, _: impl FnOnce() -> bool) {}

    pub(super) fn place(&self, _: &str, place: Option<Place>) -> Option<Place> {
        place
    }

    pub(super) fn ignores_event(&self, _: &CallEvent) -> bool {
        false
    }

    pub(super) fn ignores_response(&self, _: &Response) -> bool {
        false
    }
}
