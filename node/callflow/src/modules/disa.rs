//! `disa`: gives a caller a dial tone. The account pays for the number that he dials.

use fipple_message::message;
use fipple_model::view;
use serde_json::Value;

use super::answer::answer;
use super::collect_dtmf::{LENGTH_MAX, Question};
use super::do_not_disturb::say;
use super::pins::{self, Entered, Verdict};
use super::{Module, PREFIX, Problem};
use crate::caller::{CID_NAME, CID_NUMBER, Caller};
use crate::carriers::meant;
use crate::engine::{Fields, Move, Node, Turn, Wanted, states};
use crate::prompts::prompt;
use crate::schema::{
    Branch, Category, Form, Kind, Preset, StepType, either, flag, ignored, integer,
};
use crate::sound::question;

/// Ten seconds of dial tone, which the first key stops.
const DIAL_TONE: &str = "tone_stream://%(10000,0,350,440)";

/// The longest number or PIN by default, as in Kazoo.
const DIGITS_MAX: u64 = 15;

/// How long to wait for the first digit after the sound, in milliseconds.
const FIRST_DIGIT_MS: u64 = 5_000;

static DISA_STEP: StepType = StepType {
    name: "disa",
    label: "Dial tone (DISA)",
    about: "Gives dial tone for extensions and the PSTN, but not for star codes",
    category: Category::Dial,
    settings: &[
        either(
            "pin",
            "PIN",
            "Without it, anybody can call at the account's expense",
            &[
                Kind::Text { min: 1, max: DIGITS_MAX as usize, form: Form::Free },
                Kind::Integer { min: 0, max: 10_i64.pow(DIGITS_MAX as u32) - 1 },
            ],
        )
        .secret()
        .required(),
        integer("max_digits", "Maximum digits", "The longest number to dial", 1, LENGTH_MAX)
            .assumes(Preset::Integer(DIGITS_MAX as i64)),
        flag(
            "use_account_caller_id",
            "Use the account's caller ID",
            "Whether it replaces the caller's own",
        ),
        ignored("enforce_call_restriction"),
        ignored("interdigit"),
        ignored("preconnect_audio"),
        ignored("retries"),
        ignored("ring_repeat_count"),
    ],
    branches: &[Branch { key: "_", label: "No number is dialed" }],
    keys: None,
};

view! {
    pub(super) struct Settings {
        pin: Option<&'a Value> = "pin";
        digits_max: u64 = "max_digits" or DIGITS_MAX;
        uses_account_caller_id: bool = "use_account_caller_id";
    }
}

states! {
    /// What the step has done last.
    enum State {
        Arrived = "",
        Answered = "answered",
        AskedPin(time: u64) = "pin ",
        /// The switch has counted a PIN.
        Counted(pin: Entered, time: u64) = "",
        AskedNumber = "number",
        Over = "over",
    }
}

pub(super) struct Disa;

impl Module for Disa {
    fn declaration(&self) -> &'static StepType {
        &DISA_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let Some(state) = turn.state() else { return Move::next() };
        let digits = turn.outcome.digits.as_str();
        match state {
            State::Arrived | State::Answered => {
                answer(turn, State::Answered).unwrap_or_else(|| {
                    if has_pin(turn.data) { ask_pin(turn, Vec::new(), 1) } else { ask_number(turn) }
                })
            }
            State::AskedPin(tries) => {
                let pin = pin(turn).unwrap_or_default();
                let is_right = !pin.is_empty() && digits == pin;
                let counted = pins::count(turn, "disa", &[&pin], is_right);
                Move::run(counted, State::Counted(Entered::of(is_right), tries))
            }
            State::Counted(pin, tries) => match pins::verdict(turn, pin == Entered::Right, tries) {
                Verdict::Enters => ask_number(turn),
                Verdict::TriesAgain => ask_pin(turn, prompt(turn, "conf-bad_pin"), tries + 1),
                Verdict::Leaves => say(turn, "vm-goodbye", State::Over),
            },
            // Star codes would let the caller pick up calls, or listen to a room by intercom.
            State::AskedNumber
                if !digits.is_empty() && digits.bytes().all(|key| key.is_ascii_digit()) =>
            {
                Move::Route(meant(turn, digits), true)
            }
            _ => Move::next(),
        }
    }

    fn problem(&self, node: &Node) -> Option<Problem> {
        let why = message!("without a PIN, anybody can call at the account's expense");
        (!has_pin(&node.data)).then_some(("data.pin", why))
    }
}

fn has_pin(data: &Fields) -> bool {
    Settings(data).pin().is_some()
}

/// The PIN in plain text. None if the node cannot decrypt it: then no PIN is right.
fn pin(turn: &Turn<'_>) -> Option<String> {
    match Settings(turn.data).pin()? {
        Value::String(pin) => Some(pin.clone()),
        sealed @ Value::Object(_) => {
            turn.look(Wanted::Secret(sealed.to_string())).first().map(|(pin, _)| pin.clone())
        }
        number => Some(number.to_string()),
    }
}

fn ask_pin(turn: &Turn<'_>, mut files: Vec<String>, time: u64) -> Move {
    files.extend(prompt(turn, "hotdesk-enter_pin"));
    let sound = question(files);
    let question = Question::new(&sound, DIGITS_MAX, FIRST_DIGIT_MS);
    Move::run(question.application(), State::AskedPin(time))
}

fn ask_number(turn: &Turn<'_>) -> Move {
    let digits_max = Settings(turn.data).digits_max();
    let mut application = Question::new(DIAL_TONE, digits_max, FIRST_DIGIT_MS).application();
    if Settings(turn.data).uses_account_caller_id() {
        let own = Caller::of(turn.party(None), "external");
        for (name, text) in [(CID_NAME, own.name), (CID_NUMBER, own.number)] {
            application = application.with(&format!("{PREFIX}{name}"), text);
        }
    }
    Move::run(application, State::AskedNumber)
}
