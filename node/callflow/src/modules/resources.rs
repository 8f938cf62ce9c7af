//! `resources`: calls a number in the public telephone network, through the account's carriers.

use super::{Module, is_failure};
use crate::action::BRIDGE_TIMEOUT_MAX_SECONDS;
use crate::caller::{Caller, Party};
use crate::carriers::{NO_CREDIT, Outgoing, gateways, is_barred, is_final, meant};
use crate::dial::Bridge;
use crate::engine::{Application, Move, Node, Turn, flag, number, text, texts};
use crate::number::Class;
use crate::sound::{is_stored, playlist, prompt, sound};

/// How long a number rings, in seconds. Its own voicemail answers earlier. Emergency calls ring as
/// long as a step can.
const TIMEOUT_S: u64 = 120;

/// Kazoo has the same module under two names.
pub(super) struct Resources(pub(super) &'static str);

impl Module for Resources {
    fn name(&self) -> &'static str {
        self.0
    }

    fn settings(&self) -> &'static [&'static str] {
        &["caller_id_type", "ignore_early_media", "outbound_flags", "ringback", "timeout", "to_did"]
    }

    /// The memory is the place of the gateway that has been tried.
    fn next(&self, turn: &Turn<'_>) -> Move {
        let outcome = turn.outcome;
        if outcome.was_answered() {
            return Move::HangUp("NORMAL_CLEARING".to_owned());
        }
        if let Some(refusal) = without_credit(turn) {
            return refusal;
        }
        let is_fixed = !text(turn.data, "to_did").is_empty();
        let payer = turn.acting_device();
        // Somebody from outside could otherwise call the whole world at the account's expense. It
        // pays for numbers that it has chosen itself.
        if !is_fixed && payer.is_none() && !turn.route.is_trusted {
            return Move::Failed("CALL_REJECTED".to_owned());
        }
        let dialled = if is_fixed { text(turn.data, "to_did") } else { &turn.route.number };
        let dialled = meant(turn, dialled);
        let is_emergency = Class::of(&dialled, &turn.program.account.country) == Class::Emergency;
        let party = Party::acting(turn);
        if is_barred(turn, &party, &dialled) {
            return Move::Failed("OUTGOING_CALL_BARRED".to_owned());
        }
        let caller = |of_carrier: &str| match (text(turn.data, "caller_id_type"), of_carrier) {
            _ if is_emergency => Caller::outside(turn, "emergency"),
            ("", "") => Caller::outside(turn, "external"),
            ("", kind) | (kind, _) => Caller::outside(turn, kind),
        };
        let timeout = if is_emergency {
            u64::from(BRIDGE_TIMEOUT_MAX_SECONDS)
        } else {
            number(turn.data, "timeout").unwrap_or(TIMEOUT_S)
        };
        let flags: Vec<_> = texts(turn.data, "outbound_flags").collect();
        let forwarder = party.forwarding_number(turn);
        let call = Outgoing { number: &dialled, flags: &flags, caller: &caller, forwarder };
        let (all, last) = (gateways(turn, &call), turn.memory.parse::<usize>().ok());
        let codes = last.and_then(|last| all.get(last)).map(|gateway| gateway.codes.clone());
        // Whatever the first gateway says, the next one may reach the emergency service.
        if is_final(outcome, &codes.unwrap_or_default()) && !is_emergency {
            return Move::Failed(outcome.disposition.clone());
        }
        let untried = all.into_iter().enumerate().skip(last.map_or(0, |last| last + 1));
        let bridges = untried.filter_map(|(place, gateway)| {
            let bridge = Bridge {
                caller: gateway.caller.clone(),
                legs: vec![gateway.leg(timeout, payer.map(str::to_owned))],
                ringback: sound(turn, text(turn.data, "ringback")),
                hears_network: flag(turn.data, "ignore_early_media") != Some(true),
                fails_on_reject: false,
                answers_itself: false,
                is_emergency,
            };
            Some((place, bridge.application(turn)?))
        });
        match { bridges }.next() {
            Some((place, application)) => Move::run(application, place.to_string()),
            None if outcome.disposition.is_empty() => {
                Move::Failed("NO_ROUTE_DESTINATION".to_owned())
            }
            None => Move::Failed(outcome.disposition.clone()),
        }
    }

    fn refers(&self, node: &Node) -> super::Refers {
        super::Refers::live(Some(text(&node.data, "ringback")).filter(|id| is_stored(id)))
    }

    fn can_choose(&self, _: &Node, branch: &str) -> bool {
        is_failure(branch)
    }
}

/// Tells a caller that the prepaid credit is used up, unless the callflow has a branch for that.
fn without_credit(turn: &Turn<'_>) -> Option<Move> {
    let is_refused = turn.outcome.disposition == NO_CREDIT && turn.outcome.status.is_none();
    Some(match turn.memory {
        "told" if !turn.facts.is_answered => {
            Move::run(Application::new("respond", "402 Payment Required"), "refused")
        }
        "told" | "refused" => Move::HangUp(NO_CREDIT.to_owned()),
        _ if is_refused && turn.node.child(NO_CREDIT).is_none() => {
            Move::run(Application::new("playback", playlist(&prompt(turn, "no_credit"))), "told")
        }
        _ => return None,
    })
}
