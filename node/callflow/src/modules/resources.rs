//! `resources`: calls a number in the public telephone network, through the account's carriers.

use fipple_model::{List, view};

use super::Module;
use super::device::{RING_MAX_S, RINGBACK};
use crate::carriers::{NO_CREDIT, is_settled};
use crate::dial::Bridge;
use crate::engine::{Application, Move, Turn, states, transferor};
use crate::policy::{Actor, Call, Permit, Purpose, Reason, Verdict, ask};
use crate::prompts::prompt;
use crate::recording::Recording;
use crate::schema::{
    ANY_TEXT, BranchKeys, Category, Preset, StepType, Target, UNANSWERED, Unit, flag, ignored,
    integer, list, text, word,
};
use crate::sound::{playlist, sound};

/// The cause that phones get as 403.
const BARRED: &str = "OUTGOING_CALL_BARRED";

static RESOURCES_STEP: StepType = StepType {
    name: "resources",
    label: "Call an outside number",
    about: "Calls the PSTN through a SIP trunk",
    category: Category::Dial,
    settings: &[
        text("to_did", "Number", "Replaces the dialed number").points_at(Target::Outside),
        integer("timeout", "Ring time", "How long the number rings", 1, RING_MAX_S)
            .unit(Unit::Seconds)
            .assumes(Preset::Integer(Permit::TIMEOUT_S as i64)),
        word(
            "caller_id_type",
            "Caller ID",
            "Which of the caller's numbers is sent",
            &["internal", "external", "emergency"],
        )
        .labeled(&["Internal", "External", "Emergency"]),
        list(
            "outbound_flags",
            "Trunk flags",
            "Only trunks with all of these flags are used",
            &ANY_TEXT,
        ),
        RINGBACK,
        flag(
            "ignore_early_media",
            "Ignore early media",
            "Whether the caller hears ringback instead of the carrier's audio",
        ),
        ignored("bypass_e164"),
        ignored("custom_sip_headers"),
        ignored("do_not_normalize"),
        ignored("dynamic_flags"),
        ignored("emit_account_id"),
        ignored("format_from_uri"),
        ignored("from_uri_realm"),
        ignored("hunt_account_id"),
        ignored("use_local_resources"),
    ],
    branches: UNANSWERED,
    keys: Some(BranchKeys::HangupCause),
};

static OFFNET_STEP: StepType = StepType {
    name: "offnet",
    label: "Call an outside number (offnet)",
    about: "Does the same as `resources`",
    ..RESOURCES_STEP
};

view! {
    pub(super) struct Settings {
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
        /// It has announced that the call is barred. Earlier releases ask the policy again.
        Barred = "barred",
    }
}

/// Kazoo has the same module under two names.
pub(super) struct Resources(pub(super) &'static str);

impl Module for Resources {
    fn declaration(&self) -> &'static StepType {
        if self.0 == OFFNET_STEP.name { &OFFNET_STEP } else { &RESOURCES_STEP }
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let outcome = turn.outcome;
        if outcome.was_answered() {
            return Move::HangUp("NORMAL_CLEARING".to_owned());
        }
        let lacks_credit = outcome.disposition == NO_CREDIT && outcome.status.is_none();
        // A transferred caller returns to the transferor, whose limits are none of their business.
        let is_told = |cause: &str| turn.node.child(cause).is_none() && transferor(turn).is_none();
        match turn.state().unwrap_or(State::Arrived) {
            State::Arrived => match verdict(turn) {
                Err(denial) if denial.cause() == BARRED && is_told(BARRED) && is_dialed(turn) => {
                    announce(turn, prompt_for(&denial.reason), State::Barred)
                }
                verdict => dial(turn, verdict, None),
            },
            State::Barred => Move::HangUp(BARRED.to_owned()),
            State::Tried(_) if lacks_credit && is_told(NO_CREDIT) => {
                announce(turn, "no_credit", State::Told)
            }
            State::Tried(index) => dial(turn, verdict(turn), Some(index)),
            State::Told if !turn.facts.is_answered => {
                let response = Application::new("respond", "402 Payment Required");
                Move::run(response, State::Refused)
            }
            State::Told | State::Refused => Move::HangUp(NO_CREDIT.to_owned()),
        }
    }
}

/// Plays a prompt as early media.
fn announce(turn: &Turn<'_>, name: &str, state: State) -> Move {
    Move::run(Application::new("playback", playlist(&prompt(turn, name))), state)
}

/// Whether somebody at a phone has dialed the number, and waits for an answer.
fn is_dialed(turn: &Turn<'_>) -> bool {
    let is_phone = turn.calling_device().is_some_and(|device| device.sip_username().is_some());
    is_phone && !turn.facts.is_answered
}

fn prompt_for(reason: &Reason) -> &'static str {
    match reason {
        Reason::Restricted(..) | Reason::NotAllowed(..) | Reason::FraudAlarm(_) => "call-barred",
        _ => "call-suspended",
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

fn dial(turn: &Turn<'_>, verdict: Verdict, failed: Option<usize>) -> Move {
    let settings = Settings(turn.data);
    let (timeout, hears_network) = (settings.ring_seconds(), !settings.ignores_early_media());
    try_route(turn, verdict, failed, (timeout, settings.ringback(), hears_network))
}

/// Tries the route after the one that has failed, and remembers its index.
pub(super) fn try_route(
    turn: &Turn<'_>,
    verdict: Verdict,
    failed: Option<usize>,
    (timeout, ringback, hears_network): (u64, &str, bool),
) -> Move {
    let permit = match verdict {
        Ok(permit) => permit,
        Err(denial) => return Move::Failed(denial.cause().to_owned()),
    };
    let (outcome, is_emergency) = (turn.outcome, permit.is_emergency());
    let last = failed.and_then(|index| permit.leg(index, timeout));
    // Whatever one gateway says, the next one may reach emergency services.
    if !is_emergency && last.is_some_and(|leg| is_settled(outcome, &leg.codes)) {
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
            ringback: if is_emergency { None } else { sound(turn, ringback) },
            hears_network: is_emergency || hears_network,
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
