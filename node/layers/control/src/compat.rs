//! What exists only for the scripts of older releases.
//!
//! | piece | needed by | can go |
//! |---|---|---|
//! | `progress_without_script` | scripts before 0.1.0 | when a switch must have newer ones |
//!
//! In place: `switch/scripts/features.rs` says what a switch's scripts can do, and each caller has
//! one line for scripts that cannot. Operators install scripts separately, so they can be older
//! than any node.

use fipple_protocol::{Inert, inert};

use crate::switch::fence::set_in_epoch;

/// What `progress` of `fipple_fence.lua` does, for scripts that lack that verb.
pub(crate) fn progress_without_script(call: &str, epoch: u64, done: u32, place: Inert) -> Inert {
    set_in_epoch(call, epoch, inert!("fipple_run=;fipple_place={};fipple_done={}", place, done))
}
