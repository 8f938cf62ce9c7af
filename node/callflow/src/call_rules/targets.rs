//! Judges a rule's target when it is set.

use fipple_model::{CallForward, CallRule, Settings, Trunk};

use crate::carriers::meant;
use crate::dialplan::outside_number;
use crate::engine::{FORWARDINGS_MAX, Turn, Wanted};
use crate::policy::{Actor, Call, Purpose, Reason, ask};
use crate::vacant::seems_vacant;

/// Why the outbound policy refuses every call that `member` forwards to a number.
pub(crate) fn refusal(
    turn: &Turn<'_>,
    (member, forward): (&str, CallForward<'_>),
    number: &str,
) -> Option<Reason> {
    let outside = outside_number(turn, &meant(turn, number)).filter(|_| !turn.lacks_facts())?;
    let call = Call::new(Actor::Member(member), Purpose::Forwarded(forward), &outside);
    let reason = ask(turn, call).err()?.reason;
    let mut trunks = turn.look(Wanted::Carriers).iter().map(|(id, fields)| Trunk::new(id, fields));
    let is_certain = match reason {
        Reason::AutomaticEmergency | Reason::NotAllowed(..) | Reason::Restricted(..) => true,
        // A trunk may take the calls of some callers only.
        Reason::NoTrunk | Reason::UnknownNumber => {
            trunks.all(|trunk| trunk.caller_id_rules().next().is_none())
        }
        // A suspension or a fraud alarm is no fault of the forward.
        _ => false,
    };
    is_certain.then_some(reason)
}

/// Whether the phone that dials a star code can forward its `party`'s calls to a number.
pub(crate) fn is_usable(turn: &Turn<'_>, party: Settings<'_>, number: &str) -> bool {
    let forward = party.forwarding().unwrap_or_default();
    let device = turn.facts.device.as_deref().unwrap_or(party.id);
    let onward = |id: &&str| {
        let theirs = turn.device(id)?.settings().call_rule(CallRule::Always)?;
        party_at(turn, theirs.number())
            .filter(|_| forward.is_unconditional() && theirs.is_unconditional())
    };
    let chain = std::iter::successors(party_at(turn, number), onward);
    !chain.take(FORWARDINGS_MAX as usize + 1).any(|id| id == party.id)
        && !seems_vacant(turn, &meant(turn, number))
        && refusal(turn, (device, forward), number).is_none()
}

/// The ID of the user or device that a number rings first.
pub(super) fn party_at<'a>(turn: &Turn<'a>, written: &str) -> Option<&'a str> {
    let step = turn.callflow(&meant(turn, written))?.first_step()?;
    ["device", "user"].contains(&step.module()).then(|| step.data().id())
}
