//! The empty twin of `simulated.rs`.

use crate::pbx::events::Events;
use crate::store::journal::Log;

/// Shows nothing.
pub struct Inspector;

impl Inspector {
    pub(crate) fn new(_: &Events, _: &Log) -> Self {
        Self
    }
}
