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

/// What `progress` of `fipple_fence.lua` does, for scripts that lack that verb. It cannot take
/// the call's lock, but the switch compares the epoch just before it sets the variables.
pub(crate) fn progress_without_script(call: &str, epoch: u64, done: u32, place: Inert) -> Inert {
    inert!(
        "expand uuid:{} uuid_setvar_multi ${{cond(${{variable_fipple_epoch}} == {} ? \
         {} : stale)}} fipple_run=;fipple_place={};fipple_done={}",
        call,
        epoch,
        call,
        place,
        done
    )
}
