//! The callers who get through although all calls are forwarded.

use fipple_model::CallForward;

use crate::carriers::meant;
use crate::engine::Turn;

/// How many exceptions count. Each takes a lookup for every call from a colleague.
pub const EXCEPTIONS_MAX: usize = 50;

/// The colleague who gets the forwarded calls always does, or could never reach the person. Whoever
/// gets through can put a caller through too.
pub(super) fn gets_through(turn: &Turn<'_>, forward: CallForward<'_>) -> bool {
    let caller = turn.facts.device.as_deref();
    let mut colleagues = caller.into_iter().chain(turn.acting_device());
    // An outside caller can present any digits, so they never match an extension.
    let is_caller = |written: &str| {
        let number = meant(turn, written);
        number.starts_with('+') && number == meant(turn, &turn.facts.caller_number)
    };
    let is_let_through = |id: &str| {
        forward.is_for_outside_calls_only()
            || is_exception(turn, forward, id)
            || has_number(turn, id, forward.number())
    };
    colleagues.any(is_let_through)
        || caller.is_none() && forward.exceptions().take(EXCEPTIONS_MAX).any(is_caller)
}

/// Whether the exceptions have a number of this device or user.
pub(crate) fn is_exception(turn: &Turn<'_>, forward: CallForward<'_>, id: &str) -> bool {
    forward.exceptions().take(EXCEPTIONS_MAX).any(|written| has_number(turn, id, written))
}

/// Whether a number is that of this device or user.
fn has_number(turn: &Turn<'_>, id: &str, written: &str) -> bool {
    let user = || turn.party(Some(id)).user.map(|user| user.id);
    holder(turn, written).is_some_and(|holder| holder == id || user() == Some(holder))
}

/// Whether any caller can have this number. A ring group or a menu makes no calls.
pub(crate) fn can_match(turn: &Turn<'_>, written: &str) -> bool {
    meant(turn, written).starts_with('+') || holder(turn, written).is_some()
}

/// The ID of the user or device that has a number.
fn holder<'a>(turn: &Turn<'a>, written: &str) -> Option<&'a str> {
    let owner = turn.callflow(&meant(turn, written))?.user_id();
    owner.or_else(|| super::targets::party_at(turn, written))
}
