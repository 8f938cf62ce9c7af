//! `resources`: calls a number in the public telephone network, through the account's carriers.

use fipple_model::{List, is_media_id, view};

use super::{Module, is_failure};
use crate::carriers::{NO_CREDIT, is_final};
use crate::dial::Bridge;
use crate::engine::{Application, Move, Node, Turn, states, transferor};
use crate::policy::{Actor, Call, Permit, Purpose, Verdict, ask};
use crate::recording::Recording;
use crate::sound::{playlist, prompt, sound};

view! {
    struct Settings {
        caller_id_type: Option<&'a str> = "caller_id_type";
        ignores_early_media: bool = "ignore_early_media";
        flags: List<'a, &'a str> = "outbound_flags";
        ringback: &'a str = "ringback";
        ring_seconds: u64 = "timeout" or Permit::TIMEOUT_S;
    }
}

states! {
    /// What the step has done last.
    enum State {
        Arrived = "",
        /// It has tried the permit's route with this index.
        Tried(route: usize) = "",
        /// It has announced that the credit is used up.
        Told = "told",
        /// It has responded with 402.
        Refused = "refused",
    }
}

/// Kazoo has the same module under two names.
pub(super) struct Resources(pub(super) &'static str);

impl Module for Resources {
    fn name(&self) -> &'static str {
        self.0
    }

    fn settings(&self) -> &'static [&'static str] {
        &["caller_id_type", "ignore_early_media", "outbound_flags", "ringback", "timeout", "to_did"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let outcome = turn.outcome;
        if outcome.was_answered() {
            return Move::HangUp("NORMAL_CLEARING".to_owned());
        }
        let lacks_credit = outcome.disposition == NO_CREDIT && outcome.status.is_none();
        // A transferred caller returns to the transferor, whose credit is none of their business.
        let is_told = turn.node.child(NO_CREDIT).is_none() && transferor(turn).is_none();
        match turn.state().unwrap_or(State::Arrived) {
            State::Arrived => dial(turn, None),
            State::Tried(_) if lacks_credit && is_told => {
                let prompt = playlist(&prompt(turn, "no_credit"));
                Move::run(Application::new("playback", prompt), State::Told)
            }
            State::Tried(index) => dial(turn, Some(index)),
            State::Told if !turn.facts.is_answered => {
                let response = Application::new("respond", "402 Payment Required");
                Move::run(response, State::Refused)
            }
            State::Told | State::Refused => Move::HangUp(NO_CREDIT.to_owned()),
        }
    }

    fn refers(&self, node: &Node) -> super::Refers {
        super::Refers::live(Some(Settings(&node.data).ringback()).filter(|id| is_media_id(id)))
    }

    fn can_choose(&self, _: &Node, branch: &str) -> bool {
        is_failure(branch)
    }
}

fn verdict(turn: &Turn<'_>) -> Verdict {
    let fixed = turn.node.settings().fixed_number();
    let actor = match turn.acting_device() {
        Some(device) => Actor::Member(device),
        None if fixed.is_some() || turn.route.is_trusted => Actor::Account,
        None => Actor::Outsider,
    };
    let call = match fixed {
        Some(number) => Call::new(actor, Purpose::Fixed, number),
        None => Call::new(actor, Purpose::Dialed, &turn.route.number),
    };
    let flags: Vec<_> = Settings(turn.data).flags().collect();
    ask(turn, Call { flags: &flags, caller_id_type: Settings(turn.data).caller_id_type(), ..call })
}

/// Tries the route after the one that has failed.
fn dial(turn: &Turn<'_>, failed: Option<usize>) -> Move {
    let permit = match verdict(turn) {
        Ok(permit) => permit,
        Err(denial) => return Move::Failed(denial.cause().to_owned()),
    };
    let (outcome, is_emergency) = (turn.outcome, permit.is_emergency());
    let timeout = Settings(turn.data).ring_seconds();
    let last = failed.and_then(|index| permit.leg(index, timeout));
    // Whatever one gateway says, the next one may reach emergency services.
    if !is_emergency && last.is_some_and(|leg| is_final(outcome, &leg.codes)) {
        return Move::Failed(outcome.disposition.clone());
    }
    let mut untried = failed.map_or(0, |index| index.saturating_add(1))..permit.routes.len();
    let next = untried.find_map(|index| {
        let mut leg = permit.leg(index, timeout)?;
        // A phone that dials has its own rule: see `Bridge`.
        if turn.facts.device.is_none() && !is_emergency {
            leg.recording = Recording::of_outside_leg(turn, turn.acting_device());
        }
        // A channel variable keeps the punctuation of a name. The emergency path needs the leg's.
        let caller = if is_emergency { leg.caller.clone() } else { leg.caller.take() }?;
        let bridge = Bridge {
            caller,
            legs: vec![leg],
            ringback: if is_emergency { None } else { sound(turn, Settings(turn.data).ringback()) },
            hears_network: is_emergency || !Settings(turn.data).ignores_early_media(),
            fails_on_reject: false,
            answers_itself: false,
            is_emergency,
        };
        Some(Move::run(bridge.application(turn)?, State::Tried(index)))
    });
    next.unwrap_or_else(|| match outcome.disposition.as_str() {
        "" => Move::Failed("NO_ROUTE_DESTINATION".to_owned()),
        cause => Move::Failed(cause.to_owned()),
    })
}
