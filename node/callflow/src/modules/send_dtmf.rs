//! `send_dtmf`: dials digits during a call, such as an extension behind an IVR.

use fipple_message::{Message, message};
use fipple_model::view;

use super::Module;
use super::answer::answer;
use crate::engine::{Application, Move, Turn, states};
use crate::schema::{Category, Preset, StepType, THEN, Unit, integer, text_of};

/// The switch ignores a string of 100 characters, and the duration takes some of them.
const DIGITS_MAX: usize = 90;

/// How long a digit lasts, in milliseconds. The switch sends none below 50.
const DURATION_MS: u64 = 120;
const DURATION_MIN_MS: u64 = 50;
const DURATION_MAX_MS: u64 = 2_000;

/// The switch only queues the digits. This covers its pause after each.
const GAP_MS: u64 = 100;

static SEND_DTMF_STEP: StepType = StepType {
    name: "send_dtmf",
    label: "Send digits",
    about: "Sends DTMF to the other party",
    category: Category::Talk,
    settings: &[
        text_of("digits", "Digits", "Each w waits for half a second", 1, DIGITS_MAX)
            .advised(wrong_digits)
            .required(),
        integer(
            "duration_ms",
            "Duration",
            "How long each digit lasts",
            DURATION_MIN_MS as i64,
            DURATION_MAX_MS as i64,
        )
        .unit(Unit::Milliseconds)
        .assumes(Preset::Integer(DURATION_MS as i64)),
    ],
    branches: THEN,
    keys: None,
};

view! {
    pub(super) struct Settings {
        digits: &'a str = "digits";
        duration_ms: u64 = "duration_ms" or DURATION_MS;
    }
}

states! {
    /// What the step has done last.
    enum State {
        Arrived = "",
        Answered = "answered",
        /// The switch has the digits from this byte to the next pause.
        Queued(offset: usize) = "queued ",
        /// All before this byte is done.
        Sent(offset: usize) = "sent ",
    }
}

/// Whether the step can send this: digits, and `w` or `W` for a pause.
pub fn is_dtmf(text: &str) -> bool {
    let is_known = |byte: u8| byte.is_ascii_digit() || b"*#ABCDwW".contains(&byte);
    (1..=DIGITS_MAX).contains(&text.len()) && text.bytes().all(is_known)
}

fn wrong_digits(text: &str) -> Option<Message> {
    (!is_dtmf(text)).then(|| message!("must have only 0 to 9, *, #, A to D, and w for a pause"))
}

fn pause_ms(sign: char) -> Option<u64> {
    match sign {
        'w' => Some(500),
        'W' => Some(1_000),
        _ => None,
    }
}

pub(super) struct SendDtmf;

impl Module for SendDtmf {
    fn declaration(&self) -> &'static StepType {
        &SEND_DTMF_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let settings = Settings(turn.data);
        let (offset, is_queued) = match turn.state().filter(|_| is_dtmf(settings.digits())) {
            Some(State::Arrived | State::Answered) => (0, false),
            Some(State::Sent(offset)) => (offset, false),
            Some(State::Queued(offset)) => (offset, true),
            None => return Move::next(),
        };
        let rest = settings.digits().get(offset..).unwrap_or_default();
        let run = rest.split(|sign| pause_ms(sign).is_some()).next().unwrap_or_default();
        let duration_ms = settings.duration_ms().clamp(DURATION_MIN_MS, DURATION_MAX_MS);
        let wait = |ms: u64, signs: usize| {
            Move::run(Application::new("sleep", ms.to_string()), State::Sent(offset + signs))
        };
        let pauses = Vec::from_iter(rest.chars().map_while(pause_ms));
        answer(turn, State::Answered).unwrap_or_else(|| match (rest, run) {
            ("", _) => Move::next(),
            (_, "") => wait(pauses.iter().sum(), pauses.len()),
            _ if is_queued => wait(run.len() as u64 * (duration_ms + GAP_MS), run.len()),
            _ => {
                let send = Application::new("send_dtmf", format!("{run}@{duration_ms}"));
                Move::run(send, State::Queued(offset))
            }
        })
    }

    fn is_predictable(&self) -> bool {
        true
    }
}
