//! A person's call rules: which one applies to a call. [`crate::forwarding`] calls its target.

mod exceptions;
mod preview;
mod targets;

use fipple_model::{CallForward, CallRule, Party};

use crate::BRIDGE_TIMEOUT_MAX_SECONDS;
use crate::engine::Turn;
use crate::forwarding::Forwarding;
use crate::phones::{Member, Ringing, available, divert};

pub use exceptions::EXCEPTIONS_MAX;
pub(crate) use exceptions::{can_match, is_exception};
pub use preview::{RulePreview, preview_rules};
pub(crate) use targets::{is_usable, refusal};

/// How a call fails if no phone of the device is registered.
pub(crate) const UNREGISTERED: [&str; 3] =
    ["USER_NOT_REGISTERED", "SUBSCRIBER_ABSENT", "NO_ROUTE_DESTINATION"];

/// The rule for a call that has failed with this cause, which is empty if no phone was called.
/// None if the call is not the person's any more, as after a pickup.
pub(crate) fn rule_after(cause: &str) -> Option<CallRule> {
    match cause {
        "USER_BUSY" | "CALL_REJECTED" => Some(CallRule::Busy),
        "NORMAL_CLEARING" | "NO_ANSWER" | "NO_USER_RESPONSE" => Some(CallRule::NoAnswer),
        "ATTENDED_TRANSFER" | "BLIND_TRANSFER" | "LOSE_RACE" | "ORIGINATOR_CANCEL"
        | "PICKED_OFF" => None,
        _ => Some(CallRule::Unreachable),
    }
}

/// The forward of all calls, unless this caller gets through.
pub(crate) fn always<'a>(
    turn: &Turn<'_>,
    party: Party<'a>,
    is_direct: bool,
) -> Option<CallForward<'a>> {
    party.active_forwarding(is_direct).filter(|it| !exceptions::gets_through(turn, *it))
}

/// A member's rule for a call that it misses. It cannot miss one that is forwarded at once.
pub(crate) fn conditional<'a>(
    turn: &Turn<'a>,
    member: &'a Member,
    rule: CallRule,
) -> Option<CallForward<'a>> {
    let party = available(turn, &member.device)?;
    party
        .call_rule(rule)
        .filter(|_| !divert(turn, party, member, (false, 0), &mut Ringing::default()))
}

/// How long a member's own phone rings, if its rule for unanswered calls decides that.
pub(crate) fn ring_seconds(turn: &Turn<'_>, member: &Member) -> Option<u64> {
    let seconds = conditional(turn, member, CallRule::NoAnswer)?.after_seconds()?;
    Some(seconds.clamp(1, BRIDGE_TIMEOUT_MAX_SECONDS.into()))
}

/// Who is called after these members have missed a call.
pub(crate) fn after_missing(
    turn: &Turn<'_>,
    members: &[Member],
    rule: CallRule,
    gateway: usize,
) -> Ringing {
    let mut ringing = Ringing::default();
    for member in members {
        if let Some(settings) = conditional(turn, member, rule) {
            let member = Member { delay: 0, ..member.clone() };
            Forwarding::new(&member, settings, gateway).follow(turn, &mut ringing);
        }
    }
    ringing
}
