//! `resources`: calls a number in the public telephone network, through the account's carriers.

use fipple_model::fields::nonempty;

use super::{Module, is_failure};
use crate::carriers::{NO_CREDIT, is_final};
use crate::dial::Bridge;
use crate::engine::{Application, Move, Node, Turn, flag, number, text, texts};
use crate::policy::{Actor, Call, Permit, Purpose, Verdict, ask};
use crate::sound::{is_stored, playlist, prompt, sound};

/// What the module has done last. Nodes of earlier releases use the same words in the cursor.
#[derive(Clone, Copy)]
enum State {
    Arrived,
    /// It has tried the permit's route with this index.
    Tried(usize),
    /// It has announced that the credit is used up.
    Told,
    /// It has responded with 402.
    Refused,
}

impl State {
    fn of(memory: &str) -> Self {
        match memory {
            "told" => Self::Told,
            "refused" => Self::Refused,
            index => index.parse().map_or(Self::Arrived, Self::Tried),
        }
    }

    fn memory(self) -> String {
        match self {
            Self::Arrived => String::new(),
            Self::Tried(index) => index.to_string(),
            Self::Told => "told".to_owned(),
            Self::Refused => "refused".to_owned(),
        }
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
        match State::of(turn.memory) {
            State::Arrived => dial(turn, None),
            State::Tried(_) if lacks_credit && turn.node.child(NO_CREDIT).is_none() => {
                let prompt = playlist(&prompt(turn, "no_credit"));
                Move::run(Application::new("playback", prompt), State::Told.memory())
            }
            State::Tried(index) => dial(turn, Some(index)),
            State::Told if !turn.facts.is_answered => {
                let response = Application::new("respond", "402 Payment Required");
                Move::run(response, State::Refused.memory())
            }
            State::Told | State::Refused => Move::HangUp(NO_CREDIT.to_owned()),
        }
    }

    fn refers(&self, node: &Node) -> super::Refers {
        super::Refers::live(Some(text(&node.data, "ringback")).filter(|id| is_stored(id)))
    }

    fn can_choose(&self, _: &Node, branch: &str) -> bool {
        is_failure(branch)
    }
}

fn verdict(turn: &Turn<'_>) -> Verdict {
    let fixed = nonempty(turn.data, "to_did");
    let actor = match turn.acting_device() {
        Some(device) => Actor::Member(device),
        None if fixed.is_some() || turn.route.is_trusted => Actor::Account,
        None => Actor::Outsider,
    };
    let call = match fixed {
        Some(number) => Call::new(actor, Purpose::Fixed, number),
        None => Call::new(actor, Purpose::Dialed, &turn.route.number),
    };
    let flags: Vec<_> = texts(turn.data, "outbound_flags").collect();
    ask(turn, Call { flags: &flags, caller_id_type: nonempty(turn.data, "caller_id_type"), ..call })
}

/// Tries the route after the one that has failed.
fn dial(turn: &Turn<'_>, failed: Option<usize>) -> Move {
    let permit = match verdict(turn) {
        Ok(permit) => permit,
        Err(denial) => return Move::Failed(denial.cause().to_owned()),
    };
    let (outcome, is_emergency) = (turn.outcome, permit.is_emergency());
    let timeout = number(turn.data, "timeout").unwrap_or(Permit::TIMEOUT_S);
    let last = failed.and_then(|index| permit.leg(index, timeout));
    // Whatever one gateway says, the next one may reach emergency services.
    if !is_emergency && last.is_some_and(|leg| is_final(outcome, &leg.codes)) {
        return Move::Failed(outcome.disposition.clone());
    }
    let mut untried = failed.map_or(0, |index| index.saturating_add(1))..permit.routes.len();
    let next = untried.find_map(|index| {
        let mut leg = permit.leg(index, timeout)?;
        // A channel variable keeps the punctuation of a name. The emergency path needs the leg's.
        let caller = if is_emergency { leg.caller.clone() } else { leg.caller.take() }?;
        let bridge = Bridge {
            caller,
            legs: vec![leg],
            ringback: if is_emergency { None } else { sound(turn, text(turn.data, "ringback")) },
            hears_network: is_emergency || flag(turn.data, "ignore_early_media") != Some(true),
            fails_on_reject: false,
            answers_itself: false,
            is_emergency,
        };
        Some(Move::run(bridge.application(turn)?, State::Tried(index).memory()))
    });
    next.unwrap_or_else(|| match outcome.disposition.as_str() {
        "" => Move::Failed("NO_ROUTE_DESTINATION".to_owned()),
        cause => Move::Failed(cause.to_owned()),
    })
}
