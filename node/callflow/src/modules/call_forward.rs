//! `call_forward`: lets callers forward the calls to their own phones.

use fipple_model::words;
use serde_json::json;

use super::Module;
use super::collect_dtmf::Question;
use super::do_not_disturb::{caller, remember, say};
use super::transfer::capture;
use crate::call_rules::is_usable;
use crate::engine::{Move, Turn, states};
use crate::prompts::prompt;
use crate::schema::{Category, StepType, THEN, word};
use crate::sound::question;

/// The fewest and the most digits of a new number, as in Kazoo. An extension may be shorter.
const DIGITS: std::ops::RangeInclusive<usize> = 3..=20;

/// How long to wait for the first digit, in milliseconds, as in Kazoo.
const FIRST_DIGIT_MS: u64 = 8_000;

/// How often to ask for a number.
const TRIES: usize = 3;

static CALL_FORWARD_STEP: StepType = StepType {
    name: "call_forward",
    label: "Call forwarding",
    about: "Changes the caller's call forwarding, to the captured digits or a number that they \
            enter",
    category: Category::Features,
    settings: &[word("action", "Action", "`update` changes only the number", &Action::WORDS)
        .labeled(&["Turn on", "Turn off", "Toggle", "Change the number"])
        .required()],
    branches: THEN,
    keys: None,
};

words! {
    enum Action {
        Activate = "activate",
        Deactivate = "deactivate",
        Toggle = "toggle",
        Update = "update",
    }
}

states! {
    /// What the step has done last.
    enum State {
        /// It has decided to turn forwarding on.
        On = "on",
        Off = "off",
        /// It has decided to change only the number.
        Number = "number",
        Asked(time: usize) = "ask",
        Said = "said",
    }
}

pub(super) struct CallForward;

impl Module for CallForward {
    fn declaration(&self) -> &'static StepType {
        &CALL_FORWARD_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if turn.is_in(State::Said) {
            return Move::next();
        }
        let Some(party) = caller(turn) else {
            return say(turn, "cf-not_available", State::Said);
        };
        let (target, forward) = (party.id, party.forwarding().unwrap_or_default());
        let action = Action::of(turn.node.action());
        if turn.is_first() {
            let change = match action {
                Some(Action::Deactivate) => State::Off,
                Some(Action::Toggle) if forward.is_enabled() => State::Off,
                Some(Action::Update) => State::Number,
                _ => State::On,
            };
            return remember(turn, change);
        }
        if turn.is_in(State::Off) {
            let change = json!({ "call_forward": { "enabled": false } });
            return say(turn, "cf-disabled", State::Said).after_writing(target, change);
        }
        let known = forward.number();
        let tried = match turn.state() {
            Some(State::Asked(time)) => Some(time),
            _ => None,
        };
        let number = match tried {
            Some(_) => turn.outcome.digits.clone(),
            // To switch it on again, the old number will do.
            None if action == Some(Action::Toggle) && !known.is_empty() => known.to_owned(),
            None => capture(turn).unwrap_or_default(),
        };
        let tried = tried.unwrap_or(0);
        let is_extension = || turn.callflow(&number).is_some_and(|it| it.has_number(&number));
        if DIGITS.contains(&number.len())
            || !number.is_empty() && (number == known || is_extension())
        {
            if !is_usable(turn, party, &number) {
                return say(turn, "cf-invalid_number", State::Said);
            }
            let change = if action == Some(Action::Update) {
                json!({ "call_forward": { "number": number } })
            } else {
                json!({ "call_forward": { "enabled": true, "number": number } })
            };
            return say(turn, "cf-now_forwarded_to", State::Said).after_writing(target, change);
        }
        if tried >= TRIES {
            return Move::next();
        }
        let sound = question(prompt(turn, "cf-enter_number"));
        let question = Question::new(&sound, *DIGITS.end() as u64, FIRST_DIGIT_MS);
        Move::run(question.application(), State::Asked(tried + 1))
    }
}
