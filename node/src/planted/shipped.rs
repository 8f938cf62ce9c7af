//! The empty twin of `simulated.rs`.

use crate::events::Events;
use crate::log::Log;

/// Shows nothing.
pub struct Inspector;

impl Inspector {
    pub(crate) fn new(_: &Events, _: &Log) -> Self {
        Self
    }
}
