//! The empty twin of `simulated.rs`.

use fipple_pbx::events::Events;
use fipple_store::journal::Log;

/// Shows nothing.
pub struct Inspector;

impl Inspector {
    pub(crate) fn new(_: &Events, _: &Log) -> Self {
        Self
    }
}
